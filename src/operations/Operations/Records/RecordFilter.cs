namespace Milena.Operations.Records;

/// <summary>Selects records. All given criteria must hold; strings are compared without regard to case.</summary>
/// <param name="Key">The key contains this text.</param>
/// <param name="Value">The value contains this text.</param>
/// <param name="Header">A header, written <c>name=value</c>, contains this text.</param>
/// <param name="Condition">The record satisfies this condition.</param>
public sealed record RecordFilter(
    string? Key = null, string? Value = null, string? Header = null, RecordCondition? Condition = null)
{
    public static RecordFilter None { get; } = new();

    public bool IsEmpty =>
        string.IsNullOrEmpty(Key) && string.IsNullOrEmpty(Value) && string.IsNullOrEmpty(Header) && Condition is null;

    /// <summary>
    /// Called for each record that might match but is skipped because it could not be decoded. Calls may be concurrent.
    /// </summary>
    internal Action<ShownRecord>? OnUndecoded { get; init; }

    /// <remarks>A damaged batch passes every filter, because it may hold records that match.</remarks>
    public bool Accepts(ShownRecord record)
    {
        if (record.Damage is not null || Matches(record))
        {
            return true;
        }

        if (OnUndecoded is not null && MayMatch(record))
        {
            OnUndecoded(record);
        }

        return false;
    }

    private bool MayMatch(ShownRecord record)
    {
        var isKeyUnread = record.Key is { IsUnread: true };
        var isValueUnread = record.Value is { IsUnread: true };
        if (!isKeyUnread && !isValueUnread)
        {
            return false;
        }

        // Apply only the criteria that do not depend on an undecoded part.
        var key = isKeyUnread ? null : Key;
        var value = isValueUnread ? null : Value;
        var condition = Condition?.DependsOnUndecodedPart(record) == true ? null : Condition;
        var decidable = this with { Key = key, Value = value, Condition = condition };
        return decidable.Matches(record);
    }

    private bool Matches(ShownRecord record) =>
        Contains(record.Key?.Text, Key)
        && Contains(record.Value?.Text, Value)
        && (string.IsNullOrEmpty(Header)
            || record.Headers.Any(header => Contains($"{header.Name}={header.Value}", Header)))
        && (Condition is null || Condition.Holds(record));

    private static bool Contains(string? text, string? part) =>
        string.IsNullOrEmpty(part) || (text is not null && text.Contains(part, StringComparison.OrdinalIgnoreCase));
}
