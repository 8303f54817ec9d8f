namespace Milena.Sql.Execution;

/// <summary>
/// The values of a record's key columns, with an optional window. Two keys are equal if their values and windows are.
/// </summary>
internal sealed class SqlKey(object?[] values, KeyWindow? window = null) : IEquatable<SqlKey>
{
    public object?[] Values => values;

    /// <summary>Null if the key is not windowed.</summary>
    public KeyWindow? Window => window;

    public bool Equals(SqlKey? other) =>
        other is not null && Types.Values.AreEqual(values, other.Values) && Equals(window, other.Window);

    public override bool Equals(object? obj) => Equals(obj as SqlKey);

    public override int GetHashCode() => Types.Values.HashOf(values);
}
