using Akka.Event;
using Milena.Model;
using Milena.Storage;
using static Milena.Replication.ReplicaActor;

namespace Milena.Replication;

/// <summary>
/// Applies the leader's fetch responses to a follower's log: appends batches, or truncates where the logs diverge.
/// </summary>
/// <remarks>A response is ignored if the replica's role or fetch position has changed since the fetch.</remarks>
internal sealed class FollowerAppends(
    ReplicaHost host,
    Replica replica,
    ReplicaRole role,
    FollowerRole follower,
    ReplicaRetention retention,
    ILoggingAdapter logger)
{
    /// <summary>
    /// Whether an empty log without leader epochs starts above the leader's log start offset, and so would miss
    /// records. An empty log that knows its last epoch is different: it had those records and deleted them before its
    /// leader did. It continues, and its end must not move back, because the leader may already count it as in sync.
    /// The same holds at <see cref="Replica.KeptPosition"/>.
    /// </summary>
    public static bool StartsAboveLeader(Replica replica, FetchPosition position, long leaderLogStartOffset)
    {
        if (replica.FindKeptPosition(position) is not null)
        {
            return false;
        }

        var history = replica.History;
        var isEmptyWithoutEpochs = history is { Epochs.Latest: null }
            && history.LogStartOffset == replica.Log.LogEndOffset;
        return isEmptyWithoutEpochs && leaderLogStartOffset < history.LogStartOffset;
    }

    public void OnAppendFetched(AppendFetched fetched)
    {
        if (GetResultIfStale(fetched.At, replica.Log.LogEndOffset) is { } stale)
        {
            fetched.Reply.SetResult(stale);
            return;
        }

        try
        {
            ReplyToFetcher(fetched.Reply, AppendFetchedBatches(fetched));
        }
        catch (LogIOException e)
        {
            OnWriteFailed(fetched.Reply, e);
        }
    }

    public async Task OnAppendCompactedAsync(AppendCompacted compacted)
    {
        var fetched = compacted.Fetched;
        var isCurrent = GetResultIfStale(fetched.At, replica.Log.LogEndOffset) is null;
        try
        {
            if (isCurrent && !LacksDiskSpace(fetched.Batches.Span))
            {
                await host.Logs.SetCopiedCompactionEndAsync(replica.Log, compacted.CompactionEnd);
                follower.ConfirmCopiedCompaction();
            }
        }
        catch (LogIOException e)
        {
            OnWriteFailed(fetched.Reply, e);
            return;
        }

        OnAppendFetched(fetched);
        if (follower.IsPausedToFlush)
        {
            await follower.FlushAndResumeAsync();
        }
    }

    public Task OnTruncateAsync(Truncate truncate) => ChangeLogUnlessStaleAsync(
        truncate.At,
        truncate.Reply,
        () => truncate.At.IsProbe ? CheckUnfinishedCopyAsync(truncate) : TruncateWhereLogsDivergeAsync(truncate));

    public Task OnStartOverAsync(StartOver start) => ChangeLogUnlessStaleAsync(start.At, start.Reply, async () =>
    {
        var leaderStart = start.LeaderLogStartOffset;
        var startsAboveLeader = StartsAboveLeader(replica, start.At, leaderStart);
        if (startsAboveLeader && MayBeElected())
        {
            replica.KeptPosition = start.At with { LastEpoch = AssumeLastEpoch(start.At) };
        }
        else if (startsAboveLeader || leaderStart > replica.Log.LogEndOffset)
        {
            logger.Warning(
                "{0}: the leader of epoch {1} starts at {2}, outside this log, which ends at {3} and starts over there",
                replica.TopicPartition, start.At.LeaderEpoch, leaderStart, replica.Log.LogEndOffset);
            await retention.TruncateAsync(log => log.StartOverInEpoch(start.At.LeaderEpoch, leaderStart));
        }
    });

    public Task OnAdoptPurgedAsync(AdoptPurged adopt) => ChangeLogUnlessStaleAsync(adopt.At, adopt.Reply, async () =>
    {
        if (replica.Log.Compaction.HasMissedTombstones(adopt.PurgedOffset))
        {
            logger.Warning(
                "{0}: this log ends at {1}, and the leader of epoch {2} has removed tombstones up to {3}. The partition is copied again",
                replica.TopicPartition, replica.Log.LogEndOffset, adopt.At.LeaderEpoch, adopt.PurgedOffset);
            await retention.TruncateAsync(
                log => log.StartOverInEpoch(adopt.At.LeaderEpoch, adopt.LeaderLogStartOffset));
        }

        await host.Logs.AdoptPurgedOffsetAsync(replica.Log, adopt.PurgedOffset);
        // The response's records were dropped. Name the partition in the next fetch, because only then does the fetch
        // session send them again.
        host.Fetchers.ReportLogStart(replica);
    });

    /// <summary>
    /// The latest epoch that can have written below the end of an empty log. If a later epoch began below that end,
    /// the leader tells this follower to truncate there.
    /// </summary>
    private int AssumeLastEpoch(FetchPosition position)
    {
        var previousEpoch = position.LeaderEpoch - 1;
        var startOver = replica.Log.LastStartOver;
        return startOver.EndOffset >= position.Offset ? Math.Min(startOver.Epoch, previousEpoch) : previousEpoch;
    }

    private bool MayBeElected() =>
        host.Metadata.RegistrationOf(replica.Id) is not { } registration
        || registration.Holders.Contains(replica.Id.BrokerId);

    private FollowResult AppendFetchedBatches(AppendFetched fetched)
    {
        var log = replica.Log;
        var batches = fetched.Batches.Span;
        if (batches.IsEmpty)
        {
            // Stop waiting for disk space when this follower lacks nothing, for example after its leader has deleted
            // all that it could not copy. Otherwise it would leave the ISR each time it is added again. The high
            // watermark is checked because a throttle also causes empty responses.
            if (replica.WaitsForDiskSpace && fetched.HighWatermark <= log.LogEndOffset)
            {
                follower.ResumeWithDiskSpace();
            }
        }
        else if (LacksDiskSpace(batches))
        {
            AdoptLeaderOffsets(fetched);
            follower.PauseForDiskSpace();
            return default;
        }
        else
        {
            AlignEmptyLog(batches);
            var result = log.AppendCopy(batches, fetched.At.LeaderEpoch, fetched.Age);
            if (result.Error != ErrorCode.None)
            {
                logger.Warning("{0} in epoch {1}: the leader's batches at offset {2} are rejected: {3}",
                    replica.TopicPartition, fetched.At.LeaderEpoch, fetched.At.Offset, result.Message);
                return new FollowResult(result.Error, Next: null, result.Message);
            }

            log.EvictReplicatedBytes(batches.Length);
            host.Traffic.CountReplicated(replica.TopicPartition.Topic, batches.Length);
        }

        AdoptLeaderOffsets(fetched);
        host.Logs.FlushIfDue(log);
        follower.PauseIfJoining(fetched.HighWatermark);
        if (log.MustFlush)
        {
            return new FollowResult { Flushed = host.Logs.FlushRecordsAsync(log) };
        }

        return default;
    }

    private bool LacksDiskSpace(ReadOnlySpan<byte> batches)
    {
        // Copy transaction markers even if the disk is short of space, because an open transaction blocks all
        // READ_COMMITTED consumers. If the leader is short of space too, it sends only markers.
        var isMarker = RecordBatchHeader.TryRead(batches, out var first) == ErrorCode.None && first.IsControl;
        if (isMarker)
        {
            return false;
        }

        var shortage = host.DiskSpace.ShortageFor(replica.Log, batches.Length);
        return shortage is { StopsFollowers: true } && !TopicNames.IsInternal(replica.TopicPartition.Topic);
    }

    /// <summary>
    /// If the leader's log starts inside a batch, the leader sends the whole batch. An empty log then starts at that
    /// batch's base offset.
    /// </summary>
    private void AlignEmptyLog(ReadOnlySpan<byte> batches)
    {
        var log = replica.Log;
        var isEmpty = log.LogStartOffset == log.LogEndOffset;
        if (!isEmpty || RecordBatchHeader.TryRead(batches, out var first) != ErrorCode.None)
        {
            return;
        }

        if (first.BaseOffset < log.LogEndOffset && log.LogEndOffset <= first.LastOffset)
        {
            log.TruncateFullyAndStartAt(first.BaseOffset);
            retention.ScheduleFileDeletion();
        }
    }

    private void AdoptLeaderOffsets(AppendFetched fetched)
    {
        replica.AdvanceHighWatermark(Math.Min(fetched.HighWatermark, replica.Log.LogEndOffset));
        role.MarkerLosses.ReportCommitted();
        retention.FollowLogStart(Math.Min(fetched.LogStartOffset, replica.HighWatermark));
    }

    /// <param name="probed">The response to the probe of <see cref="FollowerRole.Position"/>.</param>
    private async Task CheckUnfinishedCopyAsync(Truncate probed)
    {
        var compaction = replica.Log.Compaction.CopiedEnd;
        if (probed.Epoch == compaction.Epoch && probed.EndOffset >= compaction.EndOffset)
        {
            follower.ConfirmCopiedCompaction();
            return;
        }

        // Cut first, which saves and reports the committed records that the leader lacks.
        await TruncateWhereLogsDivergeAsync(probed);
        await retention.TruncateAsync(log =>
        {
            // A replica that may be elected must not be emptied. It ends this early if it has led since the copy, or
            // after a failback.
            if (log.HasGapBelow(log.LogEndOffset) && !MayBeElected())
            {
                logger.Warning(
                    "{0}: the leader of epoch {1} lacks records below {2}, which may have replaced records that "
                    + "this compacted log lacks. The partition is copied again",
                    replica.TopicPartition, probed.At.LeaderEpoch, compaction.EndOffset);
                log.TruncateFullyAndStartAt(log.LogStartOffset);
            }
        });

        // Only now is the truncation durable.
        await host.Logs.SetCopiedCompactionEndAsync(replica.Log, EpochEnd.Unknown);
    }

    private Task TruncateWhereLogsDivergeAsync(Truncate truncate)
    {
        if (truncate.At == replica.KeptPosition)
        {
            replica.KeptPosition = truncate.At with { LastEpoch = truncate.Epoch };
        }

        var offset = Math.Clamp(FindDivergingOffset(truncate), 0, replica.Log.LogEndOffset);
        return TruncateToAsync(offset, truncate.At.LeaderEpoch);
    }

    private long FindDivergingOffset(Truncate truncate)
    {
        var localEpochEnd = replica.EndOffsetForEpoch(truncate.Epoch);
        if (localEpochEnd == EpochEnd.Unknown)
        {
            return truncate.EndOffset;
        }

        if (localEpochEnd.Epoch != truncate.Epoch)
        {
            // This log lacks the leader's epoch, so drop its later epochs first. The next fetch asks with an earlier
            // one.
            return localEpochEnd.EndOffset;
        }

        return Math.Min(localEpochEnd.EndOffset, truncate.EndOffset);
    }

    private async Task TruncateToAsync(long offset, int leaderEpoch)
    {
        var log = replica.Log;
        var end = log.LogEndOffset;
        var highWatermark = log.HighWatermark;
        var hasOnlyStartedOver = log.LogStartOffset == end && replica.History.Epochs.Latest is null;
        if (offset == end)
        {
            // No records are removed, only leader epochs that have none.
            log.TruncateTo(offset);
            return;
        }

        var isFailback = IsFailbackTruncation(offset);
        var losesRecords = !isFailback && CutsCommittedRecords(offset, leaderEpoch);
        await host.Logs.TruncateAsync(log, _ =>
        {
            if (losesRecords)
            {
                SaveAndReportLoss(offset, leaderEpoch);
            }

            if (MayLackCompactedRecords(offset, isFailback, losesRecords))
            {
                log.TruncateFullyAndStartAt(log.LogStartOffset);
                return;
            }

            log.TruncateTo(offset);
            // The cleaner may have replaced a segment between the check and the cut. After the cut, its pass fails.
            if (losesRecords && MayLackCompactedRecords(log.LogEndOffset, isFailback, losesRecords))
            {
                log.TruncateFullyAndStartAt(log.LogStartOffset);
            }
        });

        if (log.LogEndOffset < end)
        {
            retention.ScheduleFileDeletion();
            logger.Info("{0}: truncated to {1}, where it diverges from the leader of epoch {2}",
                replica.TopicPartition, log.LogEndOffset, leaderEpoch);
        }

        if (log.LogEndOffset < highWatermark && !isFailback && !hasOnlyStartedOver)
        {
            // This happens only after an unclean election, or if too many in-sync replicas lost unflushed records.
            // Follow the leader anyway: the controller has chosen it, and a replica that kept the lost records could
            // never be in sync again.
            logger.Error(
                "{0}: the leader of epoch {1} has lost committed records: this log went back to {2}, below the high watermark {3}",
                replica.TopicPartition, leaderEpoch, log.LogEndOffset, highWatermark);
        }

        // Only now, because the previous start-over must stay known while a crash can bring the old end back.
        var isEmpty = log.LogStartOffset == log.LogEndOffset;
        if (isEmpty && log.LogEndOffset > 0)
        {
            await host.Logs.SetLastStartOverAsync(log, new EpochEnd(leaderEpoch, log.LogEndOffset));
        }
    }

    /// <summary>Whether a truncation drops committed records that will not be copied again.</summary>
    private bool CutsCommittedRecords(long offset, int leaderEpoch)
    {
        // A mirror fetches lost records again. An epoch after the leader's is damage, and the leader has that batch.
        var isCopiedAgain = role.Mirror is not null || replica.History.Epochs.Latest > leaderEpoch;
        return !isCopiedAgain && Math.Max(offset, replica.Log.LogStartOffset) < replica.Log.HighWatermark;
    }

    private void SaveAndReportLoss(long offset, int leaderEpoch)
    {
        var log = replica.Log;
        // Without space for the copy, the follower keeps the records, and stays out of sync.
        log.SaveCopyFrom(offset);
        var cut = $"it cut the offsets up to {log.LogEndOffset - 1}, which the leader of epoch {leaderEpoch} lacks";
        var copy = $"files named *.log.damaged in {log.Folder} hold them";
        host.Repairs.OnCommittedRecordsCut(replica, offset, $"{cut}; {copy}");
    }

    /// <summary>
    /// Whether compaction may have removed records below the offset because of newer ones that the leader has lost.
    /// Only the leader still has the older records, so the whole log must be copied again.
    /// </summary>
    /// <remarks>Blocks on the disk.</remarks>
    private bool MayLackCompactedRecords(long offset, bool isFailback, bool losesRecords)
    {
        var log = replica.Log;
        if (isFailback)
        {
            return log.Compaction.MayBeCompactedAcross(offset);
        }

        // The cleaned offset does not show what another replica had compacted before this one copied it. That can be
        // any committed record.
        var hasCleaner = log.Settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact);
        var mayCutReplacements = offset < log.Compaction.CleanedOffset || (hasCleaner && losesRecords);
        return mayCutReplacements && log.HasGapBelow(offset);
    }

    private bool IsFailbackTruncation(long offset) =>
        host.Metadata.FindTruncation(replica.Id) is { } truncation
        && truncation.Offset == offset
        && replica.History.Epochs.Latest <= truncation.LeaderEpoch;

    private async Task ChangeLogUnlessStaleAsync(
        FetchPosition position, TaskCompletionSource<FollowResult> reply, Func<Task> change)
    {
        if (GetResultIfStale(position, follower.Position.Offset) is { } stale)
        {
            reply.SetResult(stale);
            return;
        }

        try
        {
            await change();
            ReplyToFetcher(reply, default);
        }
        catch (LogIOException e)
        {
            OnWriteFailed(reply, e);
        }
    }

    /// <returns>Null if the fetch position has the replica's leader epoch, and the expected offset.</returns>
    private FollowResult? GetResultIfStale(FetchPosition position, long expectedOffset)
    {
        if (!role.CanFollowInEpoch(position.LeaderEpoch))
        {
            return new FollowResult(ErrorCode.None, Next: null);
        }

        if (position.Offset != expectedOffset)
        {
            return new FollowResult(ErrorCode.None, follower.Position);
        }

        return null;
    }

    private void ReplyToFetcher(TaskCompletionSource<FollowResult> reply, FollowResult result)
    {
        if (result.Error == ErrorCode.None)
        {
            result = result with { Next = follower.Position };
        }

        reply.SetResult(result);
        role.NotifyChanged();
    }

    private void OnWriteFailed(TaskCompletionSource<FollowResult> reply, LogIOException error)
    {
        reply.SetResult(new FollowResult(ErrorCode.KafkaStorageError, Next: null));
        role.OnWriteFailed(error);
        // Leave the ISR, because producers wait for all in-sync replicas.
        if (!role.IsOffline)
        {
            host.StepDown(replica.Id);
        }
    }
}
