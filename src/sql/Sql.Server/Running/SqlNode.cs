using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Http;
using Milena.Model;
using Milena.Platform;
using Milena.Schemas;
using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Functions.Extensions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Mirroring;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Server.Status;
using Milena.Sql.Server.Transactions;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Follows the command topic, and applies its statements on this node. The effect of a statement depends only on the
/// topic, so that all nodes agree.
/// </summary>
internal sealed partial class SqlNode : IAsyncDisposable
{
    /// <summary>How many recent outcomes are kept by statement number, for the requests that wait for them.</summary>
    private const int MaxRecentOutcomes = 1000;

    /// <summary>The settings of a new command topic: no statement is ever deleted.</summary>
    private static readonly Dictionary<string, string> InfiniteRetention =
        new() { ["cleanup.policy"] = "delete", ["retention.ms"] = "-1", ["retention.bytes"] = "-1" };

    private readonly MilenaClient _client;
    private readonly SqlOptions _options;
    private readonly ILogger _logger;
    private readonly SharedTopic _commandTopic;
    private readonly ClusterHost _host;
    private readonly ProcessingLog? _processingLog;
    private readonly PullQueryReader _reader;
    private readonly TableWriter _tableWriter;
    private readonly ConnectWorker _connect;
    private readonly QueryView _queries;
    private readonly ClusterTopics _topics;
    private readonly Func<HttpCaller, ISchemaRegistry>? _getUserSchemaRegistry;
    private readonly CancellationTokenSource _stopping = new();
    private readonly SharedCatalog _catalog;
    private readonly QueryHealth _health;
    private readonly ResultStatus _results;
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _submitLock = new(1, 1);
    private readonly ConcurrentDictionary<string, Outcome> _outcomes = [];
    private readonly ConcurrentDictionary<long, Outcome> _recentOutcomes = [];
    private readonly ConcurrentDictionary<Task, bool> _topicDeletions = [];

    /// <summary>The origins of the statements that mirrors have written.</summary>
    private readonly HashSet<string> _mirroredOrigins = [];

    /// <summary>Keeps statements from being applied while the host starts the queries that exist at startup.</summary>
    private readonly Lock _applyLock = new();
    private readonly Task _startupTask;
    private readonly Task _lagReportLoop;
    private readonly Task _statusLoops;
    private readonly Task _sweepLoop;
    private readonly Task _compactionLoop;
    private long _nextOffset;
    private volatile bool _hasLostStatements;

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
        var following = new FollowOptions<string>(options.CommandTopic, ApplyOrHold)
        {
            Failed = (error, pause) =>
                Waiting(_logger, Volatile.Read(ref _nextOffset), options.CommandTopic, pause, error.Message),
            Truncated = OnTruncated,
            IsOrdered = true,
            Scheduler = ServiceThreads.Scheduler,
        };
        _commandTopic = new SharedTopic(client, following, partitions: 1, options.InternalReplicas, InfiniteRetention);
        _processingLog = options.ReadProcessingLog() is { } logging
            ? new ProcessingLog(client, logging, _logger)
            : null;
        _catalog = new SharedCatalog(() => Engine!.Catalog, options.QueriesFile is null ? _commandTopic : null);
        _host = new ClusterHost(client, schemas, options, address, _processingLog, _catalog, logs);
        Engine = new Engine(_host, options.Settings, LoadFunctions(options, _logger), PostgresViews.Instance);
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
        var rivals = new RivalFinder(client, _reader, options.ResponseTimeout, _logger, _stopping.Token);
        _tableWriter = new TableWriter(client, rivals);
        // Evict cached columns whenever a topic's settings change. Checking at query time is not enough, because
        // compaction may be turned on and off again between two queries.
        options.ObserveTopicSettings(_reader.Cache.Forget);
        Schemas = schemas;
        _connect = new ConnectWorker(options.ConnectUrl, options.ConnectTimeout, options.ConnectHandler);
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
        _health = new QueryHealth(_host.Queries, trackers, Notices, options);
        var expiredRows = new ExpiredRows(client.Admin, _stopping.Token);
        _results = new ResultStatus(_catalog, _host.Queries, _health, expiredRows, options.ResponseTimeout, _logger);
        _statusLoops = Task.WhenAll(trackers.Start(), Notices.Start(_stopping.Token));
        _queries = new QueryView(
            address, _host, Readers, () => Engine.Catalog, Peers, client.Admin, options.FindCoordinatorProblem);
        _topics = new ClusterTopics(client);
        _sweepLoop = SupervisedLoop.Restarts((error, _) => NotSwept(_logger, error.Message))
            .Start(SweepIdleTablesAsync, _stopping.Token);
        _compactionLoop = SupervisedLoop.Restarts((error, _) => NotPolled(_logger, error.Message))
            .Start(PollCompactionAsync, _stopping.Token);
        Printer = new TopicPrinter(client, schemas);
        Staging = new StagingAreas(this, _catalog.Changes, _logger, _stopping.Token);
        Transactions = new TransactionHost(client, _reader, rivals, options, _logger);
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

    public long LostLogEntries => _processingLog?.LostEntries ?? 0;

    public SqlOptions Options => _options;

    /// <summary>The outcome of the last statement for each command id.</summary>
    public IReadOnlyDictionary<string, Outcome> Outcomes => _outcomes;

    /// <summary>Completes when all statements that existed at startup are applied.</summary>
    public Task WhenReadyAsync(CancellationToken cancellation) => _ready.Task.WaitAsync(cancellation);

    /// <summary>
    /// Completes when this node has applied a statement, or one of its queries has started, failed or ended.
    /// </summary>
    /// <remarks>
    /// Processing progress is not signaled. To follow it, read the committed offsets of the query's consumer group.
    /// </remarks>
    public Task NextChange() => _catalog.Changes.Next();

    /// <summary>
    /// Serves a statement that does not go through the command topic. The response contains only what the user may see.
    /// </summary>
    /// <returns>Null for statements that have no response.</returns>
    /// <exception cref="RejectedException">The user is not authorized to run the statement.</exception>
    /// <inheritdoc cref="StatementResponses.RespondAsync"/>
    public async Task<Entity?> RespondAsync(
        Statement statement, Session session, UserPermissions rights, CancellationToken cancellation)
    {
        var catalog = Engine.Catalog;
        var userView = CreateUserView(rights, catalog);
        rights.Check(statement, catalog, Engine.Settings);
        using var userWorker = OpenUserWorker(statement, rights);
        var response =
            await new StatementResponses(userView, userView, userWorker ?? _connect, GetSchemaRegistry(rights))
                .RespondAsync(statement, rights.FilterVisible(catalog), Engine.Settings, session, cancellation);
        if (statement is not Explain { Explained: Select { Expression: not null } select }
            || response is not QueryDescriptionEntity explained)
        {
            return response;
        }

        var lookups =
            await ExplainLookupsAsync(select, Engine.Functions.Dialect, session.Settings, rights, cancellation);
        var plan = explained.QueryDescription.ExecutionPlan + string.Concat(lookups.Select(line => $"{line}\n"));
        return explained with { QueryDescription = explained.QueryDescription with { ExecutionPlan = plan } };
    }

    /// <inheritdoc cref="QuerySummaries"/>
    public Task<IReadOnlyList<QuerySummary>> SummarizeQueriesAsync(
        UserPermissions rights, CancellationToken cancellation)
    {
        var catalog = Engine.Catalog;
        return new QuerySummaries(catalog, CreateUserView(rights, catalog), _health, rights).ListAsync(cancellation);
    }

    /// <summary>The lines of EXPLAIN for the sources that a pull query would read through a key index.</summary>
    /// <returns>
    /// Empty if the query is not a valid pull query or refers to a source that the user may not see. No error is
    /// thrown, because the main EXPLAIN logic reports errors.
    /// </returns>
    public async Task<IReadOnlyList<string>> ExplainLookupsAsync(
        Select select,
        IDialect dialect,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation)
    {
        var maySeeAllSources = true;
        IReadOnlyList<PullQueries.SourceRows> sources;
        try
        {
            sources = Engine.Ask(select, _reader, dialect, Engine.Settings.With(settings), NoteVisibility).Sources;
        }
        catch (SqlException)
        {
            return [];
        }

        if (!maySeeAllSources)
        {
            return [];
        }

        var lines = await Task.WhenAll(sources.Select(source => source.ExplainLookupAsync(cancellation)));
        return [.. lines.OfType<string>()];

        void NoteVisibility(Source source) => maySeeAllSources &= rights.MaySee(source.Topic);
    }

    /// <summary>Serves a SELECT as a pull query or as a push query.</summary>
    /// <exception cref="RejectedException">The user may not read a topic that the query reads.</exception>
    /// <exception cref="SqlException">The query is invalid.</exception>
    public async Task<RowStream> QueryAsync(
        Select select,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation)
    {
        QueryOptions.CheckDenyList(settings, Engine.Settings);
        if (select.Query.Emits is not null)
        {
            var changes = await Readers.StartAsync(
                select, Engine.Catalog, Engine.Settings.With(settings), rights, cancellation);
            return await _results.FollowAsync(changes, cancellation);
        }

        var access = new ReadAccess(rights);
        var response = Engine.Ask(
            select, _reader, Engine.Settings.With(settings), access.Require, rights.ForLookups(Engine.Catalog));
        return new RowStream(
            $"query_{DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}",
            [.. response.Columns.Select(column => new ResultColumn(column.Name, column.Type, column.IsKey))],
            IsPushQuery: false,
            Limit: null,
            _results.Guard(response.Rows, access).Select(row => new ResultRow(row)),
            response.Dropped,
            access);
    }

    /// <summary>Serves a pull query in another dialect.</summary>
    /// <inheritdoc cref="QueryAsync"/>
    public PullQueries.PullQueryResult RunPullQuery(
        Select select,
        IDialect dialect,
        IReadOnlyDictionary<string, string> settings,
        ReadAccess access,
        PullQueries.ITopicReader? reader = null)
    {
        QueryOptions.CheckDenyList(settings, Engine.Settings);
        var response = Engine.Ask(select, reader ?? _reader, dialect, Engine.Settings.With(settings), access.Require);
        return response with { Rows = access.Guard(_results.Guard(response.Rows, access)) };
    }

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

    /// <summary>
    /// Checks PARTITIONS against an existing topic. Only new statements are checked, because statements in a command
    /// topic taken over from ksqlDB may have outdated counts.
    /// </summary>
    /// <exception cref="SqlException">The topic already exists with a different number of partitions.</exception>
    private void CheckPartitions(Statement statement, Change? change)
    {
        var (topic, properties) = (statement, change) switch
        {
            (CreateSource create, AddSource add) => (add.Source.Topic, create.Properties),
            (CreateAs create, AddQuery add) => (add.Sink.Topic, create.Properties),
            (CreateView create, AddQuery add) => (add.Sink.Topic, new ViewProperties(create).Common.Given),
            _ => ("", new Dictionary<string, object?>()),
        };
        if (new SourceProperties(properties).Partitions is not { } wanted)
        {
            return;
        }

        if (_host.PartitionsOf(topic) is { } found && found != wanted)
        {
            throw new SqlException(
                $"The topic '{topic}' exists with {found} partitions, and PARTITIONS says {wanted}. Remove PARTITIONS, or name another topic.");
        }
    }

    /// <summary>
    /// Validates a statement, writes it to the command topic, and waits until this node has applied it.
    /// </summary>
    /// <param name="settings">The settings that the client sent with the statement.</param>
    /// <exception cref="RejectedException">The user is not authorized to run the statement.</exception>
    /// <exception cref="SqlException">The statement is invalid. It is not written.</exception>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<Outcome> SubmitAsync(
        Statement statement,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation)
    {
        if (statement is RefreshView refresh)
        {
            rights.Check(refresh, Engine.Catalog, Engine.Settings);
            await new ViewRefresh(_client, Engine, _host).WaitAsync(refresh.Name, cancellation);
            return new Outcome(
                $"table/`{refresh.Name}`/refresh", -1, Outcome.Success, $"{refresh.Name} is up to date.")
            {
                Warning = await _results.CheckRefreshedAsync(refresh.Name, rights, cancellation),
            };
        }

        if (_options.QueriesFile is { } file)
        {
            throw new SqlException(
                $"This server runs the statements of {file}, and takes no others that change streams, tables or queries.");
        }

        ThrowIfStatementsAreLost();
        var id = CommandId.Of(statement) ?? throw CreateUnsupportedError(statement);
        // Check the size before a topic is created for the statement.
        RecordSize.Check("statement", Encoding.UTF8.GetByteCount(statement.Text));
        var queriesStopped = Task.CompletedTask;
        await _submitLock.WaitAsync(cancellation);
        try
        {
            var before = Engine.Catalog;
            // Preparing blocks on the cluster, so it must not run on a thread that serves requests.
            var change =
                await ServiceThreads.Run(() => PrepareChange(statement, before, settings, rights), cancellation);
            if (change is null)
            {
                return new Outcome(id, -1, Outcome.Success, Messages.DescribeNoChange(statement, before));
            }

            if (statement is ResumeQuery resume)
            {
                await CopiedQueries.CheckResumeAsync(_client.Admin, resume, before, cancellation);
            }

            if (statement is ResumeQuery { Id: { } queryId, Choice: { } choice })
            {
                await RecoverQueryAsync(queryId, choice, cancellation);
            }

            change = await AddClusterStateAsync(change, before, cancellation);
            change = new QueryOwners(_options.GetUserPermissions).AssignOwner(change, rights.Caller, before);
            var text = change is AddQuery { View: not null } view ? Command.PlaceholderFor(view.Sink) : statement.Text;
            var command = JsonSerializer.SerializeToUtf8Bytes(
                Command.Of(text, settings, _options.Settings), CommandJson.Default.Command);
            var plan = SavedPlan.Write(change);
            RecordSize.Check("statement with its plan", Encoding.UTF8.GetByteCount(id) + command.Length + plan.Length);
            ThrowIfStatementsAreLost();
            var earlierStopTasks = _host.StopTasks;
            var number =
                (await _commandTopic.SendAsync(id, command, [new(SavedPlan.Header, plan)], _stopping.Token)).Offset;
            // Check again. If the topic was truncated, this offset may have been reused, and the outcome stored for it
            // would belong to a lost statement.
            ThrowIfStatementsAreLost();
            // The statement is written, so the topic must be deleted even if the client stops waiting.
            var deleting = StartTopicDeletion(change, before, number);
            if (!await HasAppliedAsync(number, cancellation))
            {
                return new Outcome(id, number, Outcome.Queued, "Statement written to command topic")
                {
                    Warning = HeldStatement is { } held ? $"On this node, {held}." : null,
                };
            }

            queriesStopped = Task.WhenAll(_host.StopTasks.Except(earlierStopTasks));
            await deleting.WaitAsync(cancellation);
            var outcome = GetOutcome(number);
            var warning = await FindWarningsAsync(change, before, outcome, cancellation);
            return outcome with { Warning = warning is null ? null : rights.Conceal(warning, before) };
        }
        catch (SqlException e) when (statement is DropSource)
        {
            // The error lists the source's dependents. Hide those that this user may not see.
            throw new SqlException(rights.Conceal(e.Message, Engine.Catalog), e) { State = e.State };
        }
        finally
        {
            _submitLock.Release();
            // Wait for the queries that this statement stopped, so that they do not process records the client writes
            // next. A timeout is ignored, because the statement has already been applied.
            await queriesStopped.WaitAsync(_options.ResponseTimeout, cancellation)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_startupTask, _lagReportLoop, _statusLoops, _sweepLoop, _compactionLoop, Staging.SweepLoop);
        _ready.TrySetCanceled();
        await Task.WhenAll(_topicDeletions.Keys).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _commandTopic.DisposeAsync();
        await Transactions.DisposeAsync();
        await _reader.DisposeAsync();
        await _host.DisposeAsync();
        _connect.Dispose();
        Peers.Dispose();
    }

    /// <summary>Waits until this node has applied a statement, which another node may have accepted.</summary>
    /// <param name="number">The statement's offset in the command topic.</param>
    /// <returns>False if the response timeout passes first.</returns>
    public async Task<bool> HasAppliedAsync(long number, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stopping.Token);
        limit.CancelAfter(_options.ResponseTimeout);
        try
        {
            await WhenAppliedAsync(number, limit.Token);
            return true;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return false;
        }
    }

    private static SqlException CreateUnsupportedError(Statement statement)
    {
        if (statement is AssertValues or AssertSource)
        {
            return new SqlException(
                "ASSERT VALUES, NULL VALUES, STREAM and TABLE belong to tests, which 'milena sql test' runs, and not to a server.");
        }

        return new SqlException($"{statement.GetType().Name} is not supported yet.");
    }

    private UserView CreateUserView(UserPermissions rights, Catalog catalog) =>
        new(_queries, _topics, rights, catalog) { ErrorsNeedRead = _options.GetUserPermissions is not null };

    /// <returns>One warning on each line; null for none.</returns>
    private async Task<string?> FindWarningsAsync(
        Change change, Catalog before, Outcome outcome, CancellationToken cancellation)
    {
        var warning = Messages.AddReleaseWarning(Messages.FindWarning(change, before), change, _options);
        warning = await TableRetention.AddWarningsAsync(warning, _client.Admin, change, cancellation);
        if (change is not AddQuery query || outcome.Status != Outcome.Success)
        {
            return warning;
        }

        var expiry = await new ExpiryWarning(_client, Engine, _reader, _logger)
            .FindAsync(query, _options.ResponseTimeout, cancellation);
        return expiry is null ? warning : $"{warning}\n{expiry}".TrimStart();
    }

    /// <returns>Null if the statement has nothing to change.</returns>
    private Change? PrepareChange(
        Statement statement, Catalog catalog, IReadOnlyDictionary<string, string> settings, UserPermissions rights)
    {
        statement = new DefaultTopics(catalog, Engine.Settings.With(settings), _host).Assign(statement);

        // Authorize under the submit lock, because a concurrent statement may have changed what the names refer to.
        rights.Check(statement, catalog, Engine.Settings.With(settings));
        QueryOptions.CheckDenyList(settings, Engine.Settings);
        QueryOptions.Check(statement, Engine.Settings.With(settings), catalog);
        CopiedQueries.CheckReplacement(statement, catalog);

        var userHost = new UserHost(_host, GetSchemaRegistry(rights), rights);
        var change = Engine.Prepare(statement, Engine.Settings.With(settings), maker: userHost);
        CheckPartitions(statement, change);
        if (change is PauseOrResume { IsPaused: false } resume)
        {
            return CopiedQueries.WithNewGroups(resume, Engine.Catalog);
        }

        return change;
    }

    private async Task RecoverQueryAsync(string id, RecoveryChoice choice, CancellationToken cancellation)
    {
        var query = Engine.Queries.FirstOrDefault(plan => plan.Id == id)
            ?? throw new SqlException($"The query {id} was terminated meanwhile.");
        var check = await StateCheck.ReadAsync(_client, query, _options.GroupOf(query), cancellation);
        var step = await new RecoveryPlanner(_client, _catalog, check).CreateStepAsync(choice, cancellation);
        await _catalog.WriteStepAsync(query, step, cancellation);
    }

    /// <summary>Adds what all nodes must agree on: a query's id and start offsets, or a dropped topic's id.</summary>
    private async ValueTask<Change> AddClusterStateAsync(Change change, Catalog catalog, CancellationToken cancellation)
    {
        if (change is AddQuery query)
        {
            var views = new ViewTopics(_client);
            await views.CheckUnusedAsync(query, cancellation);
            query = await _host.AssignIdAndStartOffsetsAsync(query, Volatile.Read(ref _nextOffset), cancellation);
            query = await views.AssignStartOffsetsAsync(query, cancellation);
            return await new StartOffsets(_client).MarkLogsAsync(query, cancellation);
        }

        if (change is RemoveSource { DeletesTopic: true } drop
            && catalog.Sources.TryGetValue(drop.Name, out var source))
        {
            // Save the topic's id: by the time of the deletion, the name may belong to another topic.
            var topicId = await ServiceThreads.Run(() => _host.FindTopicId(source.Topic), cancellation);
            if (topicId is not null)
            {
                return drop with { Topic = (source.Topic, topicId.Value) };
            }
        }

        return change;
    }

    /// <returns>Null unless the worker must know the user, to store an owner or to redact a status.</returns>
    private ConnectWorker? OpenUserWorker(Statement statement, UserPermissions rights)
    {
        if (statement is not (CreateConnector or DescribeConnector)
            || rights.Caller is not { } user
            || _options.CreateUserConnectHandler is not { } createHandler)
        {
            return null;
        }

        return new ConnectWorker(_options.ConnectUrl, _options.ConnectTimeout, createHandler(user.Requester));
    }

    private ISchemaRegistry GetSchemaRegistry(UserPermissions rights) =>
        rights.Caller is { } caller && _getUserSchemaRegistry is not null
            ? _getUserSchemaRegistry(caller)
            : _host.Schemas;

    private Task WhenAppliedAsync(long number, CancellationToken cancellation) =>
        number < 0 ? Task.CompletedTask : _commandTopic.WaitAsync(partition: 0, number, cancellation);

    /// <summary>
    /// Looks the outcome up by number, not by command id: another node may have written a statement with the same id
    /// right after it.
    /// </summary>
    private Outcome GetOutcome(long number) => _recentOutcomes[number];

    /// <summary>Deletes the topic of a stream or table once it is dropped, however long that takes.</summary>
    private async Task DeleteTopicAfterDropAsync(long number, string topic, Guid id)
    {
        await WhenAppliedAsync(number, _stopping.Token);
        // Another statement may have created a stream on the topic since the DROP was checked.
        if (GetOutcome(number).Status == Outcome.Success && !Engine.Sources.Any(source => source.Topic == topic))
        {
            await ServiceThreads.Run(() => _host.DeleteTopic(topic, id), _stopping.Token);
        }
    }

    /// <returns>A completed task if the change deletes no topic.</returns>
    private Task StartTopicDeletion(Change change, Catalog catalog, long number)
    {
        if (change is not RemoveSource { DeletesTopic: true } drop
            || !catalog.Sources.TryGetValue(drop.Name, out var source))
        {
            return Task.CompletedTask;
        }

        var deletion = DeleteTopicAfterDropAsync(number, source.Topic, drop.Topic?.Id ?? Guid.Empty);
        TrackDeletion(deletion);
        return deletion;
    }

    private async Task ReplayCommandTopicAsync()
    {
        await _commandTopic.OpenAsync(_stopping.Token);
        if (_processingLog is not null)
        {
            await _processingLog.CreateTopicAsync(_stopping.Token);
        }

        lock (_applyLock)
        {
            _host.OnCaughtUp(Engine.Sources.Select(source => source.Topic));
        }

        await CreateLogStreamAsync();
        _ready.SetResult();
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

    private void ApplyOrHold(ConsumedRecord<string, byte[]> record)
    {
        try
        {
            OnCommandRecord(record);
            _catalog.HeldStatement = null;
        }
        catch (Exception e)
        {
            _catalog.HeldStatement = new HeldStatement(record.Offset, e);
            throw;
        }
    }

    /// <summary>
    /// Applies the next statement from the command topic. If an error is specific to this node, the statement is
    /// retried and later statements wait. It cannot be skipped, because the other nodes have applied it.
    /// </summary>
    private void OnCommandRecord(ConsumedRecord<string, byte[]> record)
    {
        ThrowIfStatementsAreLost();
        lock (_applyLock)
        {
            // Skip duplicates. A mirror may write a statement twice while its work moves to another node.
            var origin = CommandRecord.OriginOf(record);
            var isDuplicate = origin is not null && _mirroredOrigins.Contains(origin);
            if (!isDuplicate)
            {
                var outcome = ApplyRecord(record);
                _recentOutcomes[record.Offset] = outcome;
                _outcomes[outcome.CommandId] = outcome;
                if (origin is not null)
                {
                    _mirroredOrigins.Add(origin);
                }
            }

            _recentOutcomes.TryRemove(record.Offset - MaxRecentOutcomes, out _);
            Volatile.Write(ref _nextOffset, record.Offset + 1);
        }

        _catalog.Changes.Notify();
    }

    private void OnTruncated()
    {
        if (!_hasLostStatements)
        {
            _hasLostStatements = true;
            LostStatements(_logger, _options.CommandTopic);
        }
    }

    /// <summary>
    /// Blocks changes after the command topic was truncated. A new statement could depend on a stream that exists only
    /// in this node's memory, unknown to other nodes and lost at the next restart.
    /// </summary>
    private void ThrowIfStatementsAreLost()
    {
        if (_hasLostStatements)
        {
            throw new SqlException(
                $"The topic {_options.CommandTopic} has lost statements that this node has applied. Restart the node, and repeat what is missing.");
        }
    }

    private async Task RunFileAsync(string file)
    {
        if (_processingLog is not null)
        {
            await _processingLog.CreateTopicAsync(_stopping.Token);
        }

        _host.OnCaughtUp([]);
        await new StatementsFile(file, Engine, _host, new ViewTopics(_client), _logger).RunAsync(_stopping.Token);
        _ready.SetResult();
    }

    /// <summary>Logs why the statements file failed, and fails requests with the same error.</summary>
    private void OnStatementsFileFailed(Exception error)
    {
        FileFails(_logger, error.Message);
        _ready.TrySetException(error is SqlException ? error : new SqlException(error.Message, error));
    }

    /// <summary>The built-in functions, and the user-defined functions in the extension folder.</summary>
    public static FunctionCatalog LoadFunctions(SqlOptions options, ILogger log)
    {
        if (!options.HasExtensions)
        {
            return FunctionCatalog.Standard;
        }

        var folder = options.ExtensionFolder ?? ExtensionFolder.Default;
        return ExtensionFolder.Add(FunctionCatalog.Standard, folder, (text, isProblem) =>
        {
            if (isProblem)
            {
                NotLoaded(log, text);
            }
            else
            {
                Loaded(log, text);
            }
        });
    }

    private static bool FailsOnEveryNode(Exception error) =>
        error is not LaterVersionException && !FailureClassifier.IsTransient(error);

    /// <summary>
    /// Applies one record. An error that every node would hit becomes an error outcome, so that a bad record does not
    /// block later ones. Other errors are thrown, so that the record is retried.
    /// </summary>
    /// <exception cref="Exception">The error is local to this node. Nothing was changed.</exception>
    private Outcome ApplyRecord(ConsumedRecord<string, byte[]> record)
    {
        var id = record.Key?.Trim('"') ?? "";
        var before = Engine.Catalog;
        try
        {
            var (_, statement, change) = CommandRecord.Read(record, Engine);
            if (change is null)
            {
                return new Outcome(id, record.Offset, Outcome.Success, Messages.DescribeNoChange(statement, before));
            }

            if (SavedPlan.FindRequiredRelease(change) is { } release)
            {
                _options.RequireRelease(release, $"the SQL statement at offset {record.Offset}");
            }

            var usedTopic = change switch
            {
                AddSource add => add.Source.Topic,
                AddQuery add => add.Sink.Topic,
                EditCatalog { Edits: [AddTable add] } => add.Table.Topic,
                _ => null,
            };
            if (usedTopic is not null)
            {
                _host.RefreshTopicMetadata(usedTopic);
            }

            var query = Engine.Apply(change, record.Offset, statement.Text);
            TrackEditedTopics(change);
            if (change is RemoveSource { Topic: var (topic, topicId) })
            {
                _host.OnTopicDropped(topic, topicId);
            }
            else if (usedTopic is not null)
            {
                _host.CancelDeletion(usedTopic);
            }

            return new Outcome(
                id, record.Offset, Outcome.Success, Messages.DescribeChange(change, before, query), query?.Id);
        }
        catch (Exception e) when (FailsOnEveryNode(e) || !ReferenceEquals(before, Engine.Catalog))
        {
            // A statement that has already changed the catalog is not retried: it could start its query twice.
            NotDone(_logger, record.Offset, _options.CommandTopic, e.Message);
            return new Outcome(id, record.Offset, Outcome.Error, e.Message);
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Text}")]
    private static partial void FileFails(ILogger log, string text);

    [LoggerMessage(Level = LogLevel.Information, Message = "{Text}")]
    private static partial void Loaded(ILogger log, string text);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Text}")]
    private static partial void NotLoaded(ILogger log, string text);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The idle copy of a table could not be released: {Reason}")]
    private static partial void NotSwept(ILogger log, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The topics of the column cache could not be checked: {Reason}")]
    private static partial void NotPolled(ILogger log, string reason);

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "The topic {Topic} has lost SQL statements that this node has applied. Its queries go on, but it takes no changes until a restart")]
    private static partial void LostStatements(ILogger log, string topic);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The SQL statement at offset {Offset} of {Topic} is not carried out: {Reason}")]
    private static partial void NotDone(ILogger log, long offset, string topic, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "SQL cannot continue at offset {Offset} of {Topic}, and tries again in {Pause}: {Reason}")]
    private static partial void Waiting(ILogger log, long offset, string topic, TimeSpan pause, string reason);
}
