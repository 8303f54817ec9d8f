namespace Milena.Connectors.Jdbc;

/// <summary>A table's name, with what stands before it in its database.</summary>
internal sealed record TableName(string? Catalog, string? Schema, string Name)
{
    /// <summary>Without quotes, such as <c>public.orders</c>: the form that Confluent's connector keeps offsets under.</summary>
    public override string ToString() => string.Join('.', Parts);

    public IEnumerable<string> Parts => new[] { Catalog, Schema, Name }.OfType<string>().Where(part => part.Length > 0);
}

/// <summary>How far a table is from the place that the URL names.</summary>
internal enum Reach
{
    /// <summary>A name without a schema means this one.</summary>
    Default,

    /// <summary>Found where all tables are wanted.</summary>
    Searched,

    /// <summary>Found only by its whole name.</summary>
    Named,
}

/// <param name="Type">As <c>table.types</c> has it, such as TABLE and VIEW.</param>
internal sealed record TableEntry(TableName Name, string Type, Reach Reach);

/// <param name="Type">As the database writes it, in small letters: <c>decimal(10,2) unsigned</c>.</param>
/// <param name="IsAutoIncrement">Whether the database counts it up by itself.</param>
/// <param name="IsTouched">Whether the database sets it to the time of each change.</param>
internal sealed record Column(string Name, string Type, bool IsNullable, bool IsKey = false, bool IsAutoIncrement = false, bool IsTouched = false)
{
    /// <summary>The SQL that computes a column which the table does not have; null for the table's own.</summary>
    public string? Formula { get; init; }
}
