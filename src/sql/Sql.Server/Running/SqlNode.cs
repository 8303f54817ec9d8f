using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Http;
using Milena.Model;
using Milena.Schemas;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Functions.Extensions;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Entities;

namespace Milena.Sql.Server.Running;

/// <summary>Follows the topic with the statements, and carries them out on this node. What a statement does depends on the topic alone, so that all nodes agree.</summary>
internal sealed partial class SqlNode : IAsyncDisposable
{
    /// <summary>How many of the last outcomes are kept by the numbers of their statements, for those that wait for them.</summary>
    private const int Recent = 1000;

    private readonly MilenaClient _client;
    private readonly SqlOptions _options;
    private readonly ILogger _logger;
    private readonly CommandTopic _topic;
    private readonly ClusterHost _host;
    private readonly TopicReader _reader;
    private readonly ConnectWorker _connect;
    private readonly QueryView _queries;
    private readonly ClusterTopics _topics;
    private readonly Func<HttpCaller, ISchemaRegistry>? _schemasOf;
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _submitting = new(1, 1);
    private readonly ConcurrentDictionary<string, Outcome> _outcomes = [];
    private readonly Dictionary<long, Outcome> _recent = [];
    private readonly ConcurrentDictionary<Task, bool> _deleting = [];
    private readonly Lock _lock = new();
    private readonly Task _following;
    private readonly Task _reporting;
    private TaskCompletionSource _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _next;

    /// <summary>The statements that were read last. The first <see cref="_carried"/> of them are carried out.</summary>
    private IReadOnlyList<ConsumedRecord<string, byte[]>> _read = [];
    private int _carried;

    /// <param name="schemasOf">The schemas with the rights of a user; null where each may use all.</param>
    /// <param name="address">Of this node, as clients reach it.</param>
    public SqlNode(MilenaClient client, ISchemaRegistry schemas, Func<HttpCaller, ISchemaRegistry>? schemasOf, SqlOptions options, string address, ILoggerFactory logs)
    {
        _schemasOf = schemasOf;
        (_client, _options, _logger) = (client, options, logs.CreateLogger("Milena.Sql"));
        _topic = new CommandTopic(client, options.CommandTopic, options.InternalReplicas, _logger);
        _host = new ClusterHost(client, schemas, options, address, logs);
        Engine = new Engine(_host, options.Settings, FunctionsOf(options));
        Readers = new ReaderQueries(client, logs);
        _reader = new TopicReader(client);
        _connect = new ConnectWorker(options.ConnectUrl, handler: options.ConnectHandler);
        Others = new OtherNodes(client, address, options);
        Address = address;
        Lags = new LagReports(address, Others, () => Engine.Queries, () => _host.Queries.SelectMany(query => query.Value.Restoring.Select(progress => (query.Key, progress))), _logger);
        _reporting = Lags.Start(_stopping.Token);
        (_queries, _topics) = (new QueryView(address, _host, Readers, () => Engine.Catalog, Others), new ClusterTopics(client));
        Printer = new TopicPrinter(client, schemas);
        _following = options.QueriesFile is { } file
            ? SupervisedLoop.Ends(FailFile).Start(() => RunFileAsync(file), _stopping.Token)
            : SupervisedLoop.GoesOn((error, pause) => Waiting(_logger, _next, options.CommandTopic, pause, error.Message))
                .Start(FollowAsync, _stopping.Token);
    }

    public Engine Engine { get; }

    public MilenaClient Client => _client;

    public ReaderQueries Readers { get; }

    public TopicPrinter Printer { get; }

    /// <summary>Of this node, as others reach it.</summary>
    public string Address { get; }

    public OtherNodes Others { get; }

    /// <summary>How far the state of queries is that nodes have to fetch.</summary>
    public LagReports Lags { get; }

    /// <summary>Why this node's parts of queries have failed that rest now, by query.</summary>
    public IReadOnlyDictionary<string, QueryError> Failures => QueryView.FailuresOf(_host);

    public SqlOptions Options => _options;

    /// <summary>What became of the last statement of each id.</summary>
    public IReadOnlyDictionary<string, Outcome> Outcomes => _outcomes;

    /// <summary>Completes when all statements are carried out that there were at the start.</summary>
    public Task WhenReadyAsync(CancellationToken cancellation) => _ready.Task.WaitAsync(cancellation);

    /// <summary>Answers a statement that changes nothing which other nodes have to know, with what its user may know of.</summary>
    /// <returns>Null for statements that have no answer.</returns>
    /// <exception cref="RefusedException">The user may not ask that.</exception>
    /// <inheritdoc cref="StatementAnswers.AnswerAsync"/>
    public Task<Entity?> AnswerAsync(Statement statement, Session session, UserRights rights, CancellationToken cancellation)
    {
        var (catalog, seen) = (Engine.Catalog, new UserView(_queries, _topics, rights));
        rights.Check(statement, catalog, Engine.Settings);
        return new StatementAnswers(seen, seen, _connect, SchemasOf(rights)).AnswerAsync(statement, rights.SeenOf(catalog), Engine.Settings, session, cancellation);
    }

    /// <summary>Answers a SELECT, from what is there or with what comes.</summary>
    /// <exception cref="RefusedException">The user may not read a topic that it reads.</exception>
    /// <exception cref="SqlException">It makes no sense.</exception>
    public async Task<RowStream> AskAsync(Select select, IReadOnlyDictionary<string, string> settings, UserRights rights, CancellationToken cancellation)
    {
        QueryOptions.CheckGiven(settings, Engine.Settings);
        if (select.Query.Emits is not null)
        {
            var catalog = Engine.Catalog;
            rights.CheckReads(select.Query, catalog);
            return await Readers.StartAsync(select, catalog, Engine.Settings.With(settings), rights, cancellation);
        }

        var read = new HashSet<string>();
        var answer = Engine.Ask(select, _reader, Engine.Settings.With(settings), source =>
        {
            if (read.Add(source.Topic))
            {
                rights.Require(Operation.Read, source.Topic);
            }
        });
        return new RowStream(
            $"query_{DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}",
            [.. answer.Columns.Select(column => new ResultColumn(column.Name, column.Type, column.IsKey))],
            GoesOn: false,
            null,
            answer.Rows.Select(row => new ResultRow(row)));
    }

    /// <summary>Sends a row. Rows of one partition are written in the order of the calls.</summary>
    /// <returns>Completes when the row is written.</returns>
    /// <exception cref="RefusedException">The row is too large.</exception>
    public Task InsertAsync(InsertedRecord row, CancellationToken cancellation)
    {
        RecordSize.Check("row", (long)(row.Key?.Length ?? 0) + (row.Value?.Length ?? 0));
        var time = row.TimestampMs is { } ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : (DateTimeOffset?)null;
        return _client.SendAsync(row.Topic, row.Key, row.Value, timestamp: time, cancellation: cancellation).AsTask();
    }

    /// <summary>Only for new statements: those of a topic that is taken over may name what was true once.</summary>
    /// <exception cref="SqlException">The topic was there before, and has other partitions than the statement says.</exception>
    private void CheckPartitions(Statement statement, Change? change)
    {
        var (topic, properties) = (statement, change) switch
        {
            (CreateSource create, AddSource add) => (add.Source.Topic, create.Properties),
            (CreateAs create, AddQuery add) => (add.Sink.Topic, create.Properties),
            _ => ("", new Dictionary<string, object?>()),
        };
        if (new SourceProperties(properties).Partitions is { } wanted && _host.PartitionsOf(topic) is { } found && found != wanted)
        {
            throw new SqlException($"A Kafka topic with the name '{topic}' already exists, with different partition/replica configuration than required. It has {found} partitions, and PARTITIONS says {wanted}.");
        }
    }

    /// <summary>Checks a statement, writes it to the topic, and waits until this node has carried it out.</summary>
    /// <param name="settings">Those that came with the statement.</param>
    /// <exception cref="RefusedException">The user may not do it.</exception>
    /// <exception cref="SqlException">The statement makes no sense. It is not written.</exception>
    /// <exception cref="ClientException">The cluster does not answer.</exception>
    public async Task<Outcome> SubmitAsync(Statement statement, IReadOnlyDictionary<string, string> settings, UserRights rights, CancellationToken cancellation)
    {
        if (_options.QueriesFile is { } file)
        {
            throw new SqlException($"This server runs the statements of {file}, and takes no others that change streams, tables or queries.");
        }

        var id = CommandId.Of(statement) ?? throw new SqlException(statement is AssertValues or AssertSource
            ? "ASSERT VALUES, NULL VALUES, STREAM and TABLE belong to tests, which 'milena sql test' runs, and not to a server."
            : $"{statement.GetType().Name} is not supported yet.");
        // Before a topic is made for it.
        RecordSize.Check("statement", Encoding.UTF8.GetByteCount(statement.Text));
        await _submitting.WaitAsync(cancellation);
        try
        {
            var before = Engine.Catalog;
            // It waits for the cluster, and so must not hold up the threads that serve requests.
            var change = await Task.Run(
                () =>
                {
                    // Not before: those that were under way may have changed what its names stand for.
                    rights.Check(statement, before, Engine.Settings.With(settings));
                    QueryOptions.CheckGiven(settings, Engine.Settings);
                    if (statement is CreateAs or InsertInto)
                    {
                        QueryOptions.Check(Engine.Settings.With(settings));
                    }

                    var prepared = Engine.Prepare(statement, Engine.Settings.With(settings), maker: new UserHost(_host, SchemasOf(rights), rights));
                    CheckPartitions(statement, prepared);
                    return prepared;
                },
                cancellation);
            if (change is null)
            {
                return new Outcome(id, -1, Outcome.Success, Messages.OfNothing(statement, before));
            }

            if (change is AddQuery query)
            {
                change = await _host.BeginAsync(query, Volatile.Read(ref _next), cancellation);
            }

            if (change is RemoveSource { DeletesTopic: true } removal && before.Sources.GetValueOrDefault(removal.Name) is { Topic: var dropped } && await Task.Run(() => _host.IdOf(dropped), cancellation) is { } topicId)
            {
                // What has the name when it is deleted may be another topic.
                change = removal with { Topic = (dropped, topicId) };
            }

            var command = Command.Of(statement.Text, settings, _options.Settings);
            var number = await _topic.WriteAsync(
                id, JsonSerializer.SerializeToUtf8Bytes(command, CommandJson.Default.Command), [new(SavedPlan.Header, SavedPlan.Write(change))], _stopping.Token);
            // It is written: its topic is deleted also where the client does not wait for that.
            var deleting = change is RemoveSource { DeletesTopic: true } drop && before.Sources.GetValueOrDefault(drop.Name) is { } source
                ? Keep(DeleteTopicAsync(number, source.Topic, drop.Topic?.Id ?? Guid.Empty)) : Task.CompletedTask;
            if (!await HasCarriedOutAsync(number, cancellation))
            {
                return new Outcome(id, number, Outcome.Queued, "Statement written to command topic");
            }

            await deleting.WaitAsync(cancellation);
            return OutcomeOf(number) with { Warning = Messages.WarningOf(change, before) };
        }
        finally
        {
            _submitting.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_following, _reporting);
        _ready.TrySetCanceled();
        await Task.WhenAll(_deleting.Keys).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _topic.DisposeAsync();
        await _reader.DisposeAsync();
        await _host.DisposeAsync();
        _connect.Dispose();
        Others.Dispose();
    }

    /// <summary>Waits until this node has carried out a statement, which another may have taken.</summary>
    /// <param name="number">Of the statement.</param>
    /// <returns>False where it takes longer than requests may wait.</returns>
    public async Task<bool> HasCarriedOutAsync(long number, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stopping.Token);
        limit.CancelAfter(_options.ResponseTimeout);
        try
        {
            await WhenCarriedOutAsync(number, limit.Token);
            return true;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return false;
        }
    }

    private ISchemaRegistry SchemasOf(UserRights rights) => rights.Caller is { } caller && _schemasOf is not null ? _schemasOf(caller) : _host.Schemas;

    private async Task WhenCarriedOutAsync(long number, CancellationToken cancellation)
    {
        while (true)
        {
            Task applied;
            lock (_lock)
            {
                applied = _applied.Task;
                if (_next > number)
                {
                    return;
                }
            }

            await applied.WaitAsync(cancellation);
        }
    }

    /// <summary>Others may have written statements about the same name right after it.</summary>
    private Outcome OutcomeOf(long number)
    {
        lock (_lock)
        {
            return _recent[number];
        }
    }

    /// <summary>Deletes the topic of a stream or table once it is dropped, however long that takes.</summary>
    private async Task DeleteTopicAsync(long number, string topic, Guid id)
    {
        await WhenCarriedOutAsync(number, _stopping.Token);
        // Another statement may have made a stream of it since the question was checked.
        if (OutcomeOf(number).Status == Outcome.Success && !Engine.Sources.Any(source => source.Topic == topic))
        {
            await Task.Run(() => _host.DeleteTopic(topic, id), _stopping.Token);
        }
    }

    private Task Keep(Task task)
    {
        _deleting[task] = true;
        task.ContinueWith(ended => _deleting.TryRemove(ended, out _), TaskScheduler.Default);
        return task;
    }

    /// <summary>A statement that meets trouble on this node waits, and so do all behind it: the other nodes have carried it out.</summary>
    private async Task FollowAsync()
    {
        await _topic.OpenAsync(_stopping.Token);
        while (true)
        {
            for (; _carried < _read.Count; _carried++)
            {
                var record = _read[_carried];
                var outcome = Carry(record);
                lock (_lock)
                {
                    _outcomes[outcome.CommandId] = _recent[record.Offset] = outcome;
                    _recent.Remove(record.Offset - Recent);
                    _next = record.Offset + 1;
                    _applied.SetResult();
                    _applied = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                }
            }

            if (!_ready.Task.IsCompleted && _topic.IsAtEnd)
            {
                _host.CaughtUp(Engine.Sources.Select(source => source.Topic));
                _ready.SetResult();
            }

            (_read, _carried) = (await _topic.NextAsync(_stopping.Token), 0);
        }
    }

    private async Task RunFileAsync(string file)
    {
        _host.CaughtUp([]);
        await new StatementsFile(file, Engine, _host, _logger).RunAsync(_stopping.Token);
        _ready.SetResult();
    }

    /// <summary>Requests get the reason too.</summary>
    private void FailFile(Exception error)
    {
        FileFails(_logger, error.Message);
        _ready.TrySetException(error is SqlException ? error : new SqlException(error.Message, error));
    }

    /// <summary>Those of SQL, and those that users have put into a folder.</summary>
    private FunctionCatalog FunctionsOf(SqlOptions options) => !options.HasExtensions ? FunctionCatalog.Standard : ExtensionFolder.Add(
        FunctionCatalog.Standard,
        options.ExtensionFolder ?? ExtensionFolder.Default,
        (text, isProblem) =>
        {
            if (isProblem)
            {
                NotLoaded(_logger, text);
            }
            else
            {
                Loaded(_logger, text);
            }
        });

    /// <summary>Refuses only what every node refuses: whatever a record holds, the next ones are carried out too.</summary>
    /// <exception cref="Exception">The trouble is this node's own. Nothing was changed.</exception>
    private Outcome Carry(ConsumedRecord<string, byte[]> record)
    {
        var (id, before) = (record.Key?.Trim('"') ?? "", Engine.Catalog);
        try
        {
            var command = JsonSerializer.Deserialize(record.Value ?? [], CommandJson.Default.Command)!;
            if (Engine.Parse(command.Statement) is not [var statement])
            {
                throw new SqlException("There is not exactly one statement in the record.");
            }

            // Without a plan it is one of ksqlDB's.
            var plan = record.Headers.FirstOrDefault(header => header.Key == SavedPlan.Header).Value;
            var change = plan is null ? Engine.Prepare(statement, Engine.Settings.With(command.Settings), isOld: true) : SavedPlan.Read(plan, statement);
            if (change is AddQuery add && command.IsOfServer(QueryOptions.Guarantee, add.Settings[QueryOptions.Guarantee]))
            {
                // That of the server may be another one by now, and holds for the query.
                change = add with { Settings = add.Settings.With(QueryOptions.Guarantee, null) };
            }

            var query = change is null ? null : Engine.Apply(change, record.Offset, statement.Text);
            if (change is RemoveSource { Topic: var (topic, topicId) })
            {
                _host.Dropped(topic, topicId);
            }
            else if (change is AddSource { Source.Topic: var taken })
            {
                _host.Took(taken);
            }
            else if (change is AddQuery { Sink.Topic: var written })
            {
                _host.Took(written);
            }

            return new Outcome(id, record.Offset, Outcome.Success, change is null ? Messages.OfNothing(statement, before) : Messages.Of(change, before, query), query?.Id);
        }
        catch (Exception e) when ((e is not LaterVersionException && !Trouble.IsPassing(e)) || !ReferenceEquals(before, Engine.Catalog))
        {
            // A statement that has changed the catalog already is not tried again: it could begin its query twice.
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

    [LoggerMessage(Level = LogLevel.Warning, Message = "The SQL statement at offset {Offset} of {Topic} is not carried out: {Reason}")]
    private static partial void NotDone(ILogger log, long offset, string topic, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The SQL statement at offset {Offset} of {Topic} waits {Pause} for another try: {Reason}")]
    private static partial void Waiting(ILogger log, long offset, string topic, TimeSpan pause, string reason);
}
