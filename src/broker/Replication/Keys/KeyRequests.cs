using Akka.Actor;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>The outcome of a read or an append by key.</summary>
/// <param name="Version">The key's version; also with <see cref="KeyIndexes.Conflict"/>.</param>
/// <param name="NextVersion">Where a read continues; -1 if it is complete.</param>
public readonly record struct KeyResult(
    ErrorCode Error, string? Message = null, long Version = KeyVersion.None, long NextVersion = -1)
{
    /// <summary>How an append differs from the stored one with its id.</summary>
    public AppendDifference Difference { get; init; }
}

/// <summary>A validated batch whose records all have one key.</summary>
/// <param name="AppendId">Null if the batch has none.</param>
/// <param name="IsIdNew">
/// Whether the append id was generated for this append, so that only its retries share it.
/// </param>
public sealed record KeyAppend(
    Memory<byte> Batch, int RecordCount, KeyHash Key, KeyHash? AppendId, bool IsIdNew, long ExpectedVersion)
{
    /// <summary>Whether the log has forked since the expected version was read, so that it must not match.</summary>
    public bool IsVersionLost { get; init; }
}

/// <summary>Takes one record of a read by key.</summary>
/// <returns>Whether more records are wanted.</returns>
public delegate bool KeyRecordSink(in RecordBatchHeader header, in RecordView record);

/// <summary>
/// Reads and conditional appends by key, on the partitions that this broker leads. Both are linearizable.
/// </summary>
/// <remarks>
/// An append looks up its key in this class, which may wait for the disk. The replica's actor then only checks in
/// memory that nothing has changed since (<see cref="KeyGuard"/>). A commit proves that this broker still leads. A
/// response without a commit needs the <see cref="ILeaderLease"/> instead, because another broker may have taken over.
/// </remarks>
public sealed class KeyRequests
{
    /// <summary>Pass this as a read's first version to get only the key's latest record.</summary>
    public const long Latest = -1;

    // One read stops after this much work, even without a record, because it runs on the thread of its connection.
    private const int MaxBytesRead = 8 << 20;
    private const int MaxEntriesRead = 10_000;

    private const int MaxCatchUpAttempts = 3;

    /// <summary>The <see cref="KeyResult.NextVersion"/> of a complete read.</summary>
    private const long NoNextVersion = -1;

    /// <summary>
    /// Kept short, because a wait blocks the connection's later requests. The client retries instead.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private readonly KeyIndexMaintenance _maintenance;
    private readonly ILeaderLease _lease;
    private readonly TimeProvider _time;

    internal KeyRequests(KeyIndexMaintenance maintenance, ILeaderLease lease, TimeProvider time)
    {
        _maintenance = maintenance;
        _lease = lease;
        _time = time;
    }

    /// <summary>Appends the batch if its key has the expected version, and waits for the commit.</summary>
    public async ValueTask<KeyResult> AppendAsync(Replica replica, KeyAppend append, int timeoutMs)
    {
        var epoch = replica.Leadership.Epoch;
        var startedAt = _time.GetTimestamp();
        try
        {
            var isRetry = false;
            while (true)
            {
                var log = replica.Log;
                // A retry must see the records that failed the condition, which may not be committed yet.
                var requiredEnd = isRetry ? log.LogEndOffset : GetMaxCommittedEnd(log);
                var (start, end) = await CatchUpIndexAsync(replica, log, requiredEnd);
                if (await FindConflictOrDuplicateAsync(replica, log, epoch, append, start, end) is { } result)
                {
                    return result;
                }

                var completion = new AppendCompletion();
                var condition =
                    new KeyCondition(append.Key, append.AppendId, end, append.ExpectedVersion == KeyVersion.Any);
                replica.Actor.Tell(
                    new ReplicaActor.Append(append.Batch, Acks: -1, completion, timeoutMs, epoch)
                    {
                        Condition = condition,
                    },
                    ActorRefs.NoSender);
                var outcome = await completion.Task;
                if (outcome.Error == ErrorCode.None)
                {
                    return new KeyResult(ErrorCode.None, Version: outcome.BaseOffset + append.RecordCount - 1);
                }

                if (outcome.MayBeWritten)
                {
                    return new KeyResult(
                        ErrorCode.NotEnoughReplicasAfterAppend,
                        $"The append may be stored, and be committed later ({outcome.Error}).");
                }

                if (outcome.Error != KeyCondition.Changed)
                {
                    return new KeyResult(outcome.Error, outcome.Message);
                }

                if (_time.GetElapsedTime(startedAt) > MaxWait)
                {
                    throw KeyView.CreateNotIndexedError(replica);
                }

                isRetry = true;
            }
        }
        catch (Exception error) when (ToErrorResult(error) is { } failure)
        {
            return failure;
        }
    }

    /// <summary>
    /// Passes a key's committed records to a sink in offset order. On an error, the caller must discard those records.
    /// </summary>
    /// <param name="fromVersion">The lowest offset, or <see cref="Latest"/>.</param>
    /// <param name="sink">Null to read only the version.</param>
    public async ValueTask<KeyResult> ReadAsync(Replica replica, KeyHash key, long fromVersion, KeyRecordSink? sink)
    {
        var log = replica.Log;
        var epoch = replica.Leadership.Epoch;
        try
        {
            var highWatermark = log.HighWatermark;
            var committedEnd = GetMaxCommittedEnd(log);
            var (start, _) = await CatchUpIndexAsync(replica, log, committedEnd);
            using var view = new KeyView(replica, log, key, start, _time);
            var mayMissAcknowledgedRecord = highWatermark < committedEnd
                && view.FindLast(key, committedEnd) is { } lastEntry
                && lastEntry.Offset >= log.LastStableOffset(highWatermark);
            if (mayMissAcknowledgedRecord)
            {
                await WaitForCommitAsync(replica, epoch, committedEnd);
                highWatermark = committedEnd;
            }

            // Records behind an open transaction of another key are returned, so that a writer can read what it has
            // appended.
            var visibleEnd = view.FindTransactional(log.LastStableOffset(highWatermark), highWatermark)
                ?? highWatermark;
            var latest = await view.FindLatestAsync(visibleEnd);
            var nextVersion = NoNextVersion;
            if (latest is null)
            {
                await WaitForReplicatedLogStartAsync(replica, epoch, start);
            }
            else if (sink is not null)
            {
                nextVersion = await SendRecordsToSinkAsync(view, fromVersion, latest.Value, sink);
            }

            ConfirmLeadership(replica, log, epoch);
            return new KeyResult(ErrorCode.None, Message: null, Version: latest?.Offset ?? start - 1, nextVersion);
        }
        catch (Exception error) when (ToErrorResult(error) is { } failure)
        {
            return failure;
        }
    }

    /// <summary>
    /// An upper bound of the acknowledged offsets. A new leader's high watermark may lag behind its predecessor's, so
    /// all records before the current leader epoch count as possibly acknowledged.
    /// </summary>
    private static long GetMaxCommittedEnd(Log log)
    {
        var highWatermark = log.HighWatermark;
        var epochStartOffset = log.LeaderEpochs.Starts is [.., var latest] ? latest.StartOffset : 0;
        return Math.Max(highWatermark, epochStartOffset);
    }

    private static KeyResult? ToErrorResult(Exception error) => error switch
    {
        KeyRequestException rejection => new KeyResult(rejection.Error, rejection.Detail),
        LogIOException => new KeyResult(ErrorCode.KafkaStorageError),
        InvalidDataException => new KeyResult(ErrorCode.CorruptMessage, error.Message),
        _ => null,
    };

    /// <returns>The version at which to continue; -1 after the last record.</returns>
    private async ValueTask<long> SendRecordsToSinkAsync(
        KeyView view, long fromVersion, KeyEntry last, KeyRecordSink sink)
    {
        var end = last.Offset + 1;
        var entriesRead = 0;
        var startedAt = _time.GetTimestamp();
        var entries = fromVersion == Latest ? [last] : view.EnumerateEntries(view.SkipCompacted(fromVersion, end), end);
        foreach (var entry in entries)
        {
            await view.MoveToAsync(entry);
            var wantsMore = true;
            if (view.TryRead(entry, out var record))
            {
                wantsMore = sink(view.Header, record);
            }

            entriesRead++;
            // Time is limited too, because each record in tiered storage may take a download of its own.
            var hasReachedLimit = view.BytesRead >= MaxBytesRead
                || entriesRead >= MaxEntriesRead
                || _time.GetElapsedTime(startedAt) > MaxWait;
            var mustStop = !wantsMore || hasReachedLimit;
            if (mustStop && entry.Offset < last.Offset)
            {
                return entry.Offset + 1;
            }
        }

        return NoNextVersion;
    }

    /// <returns>Null if the batch is to be appended, as far as the log below <paramref name="end"/> shows.</returns>
    private async ValueTask<KeyResult?> FindConflictOrDuplicateAsync(
        Replica replica, Log log, int epoch, KeyAppend append, long start, long end)
    {
        using var view = new KeyView(replica, log, append.Key, start, _time);
        long? unstableOffset = null;
        if (log.FirstUnstableOffset is { } firstUnstableOffset)
        {
            unstableOffset = view.FindTransactional(firstUnstableOffset, end);
        }

        var expected = append.ExpectedVersion;
        var version = KeyVersion.None;
        var versionMatches = unstableOffset is null;
        if (versionMatches && expected != KeyVersion.Any)
        {
            var latest = await view.FindLatestAsync(end);
            version = latest?.Offset ?? start - 1;
            var isAbsentAsExpected = expected == KeyVersion.None && latest is null;
            var isSameVersion = expected == version && !append.IsVersionLost;
            versionMatches = isSameVersion || isAbsentAsExpected;
        }

        // If an earlier attempt of this append succeeded, it changed the key's version, so its retry sees a mismatch.
        var mayBeRetry = !versionMatches || expected == KeyVersion.Any || !append.IsIdNew;
        KeyEntry? firstAttempt = null;
        if (mayBeRetry && append.AppendId is { } appendId)
        {
            firstAttempt = await view.FindAppendAsync(appendId, end);
        }

        if (firstAttempt is null && versionMatches)
        {
            return null;
        }

        if (firstAttempt is null && unstableOffset is not null)
        {
            return new KeyResult(
                ErrorCode.ConcurrentTransactions,
                $"The key has a record at offset {unstableOffset} in a transaction that is not stable yet.");
        }

        version = firstAttempt?.Offset ?? version;
        if (version < start)
        {
            await WaitForReplicatedLogStartAsync(replica, epoch, start);
        }
        else
        {
            await WaitForCommitAsync(replica, epoch, version + 1);
        }

        var difference = AppendDifference.None;
        if (firstAttempt is not null && !append.IsIdNew)
        {
            difference = await AppendComparison.CompareAsync(view, append, version);
        }

        ConfirmLeadership(replica, log, epoch);
        var error = firstAttempt is null ? KeyIndexes.Conflict : ErrorCode.None;
        return new KeyResult(error, Version: version) { Difference = difference };
    }

    /// <returns>
    /// The partition's first offset, and how far its log is indexed: at least up to <paramref name="requiredEnd"/>.
    /// </returns>
    private async ValueTask<(long Start, long End)> CatchUpIndexAsync(Replica replica, Log log, long requiredEnd)
    {
        string? failure = null;
        for (var attempt = 0; attempt < MaxCatchUpAttempts && failure is null; attempt++)
        {
            var start = replica.StartOffset;
            if (start >= 0)
            {
                var end = log.Keys.TryCatchUp(start, requiredEnd);
                if (end >= 0)
                {
                    _maintenance.FlushIfDue(replica, log.Keys);
                    return (start, end);
                }
            }

            var advancing = _maintenance.AdvanceAsync(replica);
            await ((Task)advancing).WaitAsync(MaxWait, _time).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (!advancing.IsCompleted)
            {
                break;
            }

            failure = await advancing;
        }
        throw KeyView.CreateNotIndexedError(replica, failure);
    }

    private ValueTask WaitForCommitAsync(Replica replica, int epoch, long end) =>
        WaitForConditionAsync(replica, epoch, () => replica.HighWatermark >= end);

    /// <summary>
    /// Waits until no future leader can have a lower log start offset. The version of a key without records is derived
    /// from that offset, and must not decrease.
    /// </summary>
    /// <remarks>
    /// A tiered partition needs no wait, because all its replicas share the start of the tiered storage.
    /// </remarks>
    private ValueTask WaitForReplicatedLogStartAsync(Replica replica, int epoch, long start) =>
        WaitForConditionAsync(
            replica,
            epoch,
            () => start == 0 || replica.Log.Settings.RemoteStorageEnable || _lease.IsDeletedEverywhere(replica, start));

    private async ValueTask WaitForConditionAsync(Replica replica, int epoch, Func<bool> condition)
    {
        if (condition())
        {
            return;
        }

        using var timeout = new CancellationTokenSource(MaxWait, _time);
        try
        {
            if (!await replica.WaitWhileLeadingAsync(condition, epoch, timeout.Token))
            {
                throw new KeyRequestException(ErrorCode.NotLeaderOrFollower);
            }
        }
        catch (OperationCanceledException)
        {
            throw new KeyRequestException(
                ErrorCode.OffsetNotAvailable, "The key's version waits for slow or missing replicas.");
        }
    }

    /// <summary>
    /// Throws unless this broker still leads in the same epoch. Call this after reading the log, because a leader
    /// change may have truncated the log during the read.
    /// </summary>
    private void ConfirmLeadership(Replica replica, Log log, int epoch)
    {
        var leadsInEpoch = replica.Leadership is { IsLeader: true } leadership && leadership.Epoch == epoch;
        if (!leadsInEpoch || replica.Log != log || !_lease.MayRespond(replica, epoch))
        {
            throw new KeyRequestException(ErrorCode.NotLeaderOrFollower);
        }
    }
}
