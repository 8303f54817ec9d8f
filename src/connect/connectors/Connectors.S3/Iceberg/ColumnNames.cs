using System.Text;

namespace Milena.Connectors.S3.Iceberg;

/// <summary>
/// A column of a table, which may be nested. The element of a list, and the key and the value of a map, are columns
/// too.
/// </summary>
/// <param name="Path">The names from the top level down to this column.</param>
internal sealed record TableColumn(int Id, IReadOnlyList<string> Path)
{
    public string FullName => string.Join('.', Path);

    public override string ToString() => string.Join(" in ", Path.Reverse().Select(name => $"'{name}'"));
}

/// <summary>
/// Finds columns that would make a whole table unreadable for query engines. Columns are never removed, so such a
/// column must be rejected before it is added.
/// </summary>
internal static class ColumnNames
{
    /// <summary>
    /// Each level of columns takes up to three levels in the metadata's JSON, whose readers limit the depth.
    /// </summary>
    public const int MaxDepth = 32;

    /// <summary>Trino adds hidden columns with these names to each table.</summary>
    private static readonly string[] Reserved = ["$PATH", "$FILE_MODIFIED_TIME", "$PARTITION"];

    /// <param name="acceptedId">Columns up to this id are already in the table, and are not validated.</param>
    /// <returns>A message about the first invalid column, or null if all are valid.</returns>
    public static string? FindProblem(IEnumerable<TableColumn> columns, int acceptedId)
    {
        var seen = new Dictionary<string, TableColumn>();
        foreach (var column in columns.OrderBy(column => column.Id))
        {
            var key = FoldCase(column.FullName);
            if (column.Id > acceptedId && FindProblem(column, key, seen.GetValueOrDefault(key)) is { } problem)
            {
                return $"The field {column} {problem}.";
            }

            seen[key] = column;
        }

        return null;
    }

    private static string? FindProblem(TableColumn column, string key, TableColumn? conflictingColumn) =>
        column.Path switch
        {
            [.., ""] => "has an empty name",
            [.., var name] when Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(name)) != name =>
                "has half a surrogate pair in its name",
            [_] when Reserved.Contains(key) => "has the name of a hidden column of Trino",
            { Count: > MaxDepth } => $"is nested in more than {MaxDepth} levels",
            _ when conflictingColumn is null => null,
            _ when conflictingColumn.FullName == column.FullName =>
                $"has the same full name as the column {conflictingColumn}: {column.FullName}",
            _ => $"differs only in case from the column {conflictingColumn}",
        };

    /// <summary>
    /// Applies both case conversions, because engines compare names in either lower or upper case. U+0130 is special:
    /// Java lowercases it to two characters.
    /// </summary>
    private static string FoldCase(string name) =>
        name.Replace("\u0130", "i\u0307", StringComparison.Ordinal).ToLowerInvariant().ToUpperInvariant();
}
