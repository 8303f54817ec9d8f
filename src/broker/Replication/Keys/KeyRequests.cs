using Akka.Actor;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>The outcome of a read or an append by key.</summary>
/// <param name="Version">The key's version; also with <see cref="KeyIndexes.Conflict"/>.</param>
/// <param name="NextVersion">Where a read continues; -1 if it is complete.</param>
public readonly record struct KeyResult(ErrorCode Error, string? Message = null, long Version = KeyVersion.None, long NextVersion = -1);

/// <summary>A validated batch whose records all have one key.</summary>
/// <param name="AppendId">Null if the batch has none.</param>
/// <param name="IsIdNew">Whether the id was made for this append, so that only a retry can have it.</param>
public sealed record KeyAppend(Memory<byte> Batch, int RecordCount, KeyHash Key, KeyHash? AppendId, bool IsIdNew, long ExpectedVersion);

/// <summary>Takes one record of a read by key.</summary>
/// <returns>Whether more records are wanted.</returns>
public delegate bool KeyRecordSink(in RecordBatchHeader header, in RecordView record);

/// <summary>Reads and conditional appends by key, on the partitions that this broker leads. Both are linearizable.</summary>
/// <remarks>
/// An append looks its key up here, where it may wait for a disk. The actor then only checks in memory that nothing has changed since
/// (<see cref="KeyGuard"/>). A response that no commit confirms needs the <see cref="ILeaderLease"/>, because another broker may lead by now.
/// </remarks>
public sealed class KeyRequests
{
    /// <summary>As the first version of a read: only the latest record.</summary>
    public const long Latest = -1;

    /// <summary>One read stops after this much work, even without a record, because it runs on the thread of its connection.</summary>
    private const int MaxBytesRead = 8 << 20, MaxEntriesRead = 10_000;

    /// <summary>Later requests of the connection wait too, so a longer wait is left to the client's retries.</summary>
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
        var began = _time.GetTimestamp();
        try
        {
            for (var mustSeeEnd = false; ; mustSeeEnd = true)
            {
                var log = replica.Log;
                var (start, end) = await IndexAsync(replica, log, mustSeeEnd ? log.LogEndOffset : CommittedEnd(log));
                if (await DecideAsync(replica, log, epoch, append, start, end) is { } decided) return decided;

                var completion = new AppendCompletion();
                var condition = new KeyCondition(append.Key, append.AppendId, end, append.ExpectedVersion == KeyVersion.Any);
                replica.Actor.Tell(
                    new ReplicaActor.Append(append.Batch, Acks: -1, completion, timeoutMs, epoch) { Condition = condition }, ActorRefs.NoSender);
                var outcome = await completion.Task;
                if (outcome.Error == ErrorCode.None) return new KeyResult(ErrorCode.None, Version: outcome.BaseOffset + append.RecordCount - 1);
                if (outcome.MayBeWritten)
                {
                    return new KeyResult(
                        ErrorCode.NotEnoughReplicasAfterAppend, $"The append may be stored, and be committed later ({outcome.Error}).");
                }
                if (outcome.Error != KeyCondition.Changed) return new KeyResult(outcome.Error, outcome.Message);
                if (_time.GetElapsedTime(began) > MaxWait) throw KeyView.NotIndexed(replica);
            }
        }
        catch (Exception error) when (FailureOf(error) is { } failure)
        {
            return failure;
        }
    }

    /// <summary>Passes the committed records of a key to a sink, ascending. With an error, they must be discarded.</summary>
    /// <param name="fromVersion">The lowest offset, or <see cref="Latest"/>.</param>
    /// <param name="sink">Null to read only the version.</param>
    public async ValueTask<KeyResult> ReadAsync(Replica replica, KeyHash key, long fromVersion, KeyRecordSink? sink)
    {
        var log = replica.Log;
        var epoch = replica.Leadership.Epoch;
        try
        {
            var highWatermark = log.HighWatermark;
            var committedEnd = CommittedEnd(log);
            var (start, _) = await IndexAsync(replica, log, committedEnd);
            using var view = new KeyView(replica, log, key, start, _time);
            if (highWatermark < committedEnd && view.FindLast(key, committedEnd)?.Offset >= log.LastStableOffset(highWatermark))
            {
                await WhenCommittedAsync(replica, epoch, committedEnd);
                highWatermark = committedEnd;
            }

            // Records behind an open transaction of another key are returned, so that a writer can read what it has appended.
            var below = view.FindTransactional(log.LastStableOffset(highWatermark), highWatermark) ?? highWatermark;
            var latest = await view.FindLatestAsync(below);
            var next = sink is null || latest is not { } last ? -1 : await SendAsync(view, fromVersion, last, sink);
            if (latest is null) await WhenDeletedAsync(replica, epoch, start);
            ConfirmLeadership(replica, log, epoch);
            return new KeyResult(ErrorCode.None, null, latest?.Offset ?? start - 1, next);
        }
        catch (Exception error) when (FailureOf(error) is { } failure)
        {
            return failure;
        }
    }

    /// <summary>No record from here on has been acknowledged. A new leader's high watermark may lag behind that of its predecessor.</summary>
    private static long CommittedEnd(Log log) =>
        Math.Max(log.HighWatermark, log.LeaderEpochs.Starts is [.., var latest] ? latest.StartOffset : 0);

    private static KeyResult? FailureOf(Exception error) => error switch
    {
        KeyRequestException refused => new KeyResult(refused.Error, refused.Detail),
        LogIOException => new KeyResult(ErrorCode.KafkaStorageError),
        InvalidDataException => new KeyResult(ErrorCode.CorruptMessage, error.Message),
        _ => null,
    };

    /// <returns>The version at which to continue; -1 after the last record.</returns>
    private async ValueTask<long> SendAsync(KeyView view, long fromVersion, KeyEntry last, KeyRecordSink sink)
    {
        var below = last.Offset + 1;
        var count = 0;
        var began = _time.GetTimestamp();
        foreach (var entry in fromVersion == Latest ? [last] : view.Entries(view.SkipCompacted(fromVersion, below), below))
        {
            await view.MoveToAsync(entry);
            var wantsMore = !view.TryRead(entry, out var record) || sink(view.Header, record);
            // Each record in tiered storage may take a download of its own.
            var isEnough = view.BytesRead >= MaxBytesRead || ++count >= MaxEntriesRead || _time.GetElapsedTime(began) > MaxWait;
            if (entry.Offset < last.Offset && (!wantsMore || isEnough)) return entry.Offset + 1;
        }
        return -1;
    }

    /// <returns>Null if the batch is to be appended, as far as the log below <paramref name="end"/> shows.</returns>
    private async ValueTask<KeyResult?> DecideAsync(Replica replica, Log log, int epoch, KeyAppend append, long start, long end)
    {
        using var view = new KeyView(replica, log, append.Key, start, _time);
        var pending = log.FirstUnstableOffset is { } unstable ? view.FindTransactional(unstable, end) : null;
        var expected = append.ExpectedVersion;
        var version = KeyVersion.None;
        var matches = pending is null;
        if (matches && expected != KeyVersion.Any)
        {
            var latest = await view.FindLatestAsync(end);
            version = latest?.Offset ?? start - 1;
            matches = expected == version || (expected == KeyVersion.None && latest is null);
        }

        // The first attempt of an append has changed the version, so a retry cannot match it.
        var mayBeRetry = !matches || expected == KeyVersion.Any || !append.IsIdNew;
        var first = mayBeRetry && append.AppendId is { } id ? await view.FindAppendAsync(id, end) : null;
        if (first is null && matches) return null;
        if (first is null && pending is not null)
        {
            return new KeyResult(
                ErrorCode.ConcurrentTransactions, $"The key has a record at offset {pending} in a transaction that is not stable yet.");
        }

        version = first?.Offset ?? version;
        await (version < start ? WhenDeletedAsync(replica, epoch, start) : WhenCommittedAsync(replica, epoch, version + 1));
        ConfirmLeadership(replica, log, epoch);
        return new KeyResult(first is null ? KeyIndexes.Conflict : ErrorCode.None, Version: version);
    }

    /// <returns>The partition's first offset, and how far its log is indexed: at least up to <paramref name="wanted"/>.</returns>
    private async ValueTask<(long Start, long End)> IndexAsync(Replica replica, Log log, long wanted)
    {
        string? failure = null;
        for (var attempt = 0; attempt < 3 && failure is null; attempt++)
        {
            var start = replica.StartOffset;
            if (start >= 0 && log.Keys.TryCatchUp(start, wanted) is >= 0 and var end)
            {
                _maintenance.FlushIfDue(replica, log.Keys);
                return (start, end);
            }

            var advancing = _maintenance.AdvanceAsync(replica);
            await ((Task)advancing).WaitAsync(MaxWait, _time).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (!advancing.IsCompleted) break;
            failure = await advancing;
        }
        throw KeyView.NotIndexed(replica, failure);
    }

    private ValueTask WhenCommittedAsync(Replica replica, int epoch, long end) =>
        WhenAsync(replica, epoch, () => replica.HighWatermark >= end);

    /// <summary>A key without records has its version from the log start, which no successor may move back. A tier has one start.</summary>
    private ValueTask WhenDeletedAsync(Replica replica, int epoch, long start) =>
        WhenAsync(replica, epoch, () => start == 0 || replica.Log.Settings.RemoteStorageEnable || _lease.IsDeletedEverywhere(replica, start));

    private async ValueTask WhenAsync(Replica replica, int epoch, Func<bool> holds)
    {
        if (holds()) return;
        using var timeout = new CancellationTokenSource(MaxWait, _time);
        try
        {
            if (!await replica.WhenAsync(holds, epoch, timeout.Token))
            {
                throw new KeyRequestException(ErrorCode.NotLeaderOrFollower);
            }
        }
        catch (OperationCanceledException)
        {
            throw new KeyRequestException(ErrorCode.OffsetNotAvailable, "The key's version waits for slow or missing replicas.");
        }
    }

    /// <summary>Call it after the log was read. In another epoch, it may have been truncated meanwhile.</summary>
    private void ConfirmLeadership(Replica replica, Log log, int epoch)
    {
        if (replica.Leadership is not { IsLeader: true } leadership || leadership.Epoch != epoch || replica.Log != log
            || !_lease.MayRespond(replica, epoch))
        {
            throw new KeyRequestException(ErrorCode.NotLeaderOrFollower);
        }
    }
}
