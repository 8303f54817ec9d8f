using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Definitions;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Definitions;

/// <summary>What one CREATE, ALTER or DROP statement works with.</summary>
internal sealed record DefinitionScope(ClientSession Session, Output Output, CancellationToken Cancellation)
{
    public SqlNode Node => Session.Node;

    public CatalogDraft Draft => Session.Draft;

    public Catalog Catalog => Draft.Catalog;

    public string SearchPath => Session.Setting("search_path")!;

    public PgRelationNames Names => new(Catalog, SearchPath);

    /// <summary>Creates a context for checking expressions and queries. It has no schema <c>topics</c>.</summary>
    public PgContext CreateContext()
    {
        var catalog = Catalog;
        return new PgContext(Session, new PgCatalog(catalog, Session, new ViewCatalog(catalog, Session)))
        {
            Cancellation = Cancellation,
        };
    }

    /// <returns>Null, after a notice, if the relation does not exist and the statement has IF EXISTS.</returns>
    /// <exception cref="SqlException">The relation or its schema does not exist.</exception>
    public string? FindRelation(QualifiedName name, bool ifExists)
    {
        if (Names.Find(name) is { } found)
        {
            return found;
        }

        if (ifExists)
        {
            SendNotice($"relation \"{name}\" does not exist, so nothing is changed");
            return null;
        }

        var isSchemaUnknown = name.Schema is { } schema
            && !Names.HoldsRelations(schema)
            && PgSchemas.OidOf(schema) == 0;
        throw isSchemaUnknown
            ? PgRelationNames.CreateUnknownSchemaError(name.Schema!)
            : PgRelationNames.CreateUnknownRelationError(name);
    }

    /// <returns>False, after a notice, if the name is taken and the statement has IF NOT EXISTS.</returns>
    /// <exception cref="SqlException">The name is taken.</exception>
    public bool MayCreate(string name, bool ifNotExists)
    {
        if (!Catalog.HasRelation(name))
        {
            return true;
        }

        var message = $"relation \"{Names.Describe(name).Name}\" already exists";
        if (!ifNotExists)
        {
            throw SqlError.Of(SqlError.DuplicateTable, message);
        }

        SendNotice($"{message}, and stays as it is");
        return false;
    }

    /// <summary>Creates a relation at once, or inside BEGIN under a staged name.</summary>
    /// <param name="create">Creates it under the given name.</param>
    public async Task CreateAsync(string name, Func<string, Task> create)
    {
        if (!Session.IsInBlock)
        {
            await create(name);
            return;
        }

        var staged = Draft.CreateStagedName(name);
        await create(staged);
        Draft.Add(Draft.Publish(staged));
    }

    /// <summary>Submits a statement that ksqlDB's API takes too, and sends its warnings.</summary>
    /// <param name="settings">The settings of its query; null for those of the session.</param>
    public async Task<Outcome> SubmitAsync(Statement statement, IReadOnlyDictionary<string, string>? settings = null)
    {
        var outcome = await Node.SubmitAsync(
            statement, settings ?? Session.Settings.OfQueries, Session.Rights, Cancellation);
        if (outcome.Status == Outcome.Error)
        {
            throw new SqlException(outcome.Message);
        }

        foreach (var warning in outcome.Warning?.Split('\n') ?? [])
        {
            Output.Report("WARNING", States.Warning, warning);
        }

        return outcome;
    }

    public void SendNotice(string text) => Output.Report("NOTICE", States.Success, text);
}
