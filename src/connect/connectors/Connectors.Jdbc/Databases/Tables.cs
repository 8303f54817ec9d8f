namespace Milena.Connectors.Jdbc;

/// <summary>A table's name, with its catalog and schema.</summary>
internal sealed record TableName(string? Catalog, string? Schema, string Name)
{
    /// <summary>
    /// The qualified name without quotes, such as <c>public.orders</c>. Confluent's connector stores offsets under this
    /// name.
    /// </summary>
    public override string ToString() => string.Join('.', Parts);

    public IEnumerable<string> Parts => new[] { Catalog, Schema, Name }.OfType<string>().Where(part => part.Length > 0);
}

/// <summary>Where a table is, relative to the database and schema of the connection.</summary>
internal enum Reach
{
    /// <summary>In the default schema: an unqualified name refers to this table.</summary>
    Default,

    /// <summary>Outside the default schema, but included when all tables are read.</summary>
    Searched,

    /// <summary>In another database: found only by its qualified name.</summary>
    Named,
}

/// <param name="Type">As in <c>table.types</c>, such as TABLE or VIEW.</param>
internal sealed record TableEntry(TableName Name, string Type, Reach Reach);

/// <param name="Type">The database's name for the type, in lower case: <c>decimal(10,2) unsigned</c>.</param>
/// <param name="IsAutoIncrement">Whether the database generates increasing values for the column.</param>
/// <param name="IsTouched">Whether the database sets the column to the current time on each update.</param>
internal sealed record Column(
    string Name, string Type, bool IsNullable, bool IsKey = false, bool IsAutoIncrement = false, bool IsTouched = false)
{
    /// <summary>
    /// The SQL expression of a column that the connector computes; null for a real column of the table.
    /// </summary>
    public string? Formula { get; init; }

    /// <summary>The Windows code page of the column's collation; null if the database does not tell it.</summary>
    public int? CodePage { get; init; }
}
