using Microsoft.Extensions.Logging;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>The end of a log that leads in an epoch, although tiered storage may continue it.</summary>
internal sealed record UncheckedTail(int LeaderEpoch, LogTail Tail);

/// <summary>
/// The step of a takeover that compares the log's end with tiered storage. A log that ends below the store's end has
/// lost records that the store still has. If it continued there, its new records would replace them.
/// </summary>
internal sealed class TieredEndCheck(
    TierMaintenance tiers, ReplicaMetadata metadata, ReplicaRepairs repairs, ILogger logger)
{
    /// <summary>How long a log that knows of no loss waits for its turn, and then for a slow store.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    /// <summary>Starts a shorter log over at the store's end, if the store has the log's records.</summary>
    /// <param name="tryChangeLog">Has the replica's actor make a change. Returns false if it was not made.</param>
    /// <returns>False if the takeover has to try again.</returns>
    public async Task<bool> TryContinueAfterStoreAsync(
        Replica replica, Takeover takeover, Func<Action<Log>, Task<bool>> tryChangeLog)
    {
        replica.UncheckedTail = null;
        var tail = DescribeTail(replica);
        var hasLostEnd = ReplicaRepairs.FindLostEnd(replica.Log) is not null;
        TierEnd storeEnd;
        try
        {
            var timeout = hasLostEnd ? Timeout.InfiniteTimeSpan : MaxWait;
            storeEnd = await tiers.FindEndAsync(replica, tail, timeout, repairs.Stopping).ConfigureAwait(false);
        }
        catch (TierStoreException) when (hasLostEnd)
        {
            // The store's failure has its own warning and alert.
            return false;
        }
        catch (Exception e) when (e is TierStoreException or TimeoutException)
        {
            ReplicationEvents.TierNotCompared(logger, replica.TopicPartition, e.Message);
            LeaveCheckToLeader(replica, takeover, tail);
            return true;
        }

        if (storeEnd.Offset <= tail.EndOffset)
        {
            return true;
        }

        if (!storeEnd.HoldsLog && takeover.AllowsUncleanElection)
        {
            ReportLostTail(replica, takeover, tail.EndOffset, "the topic prefers its leader's log to tiered storage");
            return true;
        }

        if (!storeEnd.HoldsLog)
        {
            // Each may have records that the other lacks. The leader keeps both, and reports the conflict.
            LeaveCheckToLeader(replica, takeover, tail);
            return true;
        }

        if (!await tryChangeLog(log => StartOver(log, storeEnd.Offset)).ConfigureAwait(false))
        {
            return false;
        }

        ReplicationEvents.ContinuesAfterTier(logger, replica.TopicPartition, storeEnd.Offset);
        // The takeover reports a known range next.
        if (ReplicaRepairs.FindLostEnd(replica.Log) is null)
        {
            const string reason = "its disk lacked records, and tiered storage ends there";
            ReportLostTail(replica, takeover, storeEnd.Offset, reason);
        }

        return true;
    }

    private void ReportLostTail(Replica replica, Takeover takeover, long offset, string reason)
    {
        // A mirror fetches the records again.
        if (takeover.KeepsOffsets)
        {
            repairs.OnTailLost(replica, offset, reason);
        }
    }

    private static void LeaveCheckToLeader(Replica replica, Takeover takeover, LogTail tail)
    {
        // A topic that allows unclean elections prefers its leader's records, without an operator.
        if (!takeover.AllowsUncleanElection)
        {
            replica.UncheckedTail = new UncheckedTail(takeover.LeaderEpoch, tail);
        }
    }

    private static void StartOver(Log log, long offset)
    {
        // Other replicas may have records beyond the store's end.
        log.MarkIncomplete(log.ExpectedEndOffset);
        log.TruncateFullyAndStartAt(offset);
    }

    private LogTail DescribeTail(Replica replica)
    {
        var tail = new LogTail(replica.Log.LogEndOffset, replica.Log.LeaderEpochs.Latest ?? int.MinValue);
        // The order to truncate stays in the metadata also if it was declined. A blank log keeps all that it can.
        if (tail.EndOffset == 0 || metadata.FindTruncation(replica.Id) is not { } truncation)
        {
            return tail;
        }

        return tail with { Cut = new EpochEnd(truncation.LeaderEpoch, truncation.Offset) };
    }
}
