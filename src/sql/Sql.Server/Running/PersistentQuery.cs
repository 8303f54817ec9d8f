using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Server.Status;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Runs this node's instance of a persistent query, and restarts it after a failure. The instances on all nodes share
/// one consumer group.
/// </summary>
/// <param name="before">
/// Completes when this node's previous instance (of a replaced or paused query) has stopped. The new instance must wait
/// for it, because both use the same group instance ID.
/// </param>
/// <param name="writers">
/// Tracks the upstream queries whose progress this query's windows and joins may have to wait for.
/// </param>
/// <param name="changed">Called after an attempt has started or failed.</param>
internal sealed partial class PersistentQuery(
    Plan plan,
    Task before,
    TopicWriters writers,
    QueryGuard guard,
    MilenaClient client,
    SqlOptions options,
    string address,
    ProcessingLog? processingLog,
    Action changed,
    ILoggerFactory logs) : IAsyncDisposable
{
    private const string BadRecordAdvice = "The query does not skip this record. If the cause lies in its values, replace the query with one whose WHERE "
        + "leaves the record out. A query with GROUP BY or a join has to be dropped and created again for that.";

    /// <summary>
    /// A garbage collection is forced after a query ends if the heap is at most this many times the size of the query's
    /// state.
    /// </summary>
    private const int MaxHeapPerState = 8;

    /// <summary>
    /// How long a query may go without progress before it counts as stalled. This exceeds both a failover and the
    /// session timeout after which a dead node's tasks are reassigned.
    /// </summary>
    private static readonly TimeSpan MaxStall = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan ProgressCheckInterval = TimeSpan.FromSeconds(15);

    private readonly ILogger _logger = logs.CreateLogger("Milena.Sql");
    private readonly CancellationTokenSource _stopping = new();
    private readonly Retries _retries = new();
    private readonly QueryWarnings _warnings = new(plan, options, client.Admin);
    private Task? _runLoop;
    private Task? _progressLoop;
    private Task? _warningLoop;

    /// <summary>Null between runs, so that a failed or waiting query shows no outdated warnings.</summary>
    private volatile StreamsApplication? _application;

    /// <summary>An upper bound for the memory that the state of the last attempt took.</summary>
    private long _stateBytes;

    /// <summary>The name of the consumer group, and the prefix of the query's internal topics.</summary>
    public string ApplicationId { get; } = options.GroupOf(plan);

    /// <summary>Counts the records that this instance has read and written, across restarts.</summary>
    public TopicTraffic Traffic { get; } = new(plan.Sink.Topic, TimeProvider.System);

    /// <summary>Counts the records that this instance has dropped, across restarts.</summary>
    public QueryDrops Drops { get; } = new(plan, processingLog, logs.CreateLogger("Milena.Sql"));

    public MisplacedKeys MisplacedKeys { get; } = new(plan);

    public QueryGuard Guard => guard;

    public IEnumerable<ServiceWarning> Warnings => _warnings.List(_application?.Setup.Warnings, Drops.HasWrappedSum);

    /// <summary>Whether the query has yet to find out if it runs, waits, rebuilds or fails.</summary>
    public bool IsChecking => guard.IsChecking && guard.Health is null && !HasFailed;

    /// <summary>Whether the query has failed and waits for its next attempt.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>
    /// Whether a task of the query, on any node, has unread records but has not committed for <see cref="MaxStall"/>.
    /// </summary>
    public bool IsStalled { get; private set; }

    /// <summary>The most recent failure; null if the query has never failed.</summary>
    public (DateTimeOffset At, string Message)? LastError { get; private set; }

    /// <summary>The state that this node must restore before it can continue.</summary>
    public IReadOnlyCollection<RestoreProgress> Restoring => _application?.Restoring ?? [];

    public void Start()
    {
        _runLoop ??= SupervisedLoop.Restarts(RecordFailure)
            .WithBackoff(options.MinRetryBackoff, options.MaxRetryBackoff)
            .On(ServiceThreads.Scheduler).Start(RunAttemptAsync, _stopping.Token);
        if (plan.Problem is null)
        {
            _progressLoop ??= SupervisedLoop.Restarts((error, _) => ProgressUnknown(_logger, plan.Id, error.Message))
                .Start(WatchProgressAsync, _stopping.Token);
            _warningLoop ??= SupervisedLoop.Restarts((error, _) => ResultsUnknown(_logger, plan.Id, error.Message))
                .Start(WatchResultsAsync, _stopping.Token);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await (_runLoop ?? before);
        await (_progressLoop ?? Task.CompletedTask);
        await (_warningLoop ?? Task.CompletedTask);
        _stopping.Dispose();
        if (_stateBytes * MaxHeapPerState >= GC.GetTotalMemory(forceFullCollection: false))
        {
            // The state lives in the oldest generation, which the runtime would not collect until the heap had grown by
            // a similar amount.
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }
    }

    private async Task RunAttemptAsync()
    {
        await before;
        _stopping.Token.ThrowIfCancellationRequested();
        if (plan.Problem is { } problem)
        {
            throw new SqlException(problem);
        }

        while (true)
        {
            await guard.WaitUntilRunnableAsync(_stopping.Token);
            var upstream = await writers.UpstreamOfAsync(plan, _stopping.Token);
            var needsRestart = await RunTopologyAsync(upstream);
            if (!needsRestart)
            {
                return;
            }

            _stopping.Token.ThrowIfCancellationRequested();
        }
    }

    /// <returns>
    /// True if the topology must be restarted: the guard has interrupted it, or the set of upstream writers to wait for
    /// has changed. Tasks set up their watermarks only at startup.
    /// </returns>
    private async Task<bool> RunTopologyAsync(Upstream upstream)
    {
        using var budget = StatementBudget.BeginPersistent(options.Memory);
        var baseOptions = QueryOptions.Of(plan, new SqlSettings(options.Settings), logs);
        var applicationServer = options.NodeSecret is { } secret ? $"{secret}@{address}" : address;
        var streamsOptions = baseOptions with
        {
            Traffic = Traffic,
            OnUnreadable = failed =>
            {
                Traffic.GetOrAddInput(failed.Record.Topic).Failed.AddBatch(1);
                return baseOptions.OnUnreadable(failed);
            },
            ApplicationServer = applicationServer,
            InstanceId = options.NodeName,
            ReleasesMembership = true,
            Retries = _retries,
            Upstream = upstream,
            FindCutGroup = guard.FindCutGroup,
            ReserveMemory = budget.Add,
            SharedState = options.SharedState,
            CommitsAtFailure = !baseOptions.ExactlyOnce,
            StateDirectory = options.StateDirectory,
            FirstOffsets = FindStartOffsetsAsync,
            Consumer = baseOptions.Consumer with { OnSkipped = guard.CheckSkip },
            TopicsCommittedPastMarkers = guard.FindGaplessTopics(),
            FormatCommitEntry = guard.FormatCommitEntry,
            Placement = MisplacedKeys.Evidence,
            AwaitedTables = AwaitedTables.Find(plan),
        };
        Drops.ListenToRows(() => TaskContext.Current);
        await using var application = plan.Topology.Start(client, ApplicationId, Drops.AddHandlers(streamsOptions));
        _application = application;
        HasFailed = false;
        changed();
        SqlMetrics.Add(application, plan.Id);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        var outdated = writers.WhenOutdatedAsync(plan, upstream, ending.Token);
        var interrupted = guard.WhenInterruptedAsync(ending.Token);
        try
        {
            var first = await Task.WhenAny(application.Completion, outdated, interrupted);
            await first;
            return first == outdated || first == interrupted;
        }
        catch (StreamsException)
        {
            // The topology may notice a changed topic before the guard does.
            if (await guard.VerifyStateAsync(_stopping.Token))
            {
                throw;
            }

            return true;
        }
        finally
        {
            _application = null;
            _stateBytes = budget.Bytes + (options.SharedState?.Budget.Bytes ?? 0);
            await ending.CancelAsync();
            SqlMetrics.Remove(application);
            await interrupted;
        }
    }

    private async Task WatchProgressAsync()
    {
        // This loop restarts after a failed check. Progress is then unknown, so clear the flag; unresponsive brokers
        // are reported by a separate alert.
        IsStalled = false;
        await Task.Delay(ProgressCheckInterval, _stopping.Token);
        var streamsOptions = QueryOptions.Of(plan, new SqlSettings(options.Settings), logs) with
        {
            FirstOffsets = FindStartOffsetsAsync,
        };
        var detector = new StallDetector(client, plan.Topology, ApplicationId, streamsOptions);
        IReadOnlyCollection<RestoreProgress> previousProgress = [];
        while (true)
        {
            var restoring = Restoring.ToHashSet();
            var hasRestoreAdvanced = !restoring.IsSubsetOf(previousProgress);
            if (hasRestoreAdvanced || guard.IsHeld)
            {
                detector.Reset();
            }

            previousProgress = restoring;
            await MisplacedKeys.RefreshAsync(client.Admin, ApplicationId, _stopping.Token);
            var stall = await detector.MeasureStallAsync(_stopping.Token);
            var wasStalled = IsStalled;
            IsStalled = stall >= MaxStall + streamsOptions.CommitInterval;
            if (IsStalled && !wasStalled)
            {
                Stalled(_logger, plan.Id, stall);
            }

            await Task.Delay(ProgressCheckInterval, _stopping.Token);
        }
    }

    private async Task WatchResultsAsync()
    {
        while (true)
        {
            await Task.Delay(ProgressCheckInterval, _stopping.Token);
            await _warnings.RefreshAsync(_stopping.Token);
        }
    }

    private void RecordFailure(Exception error, TimeSpan pause)
    {
        var reason = error is StreamsException { IsCausedByRecord: true }
            ? $"{error.Message} {BadRecordAdvice}"
            : error.Message;
        LastError = (DateTimeOffset.UtcNow, reason);
        HasFailed = true;
        changed();
        Failed(_logger, plan.Id, pause, reason);
        processingLog?.WriteQueryFailure(plan, address, error);
    }

    private Task<IReadOnlyDictionary<TopicPartition, long>> FindStartOffsetsAsync(CancellationToken cancellation) =>
        new StartOffsets(client).FindAsync(plan, cancellation);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The query {Query} has failed, and starts again in {Pause}: {Reason}")]
    private static partial void Failed(ILogger log, string query, TimeSpan pause, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The query {Query} has records to read, and has committed none of them for {Stall}")]
    private static partial void Stalled(ILogger log, string query, TimeSpan stall);

    [LoggerMessage(
        Level = LogLevel.Information, Message = "The progress of the query {Query} cannot be checked: {Reason}")]
    private static partial void ProgressUnknown(ILogger log, string query, string reason);

    [LoggerMessage(Level = LogLevel.Debug, Message = "The results of the query {Query} cannot be checked: {Reason}")]
    private static partial void ResultsUnknown(ILogger log, string query, string reason);
}
