using Milena.Operations.Records.Conditions;

namespace Milena.Operations.Records;

/// <summary>
/// A condition like SQL's WHERE clause, for records without columns: <c>total * amount &gt; 100 and customer.country in
/// ('CH', 'LI') or lower(key) like 'test%'</c>.
/// </summary>
/// <remarks>
/// A path leads to a field of the value: <c>items[0].price</c>, <c>customer->country</c>, <c>"odd name"</c>. The first
/// name <c>value</c>, <c>key</c> or <c>headers</c> chooses a part of the record, and <c>partition</c>, <c>offset</c>
/// and <c>timestamp</c> are the record's own, also as <c>rowpartition</c>, <c>rowoffset</c> and <c>rowtime</c>;
/// <c>value.offset</c> is a field of that name. Values have the types that each record gives them: a number is compared
/// as one also where a record has it as text. A comparison with something that is missing does not hold.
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

    /// <exception cref="FormatException">The text is no condition. The message names the place.</exception>
    public static RecordCondition Parse(string text) => new(text, new ConditionParser(text).Read());

    /// <summary>Where the records lie for which the condition can hold from now on.</summary>
    internal static ConditionLimits LimitsOf(RecordCondition? condition) => new(condition?._root);

    public bool Holds(ShownRecord record)
    {
        using var parts = new RecordValues(record);
        return _root.Holds(parts);
    }

    /// <summary>Whether the condition needs a key or value of the record that could not be decoded.</summary>
    internal bool NeedsUnread(ShownRecord record)
    {
        using var parts = new RecordValues(record);
        _ = _root.Holds(parts);
        return parts.HasMetUnread;
    }

    public override string ToString() => Text;
}
