using Milena.Client;
using Milena.Platform;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Entities;

/// <summary>Serves SHOW QUERIES and EXPLAIN.</summary>
internal sealed class QueryResponses(IQueryView queries)
{
    private const string ErrorState = "ERROR";
    private const string RunningState = "RUNNING";
    private const string Persistent = "PERSISTENT";

    /// <param name="status">Null if no node runs the query.</param>
    public static RunningQuery ToRunningQuery(Plan query, QueryStatus? status, bool isPersistent)
    {
        string[] sinks = isPersistent ? [query.Sink.Name] : [];
        string[] sinkTopics = isPersistent ? [query.Sink.Topic] : [];
        var nodeCountsByState = status?.ByNode.Values.CountBy(state => state).ToDictionary() ?? [];
        var queryType = isPersistent ? Persistent : "PUSH";
        var overallState = SummarizeState(status?.ByNode) ?? RunningState;
        return new RunningQuery(
            GetVisibleText(query), sinks, sinkTopics, query.Id, nodeCountsByState, queryType, overallState)
        {
            DroppedRecords = FindDropReport(status),
            Health = status?.Health,
        };
    }

    public Entity List(string text, Catalog catalog) =>
        new QueryList(
            text,
            [
                .. ListAllQueries(catalog)
                    .Select(entry => ToRunningQuery(entry.Query, queries.StatusOf(entry.Query.Id), entry.IsPersistent)),
            ]);

    public async Task<Entity> DescribeAllAsync(
        string text, Catalog catalog, SqlSettings settings, CancellationToken cancellation)
    {
        var (descriptions, warnings) = await AddTasksAsync(
            [.. ListAllQueries(catalog).Select(entry => DescribeQuery(entry.Query, entry.IsPersistent, settings))],
            cancellation);
        return new QueryDescriptionList(text, descriptions) { Warnings = warnings };
    }

    /// <exception cref="SqlException">There is no such query.</exception>
    public async Task<Entity> ExplainAsync(
        string text, string id, Catalog catalog, SqlSettings settings, CancellationToken cancellation)
    {
        // Ignore case: the ids of push queries have lower-case letters, but unquoted names are converted to upper case.
        var (query, isPersistent) = ListAllQueries(catalog)
            .FirstOrDefault(entry => entry.Query.Id.Equals(id, StringComparison.OrdinalIgnoreCase));
        if (query is null)
        {
            throw new SqlException($"No query has the id {id}. SHOW QUERIES lists the ids.");
        }

        var (descriptions, warnings) = await AddTasksAsync(
            [DescribeQuery(query, isPersistent, settings)], cancellation);
        return new QueryDescriptionEntity(text, descriptions[0]) { Warnings = warnings };
    }

    /// <summary>Plans a query as if it were to run. Nothing is created or registered.</summary>
    /// <param name="settings">The settings that the query would run with.</param>
    /// <exception cref="SqlException">The query is invalid, or the statement has no query.</exception>
    public static Entity Explain(
        string text, Statement statement, Catalog catalog, SqlSettings settings, ISchemaRegistry? schemas)
    {
        var creation = new QueryCreation(catalog, settings, new HostForPlans(schemas));
        var description = statement switch
        {
            Select { Expression: { } expression } select => DescribePull(select, expression, catalog, settings),
            Select select => DescribePush(select, PushPlan.Of(select, catalog, settings.Functions)),
            CreateAs { IsTable: true } create =>
                DescribePersistent($"CTAS_{create.Name}", create, creation.Prepare(create)),
            CreateAs create => DescribePersistent($"CSAS_{create.Name}", create, creation.Prepare(create)),
            CreateView create => DescribePersistent(
                "", create, new ViewCreation(catalog, settings, new HostForPlans(schemas)).Prepare(create)),
            InsertInto insert => DescribePersistent($"INSERTQUERY_{insert.Name}", insert, creation.Prepare(insert)),
            _ => throw new SqlException("EXPLAIN takes the id of a query, or a statement that has a SELECT."),
        };
        return new QueryDescriptionEntity(text, description);
    }

    private static QueryDescription DescribePull(
        Select select, QueryExpression expression, Catalog catalog, SqlSettings settings)
    {
        var sources = new List<Source>();
        Source FindAndRecordSource(string name)
        {
            var source = catalog.Find(name);
            sources.Add(source);
            return source;
        }

        var planner = new QueryPlanner(
            reference => FindAndRecordSource(reference.Name),
            source => catalog.Queries.Any(query => query.Sink.Name == source.Name),
            settings.Functions,
            Run.Create(new NoTopics(), settings.Functions));
        var columns = planner.Plan(expression).Columns;
        var results = new Source(
            "",
            IsTable: false,
            "",
            [.. columns.Where(column => column.IsKey).Select(ToColumn)],
            [.. columns.Where(column => !column.IsKey).Select(ToColumn)]);
        var distinctSources = sources.Distinct().ToList();
        var steps = StepsText.Of(select.Query, distinctSources, results);
        return DescribePlan(id: "", select, "PULL", distinctSources, results, topology: "", steps);

        static Column ToColumn(PullQueryColumn column) => new(column.Name, column.Type);
    }

    private static QueryDescription DescribePush(Select select, PushPlan push)
    {
        var plan = push.Build("", select, new SqlSettings(), (_, _) => { });
        var results = plan.Sink with { Keys = [], Values = push.Columns };
        return DescribePlan(
            "", select, "PUSH", plan.Sources, results, plan.Topology.Describe(),
            FormatExecutionPlan(plan with { Sink = results }));
    }

    private static string FormatExecutionPlan(Plan query) =>
        query.View is null ? StepsText.Of(query.Query, query.Sources, query.Sink) : JoinLines(query.Steps);

    private static string JoinLines(IEnumerable<string> steps) => string.Concat(steps.Select(step => step + "\n"));

    private static QueryDescription DescribePersistent(string id, Statement statement, AddQuery add)
    {
        if (add.PlannedView is { } plannedView)
        {
            var (view, topology) = plannedView;
            return DescribePlan(
                id, statement, Persistent, view.Sources, add.Sink, topology.Describe(), JoinLines(view.Steps));
        }

        var planned = add.Planned!;
        planned.Write(add.Sink);
        return DescribePlan(
            id,
            statement,
            Persistent,
            planned.From.Sources,
            add.Sink,
            planned.Builder.Build().Describe(),
            StepsText.Of(add.Query, planned.From.Sources, add.Sink));
    }

    private static QueryDescription DescribePlan(
        string id,
        Statement statement,
        string kind,
        IReadOnlyList<Source> sources,
        Source results,
        string topology,
        string steps) =>
        new(
            id,
            statement.Text + ";",
            results.Window?.Kind,
            FieldInfo.Of(results),
            [.. sources.Select(source => source.Name)],
            kind == Persistent ? [results.Name] : [],
            topology,
            steps,
            OverriddenProperties: new Dictionary<string, string>(),
            KsqlHostQueryStatus: new Dictionary<string, string>(),
            kind,
            QueryErrors: [],
            TasksMetadata: [],
            ConsumerGroupId: "",
            State: null);

    /// <summary>
    /// Whether the plan was redacted because the user may not see all of its sources. A redacted plan has no statement
    /// text and, unless it is a view, is recognized by having fewer sources than its FROM and JOIN clauses need.
    /// </summary>
    private static bool HasHiddenSources(Plan query) =>
        query.Text.Length == 0 && (query.View is not null || query.Sources.Count <= query.Query.Joins.Count);

    private static string GetVisibleText(Plan query) => HasHiddenSources(query) ? "" : query.Text + ";";

    private static DropReport? FindDropReport(QueryStatus? status) =>
        status?.Dropped is { Total: > 0 } dropped ? dropped : null;

    private static string? SummarizeState(IReadOnlyDictionary<string, string>? byNode)
    {
        if (byNode is null || byNode.Count == 0)
        {
            return null;
        }

        return byNode.Values.Contains(ErrorState) ? ErrorState : RunningState;
    }

    /// <summary>
    /// Adds task metadata to the descriptions. If the cluster does not respond, returns them unchanged with a warning.
    /// </summary>
    private async Task<(IReadOnlyList<QueryDescription> Descriptions, IReadOnlyList<Warning> Warnings)> AddTasksAsync(
        IReadOnlyList<QueryDescription> described, CancellationToken cancellation)
    {
        try
        {
            var adding = described.Select(
                async query => query with { TasksMetadata = await queries.TasksOfAsync(query.Id, cancellation) });
            return (await Task.WhenAll(adding), []);
        }
        catch (ClientException e)
        {
            return (described, [new Warning($"Error from Kafka: {e.Message}")]);
        }
    }

    private QueryDescription DescribeQuery(Plan query, bool isPersistent, SqlSettings settings)
    {
        var status = queries.StatusOf(query.Id);
        var topology = "";
        var steps = "";
        if (!HasHiddenSources(query))
        {
            topology = query.Topology.Describe();
            steps = FormatExecutionPlan(query);
        }

        string[] sinks = isPersistent ? [query.Sink.Name] : [];
        var queryType = isPersistent ? Persistent : "PUSH";
        var overriddenSettings = query.Settings.All
            .Where(setting => settings[setting.Key] != setting.Value && !Redactor.IsSecret(setting.Key, setting.Value))
            .ToDictionary();
        return new QueryDescription(
            query.Id,
            GetVisibleText(query),
            query.Sink.Window?.Kind,
            FieldInfo.Of(query.Sink),
            [.. query.Sources.Select(source => source.Name)],
            sinks,
            topology,
            steps,
            overriddenSettings,
            status?.ByNode ?? new Dictionary<string, string>(),
            queryType,
            status?.Errors ?? [],
            TasksMetadata: [],
            status?.Group ?? "",
            SummarizeState(status?.ByNode))
        {
            DroppedRecords = FindDropReport(status),
            Health = status?.Health,
        };
    }

    private IEnumerable<(Plan Query, bool IsPersistent)> ListAllQueries(Catalog catalog) =>
        catalog.Queries.Select(query => (query, true)).Concat(queries.PushQueries.Select(query => (query, false)));

    /// <summary>A host for EXPLAIN. It reports that every topic exists, so that none is created.</summary>
    private sealed class HostForPlans(ISchemaRegistry? schemas) : IStreamHost
    {
        public ISchemaRegistry? Schemas { get; } = schemas is null ? null : new UnchangedRegistry(schemas);

        public int? PartitionsOf(string topic) => 1;

        public void CreateTopic(
            string topic, int partitions, int? replicas, IReadOnlyDictionary<string, string> settings) =>
                throw CreateReadOnlyError();

        public void DeleteTopic(string topic) => throw CreateReadOnlyError();

        public void Start(Plan plan) => throw CreateReadOnlyError();

        public void Stop(string query) => throw CreateReadOnlyError();

        public void Pause(string query) => throw CreateReadOnlyError();

        public void Resume(Plan plan) => throw CreateReadOnlyError();

        public void Write(string topic, byte[]? key, byte[]? value, long timestampMs) => throw CreateReadOnlyError();

        private static InvalidOperationException CreateReadOnlyError() =>
            new("A query that is only explained changes nothing.");
    }

    private sealed class NoTopics : ITopicReader
    {
        public IAsyncEnumerable<StoredRecord> ReadAsync(Source source, byte[]? key, CancellationToken cancellation) =>
            throw new InvalidOperationException("A query that is only explained reads nothing.");
    }
}
