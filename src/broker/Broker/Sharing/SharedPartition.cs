using System.IO.Hashing;
using Microsoft.Extensions.Logging;
using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Broker.Sharing;

/// <summary>The records that a consumer has acquired from one partition.</summary>
/// <param name="Records">Whole batches, which may also contain records that the consumer has not acquired.</param>
internal readonly record struct ShareRead(Records Records, IReadOnlyList<AcquiredRange> Acquired, long Count);

/// <summary>
/// Runs a <see cref="SharePartition"/> with this broker's log and clock, and persists its state at the share
/// coordinator.
/// </summary>
/// <remarks>
/// Thread-safe. An instance serves one leader epoch. If its state cannot be persisted, it ends and notifies the waiting
/// consumers. The next fetch creates a new instance, which starts from the persisted state.
/// </remarks>
internal sealed partial class SharedPartition : IDisposable
{
    private static readonly TimeSpan IdleRetryInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly BrokerContext _broker;
    private readonly ShareGroupSettings _settings;
    private readonly DeadLetters _deadLetters;
    private readonly ShareStateWriter _writer;
    private readonly ITimer _timer;

    /// <summary>The dead letters written for records from the start offset on. Only the writer uses it.</summary>
    private readonly HashSet<(string Topic, long Offset)> _writtenLetters = [];
    private SharePartition? _partition;
    private object? _limitsImage;
    private long? _damagedOffset;
    private long _timerDueMs = long.MaxValue;
    private long _timedBackoffCount;

    public SharedPartition(
        SharePartitionId id,
        Replica replica,
        int leaderEpoch,
        BrokerContext broker,
        ShareGroupSettings settings,
        ShareStates states,
        DeadLetters deadLetters)
    {
        Id = id;
        Replica = replica;
        LeaderEpoch = leaderEpoch;
        _broker = broker;
        _settings = settings;
        _deadLetters = deadLetters;
        _timer = broker.Time.CreateTimer(_ => ExpireLocks(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _writer = new ShareStateWriter(this, states, broker.Time, TakeChangesAsync);
        _ = Task.Run(LoadStateAsync);
    }

    public SharePartitionId Id { get; }

    public Replica Replica { get; }

    public int LeaderEpoch { get; }

    /// <summary>The error that ended this instance; None while it serves.</summary>
    public ErrorCode Error { get; private set; }

    /// <summary>Whether the group has left. Its offsets may be reset since, so a fetch needs a new instance.</summary>
    public bool IsRetired { get; private set; }

    public bool IsLeading => Replica.Leadership is { IsLeader: true } leadership && leadership.Epoch == LeaderEpoch;

    /// <summary>Woken when records have become free, and when the state is loaded.</summary>
    public FetchWaiters Waiters { get; } = new();

    private long NowMs => (long)_broker.Time.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>Acquires the next free records for a consumer.</summary>
    /// <param name="atLeastOneBatch">
    /// Whether a first batch above <paramref name="maxBytes"/> is acquired all the same.
    /// </param>
    /// <returns>Null where there are none now.</returns>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public ShareRead? Acquire(string member, int maxRecords, int maxBytes, bool atLeastOneBatch, bool isStrict)
    {
        lock (_gate)
        {
            if (_partition is null || Error != ErrorCode.None)
            {
                return null;
            }

            var image = _broker.Image;
            if (!ReferenceEquals(_limitsImage, image))
            {
                _partition.Limits = _settings.LimitsOf(image, Id.Group);
                _limitsImage = image;
            }

            var isReadCommitted = ShareGroupSettings.SeesOnlyCommitted(image, Id.Group);
            var read = AcquireFromLog(
                _partition, member, maxRecords, maxBytes, atLeastOneBatch, isStrict, isReadCommitted);
            PersistAndUpdateTimer();
            return read;
        }
    }

    /// <summary>
    /// The corrupt range that blocks the group's progress, if there is no other replica to repair it.
    /// </summary>
    public DamagedRange? FindBlockingDamage()
    {
        lock (_gate)
        {
            if (_damagedOffset is not { } offset)
            {
                return null;
            }

            var isOnlyReplica = _broker.Image.FindTopic(Id.TopicId)?.Find(Id.Partition)?.Replicas.Length == 1;
            if (!isOnlyReplica)
            {
                return null;
            }

            return Replica.Log.Repair.Damage.FirstOrDefault(range => range.From <= offset && offset < range.To);
        }
    }

    /// <returns>None when the acknowledgements are persisted.</returns>
    public Task<ErrorCode> AcknowledgeAsync(string member, IReadOnlyList<Acknowledgement> acknowledgements)
    {
        Task<ErrorCode> written;
        lock (_gate)
        {
            if (Error != ErrorCode.None)
            {
                return Task.FromResult(Error);
            }

            if (_partition is null)
            {
                return Task.FromResult(ErrorCode.InvalidRecordState);
            }

            var error = _partition.Acknowledge(member, acknowledgements, NowMs);
            if (error != ErrorCode.None)
            {
                return Task.FromResult(error);
            }

            written = PersistAndUpdateTimer();
        }

        Waiters.Wake();
        return written;
    }

    /// <summary>Releases all records of a consumer that is gone.</summary>
    public void Release(string member)
    {
        lock (_gate)
        {
            _partition?.Release(member, NowMs);
            PersistAndUpdateTimer();
        }

        Waiters.Wake();
    }

    /// <summary>Completes when all pending writes to the share coordinator have finished.</summary>
    public Task WhenWrittenAsync()
    {
        lock (_gate)
        {
            return _writer.WhenIdle();
        }
    }

    /// <summary>
    /// Stops serving fetches, and completes when no dead letter is left to retry. Each retry writes the state, so a
    /// reset or deletion of the group ends the retries.
    /// </summary>
    public async Task RetireAsync()
    {
        IsRetired = true;
        while (NeedsRetry())
        {
            await Task.Delay(IdleRetryInterval, _broker.Time);
            await RetryDeadLettersAsync();
        }
    }

    public void End(ErrorCode error)
    {
        lock (_gate)
        {
            if (Error == ErrorCode.None)
            {
                Error = error;
            }
        }

        _broker.DeadLetterFailures.ClearRange(Id);
        Dispose();
        Waiters.Wake();
    }

    /// <summary>Logs an unexpected exception.</summary>
    /// <returns>The error code for consumers.</returns>
    public ErrorCode ReportFailure(Exception exception)
    {
        Failed(_broker.Logs.CreateLogger<SharedPartition>(), exception, Id.Group, Replica.TopicPartition);
        return ErrorCode.UnknownServerError;
    }

    public void Dispose() => _timer.Dispose();

    private bool NeedsRetry()
    {
        lock (_gate)
        {
            return Error == ErrorCode.None && IsLeading && _partition is { HasExhaustedRecords: true };
        }
    }

    private Task RetryDeadLettersAsync()
    {
        lock (_gate)
        {
            if (!NeedsRetry())
            {
                return Task.CompletedTask;
            }

            _partition!.Limits = _settings.LimitsOf(_broker.Image, Id.Group);
            _partition.GiveUpExhaustedRecords();
            return PersistAndUpdateTimer();
        }
    }

    private ShareRead? AcquireFromLog(
        SharePartition partition,
        string member,
        int maxRecords,
        int maxBytes,
        bool atLeastOneBatch,
        bool isStrict,
        bool isReadCommitted)
    {
        var start = Replica.StartOffset;
        if (start < 0)
        {
            // Tiered storage is not listed yet. Records on the disk can be delivered meanwhile.
            _broker.Replicas.Tiers?.WakeUp();
        }
        else
        {
            partition.LogStartMoved(start);
        }

        _damagedOffset = null;
        while (partition.NextOffset(NowMs) is { } from)
        {
            var end = Replica.HighWatermark;
            if (isReadCommitted)
            {
                end = Math.Min(end, Replica.LastStableOffset);
            }

            if (from >= end)
            {
                return null;
            }

            var recordsToRead = CountRecordsToRead(partition, from, maxRecords);
            var read = ShareSlice.Read(Replica, from, end, maxBytes, recordsToRead, atLeastOneBatch, isReadCommitted);
            if (read.Batches is not { } slice)
            {
                _damagedOffset = read.IsDamaged ? from : null;
                return null;
            }

            var isSliceHandedOver = false;
            try
            {
                var enumerator = new BatchEnumerator(slice, read.Aborted);
                Action<RecordBatchHeader, int>? hashKeys = null;
                if (partition.Limits.OrdersByKey)
                {
                    hashKeys = (header, position) => HashKeys(partition, slice, header, position);
                }

                var acquired = partition.Acquire(
                    member, from, enumerator.Batches(hashKeys), maxRecords, isStrict, NowMs);
                if (acquired.Count > 0)
                {
                    isSliceHandedOver = true;
                    var records = enumerator.RecordsOf(acquired[0].First, acquired[^1].Last);
                    var recordCount = acquired.Sum(range => range.Last - range.First + 1);
                    return new ShareRead(records, acquired, recordCount);
                }
            }
            finally
            {
                if (!isSliceHandedOver)
                {
                    slice.Dispose();
                }
            }

            // Read again only if the partition has moved past these batches.
            if (partition.NextOffset(NowMs) is { } nextOffset && nextOffset <= from)
            {
                return null;
            }
        }

        return null;
    }

    /// <summary>
    /// An upper bound on the records that an acquisition can use. A read validates every batch that it returns, so
    /// reading up to the byte limit, which is usually much larger, would waste work.
    /// </summary>
    private static long CountRecordsToRead(SharePartition partition, long from, int maxRecords)
    {
        // In-flight records may be held by other consumers, so read past all of them. With key ordering, any new record
        // may be blocked too, so read a full window.
        var inFlight = Math.Max(0, partition.EndOffset - from);
        var maxLocks = partition.Limits.MaxRecordLocks;
        var newRecords = partition.Limits.OrdersByKey ? maxLocks : Math.Min(maxRecords, maxLocks);
        return inFlight + newRecords;
    }

    /// <summary>
    /// Hashes the keys of a batch. An unreadable batch is delivered as it is, and its consumer detects the damage.
    /// </summary>
    private static void HashKeys(
        SharePartition partition, IRecordsSource slice, RecordBatchHeader header, int position) =>
        BatchRecords.TryVisit(slice, position, header, (in RecordBatchHeader _, in RecordView record, long offset) =>
        {
            if (record.HasKey)
            {
                partition.SetKeyHash(offset, XxHash3.HashToUInt64(record.Key));
            }
        });

    /// <summary>
    /// Called after each change: persists the change, and sets the timer earlier if it would fire too late.
    /// </summary>
    private Task<ErrorCode> PersistAndUpdateTimer()
    {
        if (_partition is not { } partition)
        {
            return Task.FromResult(ErrorCode.None);
        }

        // A timer that fires too early sets itself again. Scan the records in flight only if the timer could be late.
        var mayTimerBeLate = _timerDueMs == long.MaxValue || partition.BackoffCount != _timedBackoffCount;
        _timedBackoffCount = partition.BackoffCount;
        if (partition.RangeCount > 0 && mayTimerBeLate)
        {
            SetTimer(partition, NowMs);
        }

        return partition.HasChanges ? _writer.ScheduleWrite() : Task.FromResult(ErrorCode.None);
    }

    private void SetTimer(SharePartition partition, long nowMs)
    {
        if (partition.NextDueMs(nowMs) is { } dueMs && dueMs < _timerDueMs)
        {
            _timerDueMs = dueMs;
            _timer.Change(TimeSpan.FromMilliseconds(Math.Max(1, dueMs - nowMs)), Timeout.InfiniteTimeSpan);
        }
    }

    private void ExpireLocks()
    {
        lock (_gate)
        {
            _timerDueMs = long.MaxValue;
            if (_partition is null || Error != ErrorCode.None)
            {
                return;
            }

            _partition.Expire(NowMs);
            PersistAndUpdateTimer();
        }

        Waiters.Wake();
    }

    /// <summary>
    /// Writes pending dead letters, and then takes the state changes to persist. In this order, a crash in between can
    /// duplicate dead letters but cannot lose them.
    /// </summary>
    private async Task<ShareChange?> TakeChangesAsync()
    {
        List<DeadLetter> letters;
        lock (_gate)
        {
            letters = _partition!.TakeDeadLetters();
        }

        if (letters.Count > 0)
        {
            var writtenEndOffset = await _deadLetters.WriteAsync(Id, Replica, letters, _writtenLetters);
            lock (_gate)
            {
                var now = NowMs;
                _partition.SettleDeadLetters(letters, writtenEndOffset, now);
                SetTimer(_partition, now);
            }

            Waiters.Wake();
        }

        lock (_gate)
        {
            // The record of a failed dead letter may have been accepted or deleted since, or has a new leader.
            var lastSettled = Error == ErrorCode.None ? _partition.StartOffset - 1 : long.MaxValue;
            _broker.DeadLetterFailures.ClearRange(Id, last: lastSettled);
            _writtenLetters.RemoveWhere(letter => letter.Offset <= lastSettled);
            return _partition.TakeChanges();
        }
    }

    private async Task LoadStateAsync()
    {
        try
        {
            var (error, start, batches) = await _writer.ReadAsync();
            if (error == ErrorCode.None && start < 0)
            {
                // The group's first fetch decides the start offset. Persist it, so that no later leader decides again.
                if (await ChooseInitialOffsetAsync() is not { } initialOffset)
                {
                    _broker.Replicas.Tiers?.WakeUp();
                    End(ErrorCode.NotLeaderOrFollower);
                    return;
                }

                start = initialOffset;
                error = await _writer.WriteAsync(new ShareChange(start, CompleteCount: 0, Batches: []));
            }

            if (error != ErrorCode.None)
            {
                End(error);
                return;
            }

            lock (_gate)
            {
                _partition = new SharePartition(_settings.LimitsOf(_broker.Image, Id.Group), start, batches);
            }

            Waiters.Wake();
        }
        catch (LogIOException)
        {
            End(ErrorCode.KafkaStorageError);
        }
        catch (ObjectDisposedException)
        {
            // The log has moved to another directory.
            End(ErrorCode.NotLeaderOrFollower);
        }
        catch (Exception e)
        {
            End(ReportFailure(e));
        }
    }

    /// <returns>Null while tiered storage must be searched, and is not listed yet.</returns>
    private async Task<long?> ChooseInitialOffsetAsync()
    {
        var reset = ShareGroupSettings.OffsetResetOf(_broker.Image, Id.Group);
        if (reset == "earliest")
        {
            // While the start is unknown, 0 stands for it.
            return Math.Max(0, Replica.StartOffset);
        }

        const string ByDuration = "by_duration:";
        if (reset.StartsWith(ByDuration, StringComparison.Ordinal))
        {
            var nowMs = _broker.Replicas.RecordTime.GetUtcNow().ToUnixTimeMilliseconds();
            var duration = System.Xml.XmlConvert.ToTimeSpan(reset[ByDuration.Length..]);
            var sinceMs = nowMs - (long)duration.TotalMilliseconds;
            // The duration may reach back before 1970.
            return await FindOffsetByTimestampAsync(Math.Max(0, sinceMs));
        }

        return Replica.HighWatermark;
    }

    private async Task<long?> FindOffsetByTimestampAsync(long timestampMs)
    {
        var log = Replica.Log;
        var end = Replica.HighWatermark;
        var found = log.FindByTimestamp(timestampMs, end);
        if (log.Settings.RemoteStorageEnable)
        {
            if (Replica.Tier is not { } tier)
            {
                return null;
            }

            var older = await tier.FindByTimestampAsync(timestampMs, log.LogStartOffset, CancellationToken.None);
            found = older.IsFound ? older : found;
        }

        return found.IsFound ? found.Offset : end;
    }

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "Share group {Group} has failed on {Partition}; its next fetch begins with the state that is written down")]
    private static partial void Failed(ILogger logger, Exception exception, string group, TopicPartition partition);
}
