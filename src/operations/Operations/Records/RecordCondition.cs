using Milena.Operations.Records.Conditions;

namespace Milena.Operations.Records;

/// <summary>
/// A condition like SQL's WHERE clause, for records without columns: <c>total * amount &gt; 100 and customer.country in
/// ('CH', 'LI') or lower(key) like 'test%'</c>.
/// </summary>
/// <remarks>
/// <para>A path selects a field of the value: <c>items[0].price</c>, <c>customer->country</c>, <c>"odd name"</c>.
/// A leading <c>value</c>, <c>key</c> or <c>headers</c> selects that part of the record.</para>
/// <para><c>partition</c>, <c>offset</c> and <c>timestamp</c> (or <c>rowpartition</c>, <c>rowoffset</c> and
/// <c>rowtime</c>) refer to the record's metadata. Write <c>value.offset</c> for a field with such a name.</para>
/// <para>Types are determined per record. A comparison with a number is numeric even if the record stores the value as
/// text. A comparison with a missing value is false.</para>
/// </remarks>
public sealed class RecordCondition
{
    private readonly Expression _root;

    private RecordCondition(string text, Expression root)
    {
        Text = text;
        _root = root;
    }

    public string Text { get; }

    /// <exception cref="FormatException">The text has a syntax error. The message gives its position.</exception>
    public static RecordCondition Parse(string text) => new(text, new ConditionParser(text).Read());

    /// <summary>Derives the partition, offset and time bounds for a search that starts now.</summary>
    internal static ConditionLimits LimitsOf(RecordCondition? condition) => new(condition?._root);

    public bool Holds(ShownRecord record)
    {
        using var parts = new RecordValues(record);
        return _root.Holds(parts);
    }

    /// <summary>Whether the condition needs a key or value of the record that could not be decoded.</summary>
    internal bool DependsOnUndecodedPart(ShownRecord record)
    {
        using var parts = new RecordValues(record);
        _ = _root.Holds(parts);
        return parts.HasAccessedUndecodedPart;
    }

    public override string ToString() => Text;
}
