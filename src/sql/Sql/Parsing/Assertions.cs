namespace Milena.Sql.Parsing;

/// <summary>ASSERT VALUES and ASSERT NULL VALUES, which only tests know: what the next record of a stream or table has to be.</summary>
/// <param name="IsGone">Whether it has no value, and takes the entry of its key away.</param>
internal sealed record AssertValues(InsertValues Expected, bool IsGone) : Statement;

/// <summary>ASSERT STREAM and ASSERT TABLE, which only tests know.</summary>
/// <param name="Columns">Empty where they do not matter.</param>
internal sealed record AssertSource(string Name, bool IsTable, IReadOnlyList<ColumnDefinition> Columns, IReadOnlyDictionary<string, object?> Properties) : Statement;
