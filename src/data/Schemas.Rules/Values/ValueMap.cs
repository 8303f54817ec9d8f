namespace Milena.Schemas.Rules;

/// <summary>A record, a message, a JSON object or a map, with its members in the order of the data.</summary>
/// <remarks>
/// Values are null, <c>bool</c>, <c>long</c>, <c>ulong</c>, <c>double</c>, <c>string</c>, <c>byte[]</c>,
/// <see cref="DateTimeOffset"/>, <see cref="TimeSpan"/>, lists of values, and maps. Keys are integers, booleans and
/// strings.
/// </remarks>
/// <param name="name">The name of the record's or message's type; null for a map or a JSON object.</param>
/// <param name="absent">
/// Protobuf only: returns the default of an unset field, or null if the message has no such field.
/// </param>
internal sealed class ValueMap(string? name = null, Func<string, Absent?>? absent = null)
    : OrderedDictionary<object, object?>(ByValue)
{
    /// <summary>
    /// Compares by value: equal numbers of different types are equal, and so are lists and maps with the same content.
    /// </summary>
    public static IEqualityComparer<object?> ByValue { get; } = new ValueComparer();

    private Dictionary<object, (object Union, object? Value, int Branch)>? _branches;

    public string? Name { get; } = name;

    /// <summary>
    /// Whether a field is present. An Avro record always has all its fields, so there null counts as unset, as in
    /// Confluent's Java client.
    /// </summary>
    public bool IsSet(string field)
    {
        var isAvroRecord = Name is not null && absent is null;
        return TryGetValue(field, out var value) && (value is not null || !isAvroRecord);
    }

    /// <summary>Gets a field's value, or its default if the field of a Protobuf message is not set.</summary>
    public bool TryGet(object key, out object? value)
    {
        if (TryGetValue(key, out value))
        {
            return true;
        }

        var unset = key is string field ? absent?.Invoke(field) : null;
        value = unset?.Value;
        return unset is not null;
    }

    /// <summary>
    /// Remembers a field's Avro union branch if it cannot be inferred from the value, as for a long that fits an int,
    /// or an enum symbol that could be a string.
    /// </summary>
    public void RememberBranch(object field, object union, int branch) =>
        (_branches ??= [])[field] = (union, this[field], branch);

    /// <returns>The remembered union branch; -1 if there is none, or if the value has been replaced since.</returns>
    public int FindBranch(object field, object union, object? value)
    {
        if (_branches is not null && _branches.TryGetValue(field, out var remembered)
            && ReferenceEquals(remembered.Union, union) && ReferenceEquals(remembered.Value, value))
        {
            return remembered.Branch;
        }

        return -1;
    }

    private sealed class ValueComparer : IEqualityComparer<object?>
    {
        public new bool Equals(object? x, object? y) => ValueOrder.AreEqual(x, y);

        public int GetHashCode(object? key) => key switch
        {
            null => 0,
            // HashCode is seeded randomly in each process, so a record cannot be crafted to contain many colliding
            // keys.
            long or ulong or double =>
                HashCode.Combine(Convert.ToDouble(key, System.Globalization.CultureInfo.InvariantCulture)),
            byte[] bytes => bytes.Length,
            ValueMap map => map.Count,
            IReadOnlyList<object?> list => list.Count,
            _ => key.GetHashCode(),
        };
    }
}

/// <summary>
/// The items of an Avro array. It remembers the union branch of each item whose branch cannot be inferred from its
/// value.
/// </summary>
internal sealed class UnionList : List<object?>
{
    private Dictionary<int, (object Union, int Branch)>? _branches;

    /// <param name="branch">The item's union branch; -1 if it can be inferred from the item.</param>
    public void Add(object? item, object union, int branch)
    {
        if (branch >= 0)
        {
            (_branches ??= [])[Count] = (union, branch);
        }

        Add(item);
    }

    /// <returns>The remembered union branch; -1 if it must be inferred from the item.</returns>
    public int FindBranch(int index, object union) =>
        _branches is not null && _branches.TryGetValue(index, out var kept) && ReferenceEquals(kept.Union, union)
            ? kept.Branch
            : -1;
}

/// <summary>The default value of an unset field.</summary>
internal sealed record Absent(object? Value);
