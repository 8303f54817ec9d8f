using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Definitions;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Definitions;

/// <summary>Creates plain and materialized views.</summary>
internal sealed class ViewBuilder(DefinitionScope scope)
{
    public async Task CreateAsync(CreatePlainView create)
    {
        var name = scope.Names.CreateName(create.Name.Schema, PgRelationNames.ToNewStoredName(create.Name.Name));
        var query = Bind(new ViewQuery(create.Query, IsPostgres: true) { SearchPath = scope.SearchPath });
        var view = await PlanAsync(query, create.Columns, new EditPermissions(scope.Session.Rights).Owner);
        if (!create.OrReplace || !scope.Catalog.HasRelation(name))
        {
            scope.MayCreate(name, ifNotExists: false);
            await scope.CreateAsync(name, stored => AddAsync(view with { Name = stored }));
            return;
        }

        var replaced = scope.Catalog.PlainViews.GetValueOrDefault(name)
            ?? throw SqlError.Of(SqlError.WrongObjectType, $"\"{create.Name}\" is not a view");
        CheckKeepsColumns(replaced, view);
        await new ViewReplacement(scope, this).ReplaceAsync(
            name, query, staged => AddAsync(view with { Name = staged, Owner = replaced.Owner }));
    }

    public async Task CreateAsync(CreateView create)
    {
        // Before there were schemas, a view could be created with any search path.
        var schema = create.Schema ?? scope.Names.FindCreationSchema() ?? PgSchemas.Public;
        var name = scope.Names.CreateName(schema, create.Name);
        var replaces = create.OrReplace && scope.Catalog.HasRelation(name);
        if (!replaces && !scope.MayCreate(name, create.IfNotExists))
        {
            return;
        }

        create = create with { Name = name, Schema = null, OrReplace = false, IfNotExists = false };
        if (!replaces && !scope.Session.IsInBlock)
        {
            scope.SendNotice((await scope.SubmitAsync(create)).Message);
            return;
        }

        create = create with { Query = Bind(create.Query) };
        if (!replaces)
        {
            await scope.CreateAsync(name, staged => StageAsync(create with { Name = staged }, settings: null));
            await ViewCatchUp.WaitAsync(scope.Node, scope.Draft.ToCommittedName(name), scope.Cancellation);
            return;
        }

        create = MoveBeside(create, FindReplaced(create));
        await new ViewReplacement(scope, this).ReplaceAsync(
            name, create.Query, staged => StageAsync(create with { Name = staged }, settings: null));
    }

    /// <summary>If the statement names the topic of the view that it replaces, a similar name is chosen.</summary>
    public static CreateView MoveBeside(CreateView create, Source replaced)
    {
        var topic = new ViewProperties(create).Common.Topic;
        if (topic is null || DefaultTopics.GetStem(topic) != DefaultTopics.GetStem(replaced.Topic))
        {
            return create;
        }

        var properties = new Dictionary<string, object?>(create.Properties, StringComparer.OrdinalIgnoreCase);
        properties.Remove(DefaultTopics.TopicProperty);
        return create with { Properties = properties, TopicStem = topic };
    }

    /// <summary>Checks a bound query with the user's rights, and finds its columns.</summary>
    /// <param name="names">Names that override those of the leading result columns.</param>
    /// <returns>A view without a name.</returns>
    public async Task<PlainView> PlanAsync(ViewQuery query, IReadOnlyList<string> names, string? owner)
    {
        var catalog = scope.Catalog;
        var select = PgParser.ParseSelect(query.Text) with { Expression = QueryExpansion.Expand(query, catalog) };
        var dialect = new PgDialect(scope.CreateContext());
        var access = new ReadAccess(scope.Session.Rights);

        // Planning may block on a lookup in the schema registry.
        var result = await ServiceThreads.Run(
            () => scope.Node.RunPullQuery(select, dialect, scope.Session.Settings.OfQueries, access),
            scope.Cancellation);
        if (names.Count > result.Columns.Count)
        {
            throw SqlError.Of(SqlError.SyntaxError, "the view has more column names than its query has columns");
        }

        var columns = result.Columns
            .Select((column, index) => new Column(names.ElementAtOrDefault(index) ?? column.Name, column.Type))
            .ToList();
        if (columns.CountBy(column => column.Name).FirstOrDefault(name => name.Value > 1).Key is { } duplicate)
        {
            throw SqlError.Of(SqlError.DuplicateColumn, $"two columns are named \"{duplicate}\"; rename one with AS");
        }

        // A type that cannot be read back from the command topic must fail here, and not on every node.
        SavedEdit.ParseColumns(SavedEdit.SaveColumns(columns));
        var topics = query.Bindings!.SelectMany(binding => catalog.ListTopicsOf(binding.Target)).Distinct();
        return new PlainView(Name: "", Guid.NewGuid().ToString(), query, columns, [.. topics], owner);
    }

    public Task AddAsync(PlainView view)
    {
        var add = new AddPlainView(view with { Query = scope.Draft.ToCommittedNames(view.Query) });
        return scope.Node.EditAsync((_, _) => [add], scope.Session.Rights, scope.Cancellation);
    }

    /// <summary>Starts the query of a view that has a staged name, and bindings.</summary>
    /// <inheritdoc cref="DefinitionScope.SubmitAsync" path="/param"/>
    public async Task StageAsync(CreateView create, IReadOnlyDictionary<string, string>? settings)
    {
        if (scope.Draft.HasAddedColumns)
        {
            throw SqlError.Of(
                States.InTransaction,
                "a materialized view cannot see uncommitted columns; run COMMIT after ADD COLUMN");
        }

        var outcome = await scope.SubmitAsync(
            create with { Query = scope.Draft.ToCommittedNames(create.Query) }, settings);
        if (outcome.Status == Outcome.Queued)
        {
            await scope.Node.CatchUpAsync(scope.Cancellation);
        }

        if (scope.Node.Engine.Catalog.Sources.GetValueOrDefault(create.Name) is { HasAdoptedTopic: true } view)
        {
            scope.SendNotice($"The topic {view.Topic} exists already. After a rollback it stays, with these rows.");
        }
    }

    private static void CheckKeepsColumns(PlainView replaced, PlainView view)
    {
        foreach (var (index, column) in replaced.Columns.Index())
        {
            if (view.Columns.ElementAtOrDefault(index) != column)
            {
                throw SqlError.Of(
                    SqlError.InvalidTableDefinition,
                    $"column {index + 1} of the view must stay \"{column.Name}\" {PgTypes.Display(column.Type)}; "
                        + "OR REPLACE can only add columns at the end");
            }
        }
    }

    private Source FindReplaced(CreateView create)
    {
        var replaced = scope.Catalog.Sources.GetValueOrDefault(create.Name);
        if (replaced is not null && (create.IsPostgresTable ? replaced.IsPostgresTable : replaced.View is not null))
        {
            return replaced;
        }

        var kind = create.IsPostgresTable ? "result of PostgreSQL's CREATE TABLE … AS" : "materialized view";
        throw SqlError.Of(SqlError.WrongObjectType, $"{create.Name} is no {kind}, so it cannot be replaced");
    }

    private ViewQuery Bind(ViewQuery query) => query with { Bindings = QueryExpansion.Bind(query, scope.Catalog) };
}
