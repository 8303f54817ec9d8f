using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Definitions;

namespace Milena.Sql.Server.Postgres.Dialects;

/// <summary>Resolves the names in a statement with a session's search path and uncommitted definitions.</summary>
internal sealed class SessionNames(ClientSession session)
{
    private Catalog Catalog => session.Draft.Catalog;

    private PgRelationNames Names => new(Catalog, session.Setting("search_path")!);

    /// <returns>The name in the catalog.</returns>
    /// <exception cref="SqlException">The statement cannot create anything in its schema.</exception>
    public string GetCreatedName(CreateView create) =>
        Names.CreateName(create.Schema ?? Names.FindCreationSchema() ?? PgSchemas.Public, create.Name);

    /// <summary>Whether a query names a plain view or a relation in a schema. ksqlDB's dialect has neither.</summary>
    public bool NeedsExpansion(Select query) => query.Relations
        .Select(relation => Names.Find(new QualifiedName(relation.Schema, relation.Name)))
        .OfType<string>()
        .Any(name => Catalog.PlainViews.ContainsKey(name) || Catalog.FindSchemaOf(name) is not null);
}
