using System.Buffers;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>
/// The members of a JSON object, sorted into the order of a record's fields, in which data is written. The memory used
/// depends on the number of members, not on the number of fields.
/// </summary>
internal readonly struct JsonMembers : IDisposable
{
    public const int UnknownField = -1;

    /// <summary>Stands for a member that has a special meaning and is not a field.</summary>
    public const int SkippedMember = -2;

    private readonly int[] _positions;
    private readonly JsonElement[] _values;

    private JsonMembers(int capacity)
    {
        _positions = ArrayPool<int>.Shared.Rent(capacity);
        _values = ArrayPool<JsonElement>.Shared.Rent(capacity);
    }

    public int Count { get; private init; }

    /// <param name="find">
    /// Returns the position of a field by its name, or <see cref="UnknownField"/> or <see cref="SkippedMember"/>.
    /// </param>
    /// <exception cref="FormatException">A member is not a field, or a field occurs twice.</exception>
    public static JsonMembers SortByField(JsonElement json, string type, Func<string, int> find)
    {
        var members = new JsonMembers(json.GetPropertyCount());
        var positions = members._positions;
        var values = members._values;
        var count = 0;
        var isOrdered = true;
        foreach (var member in json.EnumerateObject())
        {
            var name = JsonValues.GetMemberName(member);
            var position = find(name);
            if (position == UnknownField)
            {
                throw new FormatException($"'{type}' has no field '{name}'.");
            }

            if (position >= 0)
            {
                if (count > 0 && position <= positions[count - 1])
                {
                    isOrdered = false;
                }

                positions[count] = position;
                values[count] = member.Value;
                count++;
            }
        }

        if (!isOrdered)
        {
            Array.Sort(positions, values, 0, count);
            for (var i = 1; i < count; i++)
            {
                if (positions[i] == positions[i - 1])
                {
                    throw new FormatException(
                        $"A field of '{type}' stands twice, the second time as {JsonValues.Describe(values[i])}.");
                }
            }
        }

        return members with { Count = count };
    }

    public int GetFieldPosition(int index) => index < Count ? _positions[index] : -1;

    public JsonElement this[int index] => _values[index];

    public void Dispose()
    {
        ArrayPool<int>.Shared.Return(_positions);
        _values.AsSpan(0, Count).Clear();
        ArrayPool<JsonElement>.Shared.Return(_values);
    }
}
