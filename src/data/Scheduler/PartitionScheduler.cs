using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Model;
using Milena.Platform;

namespace Milena.Scheduler;

/// <summary>One partition of a schedule topic, and the topic to which its records are delivered.</summary>
public sealed record SchedulePartition(TopicPartition Source, Guid TopicId, string Target)
{
    /// <summary>
    /// Checks that the schedule topic has not been deleted and recreated. The client finds topics by name, and the
    /// records of a recreated topic may have been authorized for a different target.
    /// </summary>
    /// <exception cref="TopicReplacedException">The topic's name now belongs to a different topic id.</exception>
    internal void ThrowIfReplaced(MilenaClient client)
    {
        if (client.Cluster.View.Topics.TryGetValue(Source.Topic, out var topic) && topic.Id != TopicId)
        {
            throw new TopicReplacedException(topic.Name);
        }
    }
}

/// <summary>The delivery status of one schedule partition.</summary>
/// <param name="Pending">The number of schedules that are neither delivered nor cancelled.</param>
/// <param name="Overdue">The number of pending schedules that are more than a second late, or were rejected.</param>
/// <param name="Lateness">How long the earliest pending schedule has been due; zero if none is due.</param>
/// <param name="Delivered">The number of schedules delivered since this scheduler started.</param>
/// <param name="Problem">Why schedules are not delivered; null if no reason is known.</param>
public sealed record ScheduleStatus(
    TopicPartition Partition, long Pending, long Overdue, TimeSpan Lateness, long Delivered, string? Problem)
{
    /// <summary>
    /// How long delivery has been blocked, or the index has been unavailable. Unlike <see cref="Lateness"/>, it stays
    /// short while the scheduler works through records that were scheduled for a time in the past.
    /// </summary>
    public TimeSpan Stall { get; init; }
}

/// <summary>Delivers the schedules of one partition when they are due, until it is disposed.</summary>
/// <remarks>
/// A failed transaction is tried again. After any other failure, the index is built again from the topic.
/// </remarks>
public sealed partial class PartitionScheduler : IAsyncDisposable
{
    private const int MaxBatchRecords = 2000;
    private const long OverdueAfterMs = 1000;

    /// <summary>The minimum time between transactions, which limits the rate of small ones.</summary>
    private const long MinIntervalMs = 10;

    /// <summary>
    /// Bounds every wait, because nothing signals that the clock was changed or that delivery may resume.
    /// </summary>
    private const long MaxWaitMs = 250;

    private const long MinRetryMs = 1000;
    private const long MaxRetryMs = 60_000;

    /// <summary>
    /// From this end offset on, a small temporary index serves deliveries while the full index is built. Below it, the
    /// full index is built in under a second.
    /// </summary>
    internal const long LargeEndOffset = 20_000;

    /// <summary>How far ahead the temporary index reaches, and therefore how long it can serve deliveries.</summary>
    private const long HorizonMs = 600_000;

    /// <summary>
    /// The rows that one step of a scrub (the index's integrity check) reads, in about a millisecond.
    /// </summary>
    private const int ScrubStepRows = 2000;

    private static readonly TimeSpan ScrubPause = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long disposal tries to abort the open transaction. If that fails, the partition's next scheduler aborts it.
    /// </summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    private readonly SchedulePartition _partition;
    private readonly Func<ClientOptions, MilenaClient> _connect;
    private readonly ClientOptions _options;
    private readonly MonotonicClock _retryClock;
    private readonly string _indexPath;
    private readonly Func<string?> _findObstacle;
    private readonly TargetCheck? _checkTarget;
    private readonly OwnerCheck? _checkOwner;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _running;
    private volatile ScheduleIndex? _index;
    private volatile Outage? _outage;
    private volatile string? _failureMessage;
    private volatile string? _rejectionMessage;
    private string? _reportedObstacle;
    private long _delivered;

    /// <summary>
    /// When the scheduler last made progress: it committed a delivery, found nothing overdue, or was blocked only by an
    /// external reason (an obstacle), such as paused delivery.
    /// </summary>
    private long _progressAt;
    private int _batchSize = MaxBatchRecords;
    private bool _readsRetriesFirst;

    /// <param name="connect">Creates a client with the given options. The scheduler disposes it.</param>
    /// <param name="options">The base options for the client. Their clock decides when schedules are due.</param>
    /// <param name="folder">Where the index is kept.</param>
    /// <param name="findObstacle">
    /// Says why nothing may be delivered now, or returns null. It is called often, and from any thread.
    /// </param>
    /// <param name="checkTarget">Null to learn of a rejection only by sending the record.</param>
    /// <param name="checkOwner">Null to deliver the schedules of all owners.</param>
    public PartitionScheduler(
        SchedulePartition partition,
        Func<ClientOptions, MilenaClient> connect,
        ClientOptions options,
        string folder,
        Func<string?> findObstacle,
        TargetCheck? checkTarget = null,
        OwnerCheck? checkOwner = null)
    {
        _partition = partition;
        _connect = connect;
        _findObstacle = findObstacle;
        _checkTarget = checkTarget;
        _checkOwner = checkOwner;
        _options = options with
        {
            AllowTopicCreation = false,
            // A transaction that follows another closely is rejected until the markers are written, which takes a few
            // milliseconds.
            RetryBackoff = TimeSpan.FromMilliseconds(2),
            // Time out early: a hung broker is replaced within seconds, and all due records wait for this request.
            RequestTimeout = TimeSpan.FromSeconds(5),
            CallTimeout = TimeSpan.FromSeconds(15),
            // The target may get more partitions.
            MetadataMaxAge = TimeSpan.FromSeconds(10),
        };
        _indexPath = Path.Combine(folder, $"{partition.TopicId:N}-{partition.Source.Partition}.db");
        _retryClock = new MonotonicClock(options.Time);
        _logger = options.Logs.CreateLogger("Milena.Scheduler");
        MarkProgress();
        _running = SupervisedLoop.Restarts(RecordOutage).Start(BuildIndexAndDeliverAsync, _stopping.Token);
    }

    /// <summary>The period from a failure that discards the index until the full index is rebuilt.</summary>
    /// <param name="Since">The timestamp of the first failure.</param>
    private sealed record Outage(long Since, string Reason);

    private long NowMs => _options.Time.GetUtcNow().ToUnixTimeMilliseconds();

    private long RetryNowMs => _retryClock.Now.ToUnixTimeMilliseconds();

    /// <summary>Counts the schedules. It takes time in proportion to the overdue ones.</summary>
    public ScheduleStatus ReadStatus()
    {
        var nowMs = NowMs;
        var delivered = Interlocked.Read(ref _delivered);
        var sinceProgress = _options.Time.GetElapsedTime(Interlocked.Read(ref _progressAt));
        var obstacle = _findObstacle();
        try
        {
            if (_index?.Count(nowMs - OverdueAfterMs) is (var pending, var overdue, var postponed, var earliestMs))
            {
                var lateness = TimeSpan.FromMilliseconds(nowMs - Math.Clamp(earliestMs ?? nowMs, 0, nowMs));
                var rejection = postponed > 0 ? _rejectionMessage : null;
                var isHeldBack = obstacle is not null || rejection is not null;
                var stall = lateness;
                if (!isHeldBack && sinceProgress < lateness)
                {
                    stall = sinceProgress;
                }

                var problem = obstacle ?? _failureMessage ?? rejection;
                return new ScheduleStatus(_partition.Source, pending, overdue, lateness, delivered, problem)
                {
                    Stall = stall,
                };
            }
        }
        catch (IOException e)
        {
            // The node's other metrics and reports must not fail with this index.
            return CreateStatusWithoutCounts(e.Message, sinceProgress);
        }

        // Deliveries from the temporary index count as progress. Report the outage's duration instead, so that they do
        // not hide repeated failures of the full index.
        if (_outage is { } outage)
        {
            return CreateStatusWithoutCounts(outage.Reason, _options.Time.GetElapsedTime(outage.Since));
        }

        return CreateStatusWithoutCounts(_failureMessage ?? "The schedules are being read.", sinceProgress);

        ScheduleStatus CreateStatusWithoutCounts(string reason, TimeSpan stall) =>
            new(_partition.Source, Pending: 0, Overdue: 0, TimeSpan.Zero, delivered, obstacle ?? reason)
            {
                Stall = stall,
            };
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running;
        _stopping.Dispose();
    }

    private async Task BuildIndexAndDeliverAsync()
    {
        var stopping = _stopping.Token;
        using var index = new ScheduleIndex(_indexPath);
        await using var client = _connect(_options);
        using var closeDeadline = new CancellationTokenSource();
        await using var abortAtDeadline = closeDeadline.Token.Register(() => _ = client.AbortAsync());
        await using var startDeadlineOnStop = stopping.Register(() => closeDeadline.CancelAfter(CloseTimeout));
        await using var reader = new ScheduleReader(client, _partition, index, _logger);
        await using var delivery = new Delivery(client, _partition, _findObstacle, _checkTarget, _checkOwner);
        await delivery.TakeOverAsync(stopping);
        if (await reader.FindEndAsync(stopping) >= LargeEndOffset)
        {
            await DeliverWhileLoadingAsync(client, reader, delivery, stopping);
        }

        await reader.ReadToEndAsync(stopping);
        _failureMessage = null;
        _index = index;
        _outage = null;
        await DeliverUntilAsync(isOver: () => false, reader, delivery, stopping);
    }

    /// <summary>
    /// Builds a small index of the schedules that are due soon, and delivers from it while the whole index is built.
    /// </summary>
    private async Task DeliverWhileLoadingAsync(
        MilenaClient client, ScheduleReader fullReader, Delivery delivery, CancellationToken stopping)
    {
        var horizonMs = NowMs + HorizonMs;
        using var index = new ScheduleIndex(Path.ChangeExtension(_indexPath, "soon.db"));
        await using var reader =
            new ScheduleReader(client, _partition, index, NullLogger.Instance, new Horizon(horizonMs));
        await reader.ReadToEndAsync(stopping);
        using var loadCancellation = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var loading = ServiceThreads.Run(LoadFullIndexAsync, CancellationToken.None);
        try
        {
            await DeliverUntilAsync(() => loading.IsCompleted || NowMs > horizonMs, reader, delivery, stopping);
            await loading;
        }
        finally
        {
            await loadCancellation.CancelAsync();
            await loading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task LoadFullIndexAsync()
        {
            // Read twice. The second read catches up on records written during the first, so that few remain when
            // delivery switches to the full index.
            await fullReader.ReadToEndAsync(loadCancellation.Token);
            await fullReader.ReadToEndAsync(loadCancellation.Token);
        }
    }

    private async Task DeliverUntilAsync(
        Func<bool> isOver, ScheduleReader reader, Delivery delivery, CancellationToken stopping)
    {
        var index = reader.Index;
        var pause = Task.CompletedTask;
        var scrubbedAt = _options.Time.GetTimestamp();
        do
        {
            if (_options.Time.GetElapsedTime(scrubbedAt) >= ScrubPause)
            {
                var isScrubComplete = index.Scrub(ScrubStepRows);
                if (isScrubComplete)
                {
                    scrubbedAt = _options.Time.GetTimestamp();
                }
            }

            var nextMs = FindNextDeliveryMs(index);
            if (nextMs >= NowMs - OverdueAfterMs)
            {
                MarkProgress();
            }

            if (pause.IsCompleted && nextMs <= NowMs)
            {
                var pauseMs = MaxWaitMs;
                var obstacle = FindAndLogObstacle();
                if (obstacle is null)
                {
                    pauseMs = await DeliverBatchAsync(reader, delivery, stopping);
                }

                pause = DelayAsync(pauseMs, stopping);
            }

            // Wait for new records until the pause ends or, without a pause, until the next schedule is due.
            var readTimeout = pause;
            if (pause.IsCompleted)
            {
                var wakeUpMs = Math.Min(FindNextDeliveryMs(index), NowMs + MaxWaitMs);
                readTimeout = DelayAsync(wakeUpMs - NowMs, stopping);
            }

            await reader.ReadAsync(readTimeout);
        }
        while (!stopping.IsCancellationRequested && !isOver());
    }

    private long FindNextDeliveryMs(ScheduleIndex index) =>
        index.FindNextDeliveryMs((long)_retryClock.WallClockLead.TotalMilliseconds);

    private void MarkProgress() => Interlocked.Exchange(ref _progressAt, _options.Time.GetTimestamp());

    /// <summary>Finds what holds back a due schedule, and logs it once.</summary>
    private string? FindAndLogObstacle()
    {
        var obstacle = _findObstacle();
        if (obstacle is not null && obstacle != _reportedObstacle)
        {
            HeldBack(_logger, _partition.Source, obstacle);
        }

        if (obstacle is not null)
        {
            MarkProgress();
        }

        _reportedObstacle = obstacle;
        return obstacle;
    }

    /// <returns>The milliseconds to wait before the next transaction.</returns>
    private async Task<long> DeliverBatchAsync(ScheduleReader reader, Delivery delivery, CancellationToken stopping)
    {
        var index = reader.Index;
        var startedAt = _options.Time.GetTimestamp();
        var schedules = ReadBatch(index);
        if (schedules.Count == 0)
        {
            return MinIntervalMs;
        }

        DeliveryResult result;
        try
        {
            result = await delivery.DeliverAsync(schedules, reader, stopping);
        }
        catch (ClientException e)
            when (e is not (TopicReplacedException or OffsetLostException or UnreadableRecordException))
        {
            // The transaction may have committed anyway. Retrying is safe: the retry would see its tombstones and
            // abort.
            RecordFailure(e, TimeSpan.FromMilliseconds(MinRetryMs));
            return MinRetryMs;
        }

        _failureMessage = null;
        if (result.IsCommitted)
        {
            // A null schedule removes the key from the index.
            index.Add(schedules.Select(schedule => (schedule.Key, (Schedule?)null)));
            index.Merge();
            MarkProgress();
            Interlocked.Add(ref _delivered, schedules.Count);
            _batchSize = Math.Min(MaxBatchRecords, 2 * _batchSize);
        }
        else if (result.Rejected.Count > 0)
        {
            PostponeRejected(index, result.Rejected);
        }
        else
        {
            // A smaller transaction is less likely to conflict with a writer, so deliveries continue while due
            // schedules are replaced all the time.
            _batchSize = Math.Max(1, schedules.Count / 2);
        }

        return MinIntervalMs - (long)_options.Time.GetElapsedTime(startedAt).TotalMilliseconds;
    }

    /// <summary>
    /// Alternates between batches of retries and batches of first attempts. That way, rejected schedules neither abort
    /// the transactions of other schedules nor starve them.
    /// </summary>
    private List<Schedule> ReadBatch(ScheduleIndex index)
    {
        _readsRetriesFirst = !_readsRetriesFirst;
        var schedules = ReadSchedules(_readsRetriesFirst);
        return schedules.Count > 0 ? schedules : ReadSchedules(!_readsRetriesFirst);

        List<Schedule> ReadSchedules(bool retries)
        {
            if (retries)
            {
                return index.ReadRetries(RetryNowMs, _batchSize);
            }

            return index.ReadDue(NowMs, _batchSize);
        }
    }

    /// <summary>A schedule's retry delay equals its lateness so far, which gives exponential backoff.</summary>
    private void PostponeRejected(ScheduleIndex index, IReadOnlyList<(Schedule Schedule, string Reason)> rejected)
    {
        var nowMs = NowMs;
        var retryNowMs = RetryNowMs;
        var retries = rejected.Select(entry =>
        {
            var backoffMs = Math.Clamp(nowMs - entry.Schedule.DueMs, MinRetryMs, MaxRetryMs);
            return (entry.Schedule, retryNowMs + backoffMs);
        });
        index.Postpone(retries);
        var (first, reason) = rejected[0];
        _rejectionMessage = $"The schedule at offset {first.Offset} was rejected. {reason}";
        Rejected(_logger, _partition.Source, rejected.Count, first.Offset, reason);
    }

    private Task DelayAsync(long milliseconds, CancellationToken stopping) =>
        Task.Delay(TimeSpan.FromMilliseconds(Math.Max(0, milliseconds)), _options.Time, stopping);

    private void RecordOutage(Exception error, TimeSpan pause)
    {
        _outage = new Outage(_outage?.Since ?? _options.Time.GetTimestamp(), error.Message);
        RecordFailure(error, pause);
    }

    private void RecordFailure(Exception error, TimeSpan pause)
    {
        _failureMessage = error.Message;
        if (!_stopping.IsCancellationRequested)
        {
            var unexpectedError = error is ClientException ? null : error;
            Failed(_logger, _partition.Source, error.Message, pause, unexpectedError);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Partition}: schedules cannot be delivered: {Reason} The next attempt begins in {Pause}")]
    private static partial void Failed(
        ILogger logger, TopicPartition partition, string reason, TimeSpan pause, Exception? error);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Partition}: due schedules stay pending: {Reason}")]
    private static partial void HeldBack(ILogger logger, TopicPartition partition, string reason);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "{Partition}: {Count} schedule(s) were rejected, and stay pending. The first is at offset {Offset}: {Reason}")]
    private static partial void Rejected(
        ILogger logger, TopicPartition partition, int count, long offset, string reason);
}
