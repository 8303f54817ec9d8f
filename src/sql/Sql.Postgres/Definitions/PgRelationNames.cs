using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Definitions;

/// <summary>
/// Translates between the names of relations in PostgreSQL's dialect, such as <c>marts.orders</c>, and their names in
/// the catalog, such as <c>MARTS.ORDERS</c>.
/// </summary>
/// <param name="searchPath">The value of the setting <c>search_path</c>.</param>
internal sealed class PgRelationNames(Catalog catalog, string searchPath)
{
    /// <summary>Converts the name of a new table, column, plain view or schema.</summary>
    /// <exception cref="SqlException">The dialect would show the stored name in lower case.</exception>
    public static string ToNewStoredName(string name)
    {
        var stored = PostgresViews.ToStoredName(name);
        if (PgNames.ToDisplayName(stored) != name)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported,
                $"a quoted name without lower-case letters is not supported; write \"{name}\" without the quotes");
        }

        return stored;
    }

    public static SqlException CreateUnknownSchemaError(string schema) =>
        SqlError.Of(SqlError.InvalidSchemaName, $"schema \"{schema}\" does not exist");

    public static SqlException CreateUnknownRelationError(QualifiedName name) =>
        SqlError.Of(SqlError.UndefinedTable, $"relation \"{name}\" does not exist");

    /// <summary>Whether the schema is public, or one that a user has created.</summary>
    public bool HoldsRelations(string schema) =>
        schema == PgSchemas.Public || catalog.Schemas.Contains(PostgresViews.ToStoredName(schema));

    /// <returns>The name in the catalog; null if no stream, table or view has the name.</returns>
    public string? Find(QualifiedName name)
    {
        var schemas = name.Schema is null ? ListSearchedSchemas() : [name.Schema];
        return schemas.Select(schema => FindIn(schema, name.Name)).FirstOrDefault(found => found is not null);
    }

    /// <summary>ORDERS is shown as orders, unless another relation has that name.</summary>
    public QualifiedName Describe(string stored)
    {
        var storedSchema = catalog.FindSchemaOf(stored);
        var schema = storedSchema is null ? PgSchemas.Public : PgNames.ToDisplayName(storedSchema);
        var name = storedSchema is null ? stored : stored[(storedSchema.Length + 1)..];
        var displayName = PgNames.ToDisplayName(name);
        return new QualifiedName(schema, catalog.HasRelation(Qualify(schema, displayName)) ? name : displayName);
    }

    /// <summary>The schema in which an unqualified name is created; null if the search path has none.</summary>
    public string? FindCreationSchema() => ListSearchedSchemas().FirstOrDefault();

    /// <summary>Returns the name in the catalog for a new relation.</summary>
    /// <param name="schema">Null for the first schema of the search path.</param>
    /// <param name="stored">The unqualified name, as the catalog spells it.</param>
    /// <exception cref="SqlException">The relation cannot be in that schema.</exception>
    public string CreateName(string? schema, string stored)
    {
        schema ??= FindCreationSchema()
            ?? throw SqlError.Of(SqlError.InvalidSchemaName, "search_path names no schema to create in");
        if (!HoldsRelations(schema))
        {
            throw PgSchemas.OidOf(schema) == 0
                ? CreateUnknownSchemaError(schema)
                : SqlError.Of(SqlError.InsufficientPrivilege, $"the schema {schema} is read-only");
        }

        var name = Qualify(schema, stored);
        var isInOtherSchema = schema == PgSchemas.Public && catalog.FindSchemaOf(name) is not null;
        if (isInOtherSchema || StagedNames.IsStaged(name))
        {
            throw SqlError.Of(SqlError.ReservedName, $"the name {name} is reserved for another schema");
        }

        return name;
    }

    /// <returns>Null for a system table, and for a name that the catalog lacks.</returns>
    public NameBinding? Bind(SourceReference reference)
    {
        if (IsSystemTable(reference) || Find(new QualifiedName(reference.Schema, reference.Name)) is not { } target)
        {
            return null;
        }

        return new NameBinding(
            reference.Schema, reference.Name, target, catalog.FindIdentity(target)!, ListColumns(target));
    }

    /// <summary>The columns that <c>*</c> stands for.</summary>
    public IReadOnlyList<string> ListColumns(string stored)
    {
        if (catalog.PlainViews.TryGetValue(stored, out var view))
        {
            return [.. view.Columns.Select(column => column.Name)];
        }

        var relation = CatalogRelation.FromSource(oid: 0, stored, catalog.Find(stored).WithExactTypes());
        return [.. relation.Columns.Select(column => column.Name)];
    }

    public static bool IsSystemTable(SourceReference reference) =>
        SystemTable.All.ContainsKey((reference.Schema ?? PgSchemas.Catalog, reference.Name));

    public static string Qualify(string schema, string stored) =>
        schema == PgSchemas.Public ? stored : $"{PostgresViews.ToStoredName(schema)}.{stored}";

    private IEnumerable<string> ListSearchedSchemas() => PgSchemas.Split(searchPath, ',').Where(HoldsRelations);

    private string? FindIn(string schema, string name)
    {
        string[] candidates = [Qualify(schema, name), Qualify(schema, name.ToUpperInvariant())];
        var wanted = new QualifiedName(schema, name);
        return candidates.Where(stored => catalog.HasRelation(stored) && !StagedNames.IsStaged(stored))
            .FirstOrDefault(stored => Describe(stored) == wanted);
    }
}
