namespace Milena.Schemas.Rules;

/// <summary>A record, a message, a JSON object or a map, with its members in the order of the data.</summary>
/// <remarks>
/// Values are null, <c>bool</c>, <c>long</c>, <c>ulong</c>, <c>double</c>, <c>string</c>, <c>byte[]</c>, <see cref="DateTimeOffset"/>, <see cref="TimeSpan"/>, lists of values, and maps. Keys are
/// whole numbers, booleans and strings.
/// </remarks>
/// <param name="name">Of the record's or message's type; null for what has none.</param>
/// <param name="absent">Gives a message's field that is not set; null where there is no such field.</param>
internal sealed class ValueMap(string? name = null, Func<string, Absent?>? absent = null) : OrderedDictionary<object, object?>(ByValue)
{
    /// <summary>Whole numbers are the same, whatever their type, and so are lists and maps with the same content.</summary>
    public static IEqualityComparer<object?> ByValue { get; } = new ValueComparer();

    private Dictionary<object, (object Union, object? Value, int Branch)>? _branches;

    public string? Name { get; } = name;

    /// <summary>Avro's records always have all their fields: what is left out is null, and not set for Confluent's client for Java either.</summary>
    public bool IsSet(string field) => TryGetValue(field, out var value) && (value is not null || Name is null || absent is not null);

    /// <summary>The value of a field; also where a message does not have it set.</summary>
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

    /// <summary>Remembers the branch of a union in Avro that a field's value does not tell: a long that an int could hold, or an enum's symbol that could be a string.</summary>
    public void KeepBranch(object field, object union, int branch) => (_branches ??= [])[field] = (union, this[field], branch);

    /// <returns>-1 where the value tells its branch, or is another one since.</returns>
    public int FindBranch(object field, object union, object? value) =>
        _branches is not null && _branches.TryGetValue(field, out var kept) && ReferenceEquals(kept.Union, union) && ReferenceEquals(kept.Value, value) ? kept.Branch : -1;

    private sealed class ValueComparer : IEqualityComparer<object?>
    {
        public new bool Equals(object? x, object? y) => ValueOrder.AreEqual(x, y);

        public int GetHashCode(object? key) => key switch
        {
            null => 0,
            // Another one in each process, so that no record can bring many numbers that all have the same.
            long or ulong or double => HashCode.Combine(Convert.ToDouble(key, System.Globalization.CultureInfo.InvariantCulture)),
            byte[] bytes => bytes.Length,
            ValueMap map => map.Count,
            IReadOnlyList<object?> list => list.Count,
            _ => key.GetHashCode(),
        };
    }
}

/// <summary>The items of an array in Avro, with the branches of a union that they do not tell.</summary>
internal sealed class UnionList : List<object?>
{
    private Dictionary<int, (object Union, int Branch)>? _branches;

    /// <param name="branch">-1 where the item tells it.</param>
    public void Add(object? item, object union, int branch)
    {
        if (branch >= 0)
        {
            (_branches ??= [])[Count] = (union, branch);
        }

        Add(item);
    }

    /// <returns>-1 where the item tells its branch.</returns>
    public int FindBranch(int index, object union) => _branches is not null && _branches.TryGetValue(index, out var kept) && ReferenceEquals(kept.Union, union) ? kept.Branch : -1;
}

/// <summary>What a field has that is not set.</summary>
internal sealed record Absent(object? Value);
