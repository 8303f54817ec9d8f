namespace Milena.Sql.Parsing;

/// <summary>
/// ASSERT VALUES and ASSERT NULL VALUES, for tests only: the expected next record of a stream or table.
/// </summary>
/// <param name="IsGone">Whether the expected record is a tombstone.</param>
internal sealed record AssertValues(InsertValues Expected, bool IsGone) : Statement;

/// <summary>ASSERT STREAM and ASSERT TABLE, for tests only.</summary>
/// <param name="Columns">Empty if the columns are not checked.</param>
internal sealed record AssertSource(
    string Name,
    bool IsTable,
    IReadOnlyList<ColumnDefinition> Columns,
    IReadOnlyDictionary<string, object?> Properties) : Statement;
