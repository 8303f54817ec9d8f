using Microsoft.Extensions.Logging;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>
/// The step of a takeover that compares the log's end with tiered storage. A log that ends below the store's end has
/// lost records that the store still has. If it continued there, its new records would replace them.
/// </summary>
internal sealed class TieredEndCheck(
    TierMaintenance tiers, ReplicaMetadata metadata, ReplicaRepairs repairs, ILogger logger)
{
    /// <summary>How long a log that may lead unchecked waits for its turn, and then for a slow store.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    /// <summary>Starts a shorter log over at the store's end, if the store has the log's records.</summary>
    /// <param name="tryChangeLog">Has the replica's actor make a change. Returns false if it was not made.</param>
    /// <returns>False if the takeover has to try again.</returns>
    public async Task<bool> TryContinueAfterStoreAsync(
        Replica replica, Takeover takeover, Func<Action<Log>, Task<bool>> tryChangeLog)
    {
        var end = new EpochEnd(replica.Log.LeaderEpochs.Latest ?? int.MinValue, replica.Log.LogEndOffset);
        var tail = metadata.DescribeTail(replica.Id, end);
        var mustWait = !MayLeadUnchecked(replica, takeover);
        TierEnd storeEnd;
        try
        {
            var timeout = mustWait ? Timeout.InfiniteTimeSpan : MaxWait;
            storeEnd = await tiers.FindEndAsync(replica, tail, timeout, repairs.Stopping).ConfigureAwait(false);
        }
        catch (TierStoreException) when (mustWait)
        {
            // The store's failure has its own warning and alert.
            return false;
        }
        catch (Exception e) when (e is TierStoreException or TimeoutException)
        {
            ReplicationEvents.TierNotCompared(logger, replica.TopicPartition, e.Message);
            return await TryLeaveCheckToLeaderAsync(replica, takeover, end, tryChangeLog).ConfigureAwait(false);
        }

        if (storeEnd.Offset <= tail.EndOffset)
        {
            return true;
        }

        if (!storeEnd.HoldsLog)
        {
            // Each may have records that the other lacks. The leader reports that.
            return await TryLeaveCheckToLeaderAsync(replica, takeover, end, tryChangeLog).ConfigureAwait(false);
        }

        if (!await tryChangeLog(_ => ReportAndStartOver(replica, takeover, storeEnd.Offset)).ConfigureAwait(false))
        {
            return false;
        }

        ReplicationEvents.ContinuesAfterTier(logger, replica.TopicPartition, storeEnd.Offset);
        return true;
    }

    /// <summary>
    /// An old copy of a disk looks complete, and would give new records the offsets of tiered ones. So a log leads
    /// without the store's response only if the user has accepted a loss.
    /// </summary>
    private bool MayLeadUnchecked(Replica replica, Takeover takeover)
    {
        var acceptsLoss = takeover.AllowsUncleanElection
            || repairs.PartitionsAcceptingAnyLoss.Contains(replica.TopicPartition);
        return acceptsLoss && ReplicaRepairs.FindLostEnd(replica.Log) is null;
    }

    private static Task<bool> TryLeaveCheckToLeaderAsync(
        Replica replica, Takeover takeover, EpochEnd end, Func<Action<Log>, Task<bool>> tryChangeLog)
    {
        // A topic that allows unclean elections prefers its leader's records, without an operator. An earlier end
        // stays, because the records after it are unchecked too.
        if (takeover.AllowsUncleanElection || replica.Log.UncheckedEnd is not null)
        {
            return Task.FromResult(true);
        }

        return tryChangeLog(log => log.SetUncheckedEnd(end));
    }

    private void ReportAndStartOver(Replica replica, Takeover takeover, long offset)
    {
        // The takeover reports a known range next, and a mirror fetches the records again.
        var log = replica.Log;
        if (log.Completeness.ExpectedEndOffset <= offset && takeover.KeepsOffsets)
        {
            repairs.OnTailLost(replica, offset, "its disk lacked records, and tiered storage ends there");
        }

        // Other replicas may have records beyond the store's end.
        log.Completeness.MarkIncomplete(log.Completeness.ExpectedEndOffset);
        log.TruncateFullyAndStartAt(offset);
    }
}
