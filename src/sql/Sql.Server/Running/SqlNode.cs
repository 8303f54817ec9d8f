using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Http;
using Milena.Model;
using Milena.Platform;
using Milena.Schemas;
using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Server.Status;
using Milena.Sql.Server.Transactions;

namespace Milena.Sql.Server.Running;

/// <summary>Builds, starts and stops SQL's parts on this node. All protocols reach them through this class.</summary>
internal sealed partial class SqlNode : IAsyncDisposable
{
    /// <summary>The settings of a new command topic: no statement is ever deleted.</summary>
    private static readonly Dictionary<string, string> InfiniteRetention =
        new() { ["cleanup.policy"] = "delete", ["retention.ms"] = "-1", ["retention.bytes"] = "-1" };

    private readonly MilenaClient _client;
    private readonly SqlOptions _options;
    private readonly ILogger _logger;
    private readonly SharedTopic _commandTopic;
    private readonly SharedCatalog _catalog;
    private readonly ClusterHost _host;
    private readonly StatementApplier _applier;
    private readonly CommandLog _commands;
    private readonly TopicDeletions _deletions;
    private readonly StatementSubmitter _submitter;
    private readonly StatementResponder _responder;
    private readonly SelectRunner _selects;
    private readonly ProcessingLog? _processingLog;
    private readonly PullQueryReader _reader;
    private readonly TableWriter _tableWriter;
    private readonly Func<HttpCaller, ISchemaRegistry>? _getUserSchemaRegistry;
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _startupTask;
    private readonly Task _lagReportLoop;
    private readonly Task _statusLoops;
    private readonly Task _sweepLoop;
    private readonly Task _compactionLoop;

    /// <param name="schemasOf">
    /// Returns the schema registry with a user's rights; null if every user may use all schemas.
    /// </param>
    /// <param name="address">The address at which clients reach this node.</param>
    public SqlNode(
        MilenaClient client,
        ISchemaRegistry schemas,
        Func<HttpCaller, ISchemaRegistry>? schemasOf,
        SqlOptions options,
        string address,
        ILoggerFactory logs)
    {
        _getUserSchemaRegistry = schemasOf;
        _client = client;
        _options = options;
        _logger = logs.CreateLogger("Milena.Sql");

        // The applier needs the catalog, which needs the topic. No record is read before the topic is opened.
        var following = new FollowOptions<string>(options.CommandTopic, record => _applier!.ApplyOrHold(record))
        {
            Failed = (error, pause) => _applier!.OnFailed(error, pause),
            Truncated = () => _applier!.OnTruncated(),
            IsOrdered = true,
            Scheduler = ServiceThreads.Scheduler,
        };
        _commandTopic = new SharedTopic(client, following, partitions: 1, options.InternalReplicas, InfiniteRetention);
        _processingLog = options.ReadProcessingLog() is { } logging
            ? new ProcessingLog(client, logging, _logger)
            : null;
        _catalog = new SharedCatalog(() => Engine!.Catalog, options.QueriesFile is null ? _commandTopic : null);
        _host = new ClusterHost(client, schemas, options, address, _processingLog, _catalog, logs);
        Engine = new Engine(_host, options.Settings, UserFunctions.Load(options, _logger), PostgresViews.Instance);
        _applier = new StatementApplier(Engine, _host, _catalog, options, _logger);
        Readers = new ReaderQueries(client, _host.Writers, _processingLog, _catalog.Changes.Notify, logs)
        {
            SharedState = options.SharedState,
        };
        _reader = new PullQueryReader(client)
        {
            Memory = options.Memory,
            MaxCacheBytes = options.MaxColumnCacheBytes,
            SharedState = options.SharedState,
            PollsCompaction = !options.ReportsTopicSettings,
            Cuts = new Streams.CutFinder(client.Admin, topic => _catalog.FindCutGroup(topic, options)),
        };
        var misplacedKeys = new MisplacedKeyFinder(client, _reader, options.ResponseTimeout, _logger, _stopping.Token);
        _tableWriter = new TableWriter(client, misplacedKeys);
        // Evict cached columns whenever a topic's settings change. Checking at query time is not enough, because
        // compaction may be turned on and off again between two queries.
        options.ObserveTopicSettings(_reader.Cache.Forget);
        Schemas = schemas;
        Peers = new PeerNodes(client, address, options);
        Address = address;
        Lags = new LagReports(
            address,
            Peers,
            () => Engine.Queries,
            () => _host.Queries.SelectMany(query => query.Value.Restoring.Select(progress => (query.Key, progress))),
            _logger);
        _lagReportLoop = Lags.Start(_stopping.Token);
        Notices = new FailureNotices(_catalog, _host.Queries, Peers, Lags, _logger);
        var trackers = new QueryTrackers(client, options, _catalog, _logger, _stopping.Token);
        var health = new QueryHealth(_host.Queries, trackers, Notices, options);
        var expiredRows = new ExpiredRows(client.Admin, _stopping.Token);
        var results = new ResultStatus(_catalog, _host.Queries, health, expiredRows, options.ResponseTimeout, _logger);
        _statusLoops = Task.WhenAll(trackers.Start(), Notices.Start(_stopping.Token));
        var queries = new QueryView(
            address, _host, Readers, () => Engine.Catalog, Peers, client.Admin, options.FindCoordinatorProblem);
        _selects = new SelectRunner(Engine, _reader, Readers, results);
        _responder = new StatementResponder(
            Engine, queries, new ClusterTopics(client), health, _selects, GetSchemaRegistry, options);
        _commands = new CommandLog(_commandTopic, _applier, options, _stopping.Token);
        _deletions = new TopicDeletions(Engine, _host, _commands, _logger, _stopping.Token);
        var preparer = new ChangePreparer(client, Engine, _host, _catalog, _applier, GetSchemaRegistry, options);
        _submitter = new StatementSubmitter(
            client, Engine, _host, _catalog, preparer, _commands, _deletions, results, options);
        _sweepLoop = SupervisedLoop.Restarts((error, _) => NotSwept(_logger, error.Message))
            .Start(SweepIdleTablesAsync, _stopping.Token);
        _compactionLoop = SupervisedLoop.Restarts((error, _) => NotPolled(_logger, error.Message))
            .Start(PollCompactionAsync, _stopping.Token);
        Printer = new TopicPrinter(client, schemas);
        Staging = new StagingAreas(this, _catalog.Changes, _logger, _stopping.Token);
        Transactions = new TransactionHost(client, _reader, misplacedKeys, options, _logger);
        if (options.QueriesFile is { } file)
        {
            _startupTask = SupervisedLoop.Ends(OnStatementsFileFailed).On(ServiceThreads.Scheduler)
                .Start(() => RunFileAsync(file), _stopping.Token);
        }
        else
        {
            _startupTask = following.Retrying.On(ServiceThreads.Scheduler)
                .Start(ReplayCommandTopicAsync, _stopping.Token);
        }
    }

    public Engine Engine { get; }

    public MilenaClient Client => _client;

    /// <summary>The schema registry with the rights of the node.</summary>
    public ISchemaRegistry Schemas { get; }

    /// <summary>The push queries that run on this node.</summary>
    public ReaderQueries Readers { get; }

    public TopicPrinter Printer { get; }

    public TransactionHost Transactions { get; }

    public StagingAreas Staging { get; }

    /// <summary>The address at which other nodes reach this node.</summary>
    public string Address { get; }

    public PeerNodes Peers { get; }

    /// <summary>The nodes' progress in restoring the state of queries.</summary>
    public LagReports Lags { get; }

    public FailureNotices Notices { get; }

    /// <inheritdoc cref="SharedCatalog.HeldStatement"/>
    public HeldStatement? HeldStatement => _catalog.HeldStatement;

    /// <summary>The errors of this node's failed queries that are waiting to restart, by query id.</summary>
    public IReadOnlyDictionary<string, QueryError> Failures => QueryView.FailuresOf(_host);

    /// <summary>
    /// The counts of records that the persistent queries have read and dropped on this node, by query ID.
    /// </summary>
    public IReadOnlyDictionary<string, DropReport> Dropped =>
        _host.Queries.ToDictionary(query => query.Key, query => query.Value.Drops.Counter.Report());

    /// <inheritdoc cref="TopicStatistics"/>
    public IReadOnlyDictionary<string, IReadOnlyList<HostStatistic>> Statistics =>
        TopicStatistics.Of(_host.Queries.Values, Address);

    public IEnumerable<ServiceWarning> QueryWarnings => _host.Queries.Values
        .SelectMany(query => query.Warnings)
        .OrderBy(warning => warning.About, StringComparer.Ordinal);

    public long LostLogEntries => _processingLog?.LostEntries ?? 0;

    public SqlOptions Options => _options;

    /// <inheritdoc cref="StatementApplier.Outcomes"/>
    public IReadOnlyDictionary<string, Outcome> Outcomes => _applier.Outcomes;

    /// <summary>Completes when all statements that existed at startup are applied.</summary>
    public Task WhenReadyAsync(CancellationToken cancellation) => _ready.Task.WaitAsync(cancellation);

    /// <summary>
    /// Completes when this node has applied a statement, or one of its queries has started, failed or ended.
    /// </summary>
    /// <remarks>
    /// Processing progress is not signaled. To follow it, read the committed offsets of the query's consumer group.
    /// </remarks>
    public Task NextChange() => _catalog.Changes.Next();

    /// <summary>Completes when this node has applied all statements that any node has written.</summary>
    public Task CatchUpAsync(CancellationToken cancellation) => _catalog.CatchUpAsync(cancellation);

    /// <inheritdoc cref="CommandLog.HasAppliedAsync"/>
    public Task<bool> HasAppliedAsync(long number, CancellationToken cancellation) =>
        _commands.HasAppliedAsync(number, cancellation);

    /// <inheritdoc cref="StatementSubmitter.SubmitAsync"/>
    public Task<Outcome> SubmitAsync(
        Statement statement,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation) => _submitter.SubmitAsync(statement, settings, rights, cancellation);

    /// <inheritdoc cref="StatementSubmitter.EditAsync"/>
    public Task EditAsync(
        Func<Catalog, IStreamHost, IReadOnlyList<CatalogEdit>> prepare,
        UserPermissions rights,
        CancellationToken cancellation) => _submitter.EditAsync(prepare, rights, cancellation);

    /// <inheritdoc cref="StatementResponder.RespondAsync"/>
    public Task<Entity?> RespondAsync(
        Statement statement, Session session, UserPermissions rights, CancellationToken cancellation) =>
        _responder.RespondAsync(statement, session, rights, cancellation);

    /// <inheritdoc cref="QuerySummaries"/>
    public Task<IReadOnlyList<QuerySummary>> SummarizeQueriesAsync(
        UserPermissions rights, CancellationToken cancellation) =>
        _responder.SummarizeQueriesAsync(rights, cancellation);

    /// <inheritdoc cref="SelectRunner.ExplainLookupsAsync"/>
    public Task<IReadOnlyList<string>> ExplainLookupsAsync(
        Select select,
        IDialect dialect,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation) =>
        _selects.ExplainLookupsAsync(select, dialect, settings, rights, cancellation);

    /// <inheritdoc cref="SelectRunner.QueryAsync"/>
    public Task<RowStream> QueryAsync(
        Select select,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation) => _selects.QueryAsync(select, settings, rights, cancellation);

    /// <inheritdoc cref="SelectRunner.RunPullQuery"/>
    public PullQueries.PullQueryResult RunPullQuery(
        Select select,
        IDialect dialect,
        IReadOnlyDictionary<string, string> settings,
        ReadAccess access,
        PullQueries.ITopicReader? reader = null) => _selects.RunPullQuery(select, dialect, settings, access, reader);

    /// <summary>Sends a row. Rows of one partition are written in the order of the calls.</summary>
    /// <returns>Completes when the row is written.</returns>
    /// <exception cref="RejectedException">The row is too large.</exception>
    public Task InsertAsync(InsertedRecord row, CancellationToken cancellation)
    {
        RecordSize.Check("row", (long)(row.Key?.Length ?? 0) + (row.Value?.Length ?? 0));
        if (row.IsUpsert)
        {
            return _tableWriter.WriteAsync(row, cancellation);
        }

        var time = row.TimestampMs is { } ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : (DateTimeOffset?)null;
        return _client.SendAsync(row.Topic, row.Key, row.Value, timestamp: time, cancellation: cancellation).AsTask();
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_startupTask, _lagReportLoop, _statusLoops, _sweepLoop, _compactionLoop, Staging.SweepLoop);
        _ready.TrySetCanceled();
        await _deletions.WhenEndedAsync();
        await _commandTopic.DisposeAsync();
        await Transactions.DisposeAsync();
        await _reader.DisposeAsync();
        await _host.DisposeAsync();
        _responder.Dispose();
        Peers.Dispose();
    }

    private ISchemaRegistry GetSchemaRegistry(UserPermissions rights) =>
        rights.Caller is { } caller && _getUserSchemaRegistry is not null
            ? _getUserSchemaRegistry(caller)
            : _host.Schemas;

    private async Task ReplayCommandTopicAsync()
    {
        await _commandTopic.OpenAsync(_stopping.Token);
        if (_processingLog is not null)
        {
            await _processingLog.CreateTopicAsync(_stopping.Token);
        }

        _applier.OnCaughtUp();
        await CreateLogStreamAsync();
        _ready.SetResult();
    }

    private async Task CreateLogStreamAsync()
    {
        if (_processingLog?.Statement is not { } statement)
        {
            return;
        }

        try
        {
            await SubmitAsync(
                Engine.Parse(statement)[0],
                new Dictionary<string, string>(),
                new UserPermissions(null),
                _stopping.Token);
        }
        catch (Exception e) when (e is SqlException or ClientException && !FailureClassifier.IsTransient(e))
        {
            _processingLog.LogSetupFailure(e);
        }
    }

    private async Task RunFileAsync(string file)
    {
        if (_processingLog is not null)
        {
            await _processingLog.CreateTopicAsync(_stopping.Token);
        }

        _host.OnCaughtUp([]);
        await new StatementsFile(file, Engine, _host, _client, _options, _logger).RunAsync(_stopping.Token);
        _ready.SetResult();
    }

    /// <summary>Logs why the statements file failed, and fails requests with the same error.</summary>
    private void OnStatementsFileFailed(Exception error)
    {
        FileFails(_logger, error.Message);
        _ready.TrySetException(error is SqlException ? error : new SqlException(error.Message, error));
    }

    private async Task SweepIdleTablesAsync()
    {
        while (true)
        {
            await _reader.SweepAsync(_stopping.Token);
        }
    }

    private async Task PollCompactionAsync()
    {
        while (_reader.PollsCompaction)
        {
            await _reader.Compaction.PollAsync(_stopping.Token);
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Text}")]
    private static partial void FileFails(ILogger log, string text);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The idle copy of a table could not be released: {Reason}")]
    private static partial void NotSwept(ILogger log, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The topics of the column cache could not be checked: {Reason}")]
    private static partial void NotPolled(ILogger log, string reason);
}
