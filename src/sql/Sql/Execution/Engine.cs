using Milena.Sql.Dialects;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Execution;

/// <summary>Runs statements one at a time, and owns the catalog of streams and tables.</summary>
/// <remarks>
/// A statement has two steps. <see cref="StatementPreparer"/> checks it on one node, and has the host create its
/// topics. <see cref="ChangeApplier"/> then changes the catalog on every node, and has the host start its query. Only
/// one thread at a time may run statements. Any thread may read <see cref="Catalog"/>.
/// </remarks>
/// <param name="functions">The functions that statements may call; null for the built-in functions.</param>
/// <param name="postgres">
/// Support for persistent and push queries in PostgreSQL's dialect; null to allow only ksqlDB's dialect.
/// </param>
internal sealed class Engine(
    IStreamHost host,
    IReadOnlyDictionary<string, string> settings,
    FunctionCatalog? functions = null,
    IPostgresViews? postgres = null)
{
    private readonly IStreamHost _host = host;
    private readonly ChangeApplier _applier = new(
        host,
        new Catalog { Postgres = postgres },
        new SqlSettings(settings) { Known = functions ?? FunctionCatalog.Standard });

    /// <summary>The current streams, tables, types and queries.</summary>
    public Catalog Catalog => _applier.Catalog;

    /// <summary>The default settings, used when the caller passes none with a statement.</summary>
    public SqlSettings Settings => _applier.Settings;

    public IReadOnlyCollection<Source> Sources => [.. Catalog.Sources.Values];

    public IReadOnlyList<Plan> Queries => Catalog.Queries;

    public FunctionCatalog Functions => Settings.Functions;

    /// <exception cref="SqlException">The text has a syntax error.</exception>
    public IReadOnlyList<Statement> Parse(string text) => new ViewRouter(Catalog.Types, Catalog.Postgres).Parse(text);

    /// <summary>Serves a pull query. Later statements do not change the result.</summary>
    /// <exception cref="SqlException">The text is not a single pull query, or its source cannot be queried.</exception>
    public PullQueryResult RunPullQuery(string text, ITopicReader topics)
    {
        if (Parse(text) is not [Select select])
        {
            throw new SqlException("Only a single SELECT without EMIT CHANGES can be asked.");
        }

        return Ask(select, topics);
    }

    /// <summary>Serves a pull query in ksqlDB's dialect.</summary>
    /// <param name="settings">The settings for this query; null for <see cref="Settings"/>.</param>
    /// <param name="checkAccess">
    /// Called for each stream and table that the query reads, and throws to deny access; null to allow all.
    /// </param>
    /// <exception cref="SqlException">The statement is a push query, or its source cannot be queried.</exception>
    public PullQueryResult Ask(
        Select select,
        ITopicReader topics,
        SqlSettings? settings = null,
        Action<Source>? checkAccess = null,
        Catalog? catalog = null) =>
        RunPullQuery(select, topics, (settings ?? Settings).Functions, checkAccess, catalog ?? Catalog);

    /// <summary>Serves a pull query in another dialect. The result can be read once.</summary>
    /// <exception cref="SqlException">The query is invalid.</exception>
    public PullQueryResult Ask(
        Select select,
        ITopicReader topics,
        IDialect dialect,
        SqlSettings? settings = null,
        Action<Source>? checkAccess = null) =>
        RunPullQuery(select, topics, (settings ?? Settings).Functions.With(dialect), checkAccess, Catalog);

    private static PullQueryResult RunPullQuery(
        Select select, ITopicReader topics, FunctionCatalog functions, Action<Source>? checkAccess, Catalog catalog)
    {
        var query = select.Expression
            ?? throw new SqlException("Only a single SELECT without EMIT CHANGES can be asked.");
        var planner = new QueryPlanner(FindAndCheckSource, IsWrittenByQuery, functions, Run.Create(topics, functions));
        return planner.Plan(query);

        bool IsWrittenByQuery(Source source) =>
            source.Definition is not null || catalog.Queries.Any(plan => plan.Sink.Name == source.Name);

        Source FindAndCheckSource(SourceReference reference)
        {
            var source = functions.Dialect.FindSource(reference, catalog);
            checkAccess?.Invoke(source);
            return source;
        }
    }

    /// <exception cref="SqlException">There is no such stream or table.</exception>
    public Source Find(string name) => Catalog.Find(name);

    /// <summary>The query that keeps a materialized view current.</summary>
    /// <exception cref="SqlException">There is no such view, or its query is terminated.</exception>
    public Plan FindView(string name) => Catalog.Sources.GetValueOrDefault(name) switch
    {
        null => throw SqlError.Of(SqlError.UndefinedTable, $"The materialized view {name} does not exist."),
        { IsMaintained: false } other =>
            throw SqlError.Of(SqlError.WrongObjectType, $"{name} is a {other.Kind}, and no materialized view."),
        _ => Queries.FirstOrDefault(query => query.Sink.Name == name)
            ?? throw new SqlException(
                $"The query of {name} was terminated, so its rows no longer change. Drop it and create it again."),
    };

    /// <summary>Prepares and applies a statement in one step.</summary>
    /// <exception cref="SqlException">The statement cannot be carried out.</exception>
    public void Execute(Statement statement)
    {
        switch (statement)
        {
            case SetProperty set:
                _applier.Settings = Settings.With(set.Name, set.Value);
                break;
            case RefreshView refresh:
                // Only check that the view exists. Hosts that call Execute process each record as it is written, so the
                // view is already up to date.
                FindView(refresh.Name);
                break;
            case InsertValues insert:
                var record = RowInsertion.CreateRecord(insert, Find(insert.Name), Settings);
                _host.Write(record.Topic, record.Key, record.Value, record.TimestampMs ?? 0);
                break;
            default:
                if (Prepare(statement, Settings) is not { } change)
                {
                    break;
                }

                var previousCatalog = Catalog;
                Apply(change, _applier.QueryCount, statement.Text);
                if (change is RemoveSource { DeletesTopic: true } drop
                    && previousCatalog.Find(drop.Name) is { IsReadOnly: false } source)
                {
                    _host.DeleteTopic(source.Topic);
                }

                break;
        }
    }

    /// <inheritdoc cref="StatementPreparer.Prepare"/>
    /// <param name="isReplayed">Whether ksqlDB has accepted the statement, perhaps under other rules.</param>
    /// <param name="topicCreator">Creates the topics and schemas; null for the host.</param>
    public Change? Prepare(
        Statement statement, SqlSettings settings, bool isReplayed = false, IStreamHost? topicCreator = null) =>
        new StatementPreparer(Catalog, settings, topicCreator ?? _host, isReplayed).Prepare(statement);

    /// <inheritdoc cref="ChangeApplier.Apply"/>
    public Plan? Apply(Change change, long number, string text) => _applier.Apply(change, number, text);
}
