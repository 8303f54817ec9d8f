using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Definitions;

/// <summary>A CREATE, ALTER or DROP statement that only PostgreSQL's port takes.</summary>
/// <param name="Tag">The name of the command, such as DROP VIEW.</param>
internal closed record Definition(string Tag) : DialectStatement;

/// <summary>A relation's name as it was written.</summary>
/// <param name="Schema">Null for an unqualified name.</param>
internal sealed record QualifiedName(string? Schema, string Name)
{
    /// <summary>Converts the name in a statement about a materialized view.</summary>
    public static QualifiedName FromStored(string? schema, string name) => new(schema, PgNames.ToDisplayName(name));

    public override string ToString() => Schema is null ? Name : $"{Schema}.{Name}";
}

/// <summary>The kinds of relation that DROP and ALTER can name.</summary>
internal enum RelationKind
{
    Table,
    Stream,
    View,
    MaterializedView,
}

/// <param name="Modifier">The number in <c>varchar(10)</c> or <c>timestamp(3)</c>.</param>
internal sealed record ColumnClause(string Name, SqlType Type, int? Modifier)
{
    public bool IsRequired { get; init; }

    /// <summary>The text of an expression.</summary>
    public string? Default { get; init; }

    /// <summary>ADD COLUMN IF NOT EXISTS.</summary>
    public bool IfNotExists { get; init; }
}

/// <param name="Name">Null if the statement gives the constraint no name.</param>
/// <param name="Condition">The text of an expression.</param>
internal sealed record CheckClause(string? Name, string Condition);

/// <inheritdoc cref="CheckClause" path="/param[@name='Name']"/>
internal sealed record KeyClause(string? Name, IReadOnlyList<string> Columns);

/// <param name="Key">Null for a table without a primary key.</param>
internal sealed record CreateTable(
    QualifiedName Name,
    bool IfNotExists,
    IReadOnlyList<ColumnClause> Columns,
    KeyClause? Key,
    IReadOnlyList<CheckClause> Checks,
    IReadOnlyDictionary<string, object?> Options) : Definition("CREATE TABLE");

/// <summary>
/// ALTER TABLE … ADD. The table decides in which dialect the columns are read, so they are not parsed yet.
/// </summary>
internal sealed record AddColumns(QualifiedName Name, bool IfExists) : Definition("ALTER TABLE");

/// <param name="Columns">Names that override those of the leading result columns.</param>
internal sealed record CreatePlainView(QualifiedName Name, bool OrReplace, IReadOnlyList<string> Columns, string Query)
    : Definition("CREATE VIEW");

internal sealed record DropRelations(
    string Tag, RelationKind Kind, IReadOnlyList<QualifiedName> Names, bool IfExists, bool Cascades) : Definition(Tag);

/// <summary>RENAME TO and SET SCHEMA.</summary>
/// <param name="NewSchema">Null if the schema stays.</param>
/// <param name="NewName">Null if the name stays.</param>
internal sealed record MoveRelation(
    string Tag, RelationKind Kind, QualifiedName Name, bool IfExists, string? NewSchema, string? NewName)
    : Definition(Tag);

internal sealed record CreateSchema(string Name, bool IfNotExists) : Definition("CREATE SCHEMA");

internal sealed record DropSchemas(IReadOnlyList<string> Names, bool IfExists, bool Cascades)
    : Definition("DROP SCHEMA");
