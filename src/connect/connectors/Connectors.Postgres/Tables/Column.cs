namespace Milena.Connectors.Postgres;

/// <summary>A column of a table.</summary>
/// <param name="IsNeeded">Whether the column is NOT NULL.</param>
/// <param name="KeyPosition">The column's position in the key, or null if it is not a key column.</param>
internal sealed record Column(string Name, uint Type, int Modifier, bool IsNeeded, int? KeyPosition, string? Default)
{
    /// <summary>The column's <c>attnum</c> in the catalog.</summary>
    public short Number { get; init; }

    /// <summary>
    /// Empty for an ordinary column, <c>s</c> for a stored and <c>v</c> for a virtual generated column.
    /// </summary>
    public string Generated { get; init; } = "";

    /// <summary>The name of its type, or of the base type of its domain, without a length.</summary>
    public string BaseType { get; init; } = "";

    /// <summary>The value of <see cref="TableCatalog.Signature"/>.</summary>
    public string Signature { get; init; } = "";

    /// <summary>The columns of the key, in its order.</summary>
    public static List<Column> GetKeyColumns(IEnumerable<Column> columns) =>
        [.. columns.Where(column => column.KeyPosition is not null).OrderBy(column => column.KeyPosition)];
}
