using Microsoft.Extensions.Logging;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>
/// The step of a takeover that compares the log's end with tiered storage. A log that ends below the store's end has
/// lost records that the store still has. If it continued there, its new records would replace them.
/// </summary>
internal sealed class TieredEndCheck(
    TierMaintenance tiers, ReplicaMetadata metadata, ReplicaRepairs repairs, TimeProvider time, ILogger logger)
{
    /// <summary>How long a log that knows of no loss waits for a slow store, before it leads without it.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    /// <summary>Empties a log that ends below the store's end, and starts it there. The store has its records.</summary>
    /// <param name="isMirror">A mirror fetches the records beyond the store's end again, so none is lost.</param>
    /// <param name="tryChangeLog">Has the replica's actor make a change. Returns false if it was not made.</param>
    /// <returns>False if the takeover has to try again.</returns>
    public async Task<bool> TryContinueAfterStoreAsync(
        Replica replica, bool isMirror, Func<Action<Log>, Task<bool>> tryChangeLog)
    {
        var hasLostEnd = ReplicaRepairs.FindLostEnd(replica.Log) is not null;
        long storeEnd;
        try
        {
            storeEnd = await FindStoreEndAsync(replica, hasLostEnd ? Timeout.InfiniteTimeSpan : MaxWait)
                .ConfigureAwait(false);
        }
        catch (TierStoreException) when (hasLostEnd)
        {
            // The store's failure has its own warning and alert.
            return false;
        }
        catch (Exception e) when (e is TierStoreException or TimeoutException)
        {
            ReplicationEvents.TierNotCompared(logger, replica.TopicPartition, e.Message);
            return true;
        }

        if (storeEnd <= replica.Log.LogEndOffset)
        {
            return true;
        }

        if (!await tryChangeLog(log => log.TruncateFullyAndStartAt(storeEnd)).ConfigureAwait(false))
        {
            return false;
        }

        ReplicationEvents.ContinuesAfterTier(logger, replica.TopicPartition, storeEnd);
        // The takeover reports a known range next.
        if (ReplicaRepairs.FindLostEnd(replica.Log) is null && !isMirror)
        {
            repairs.OnTailLost(replica, storeEnd, "its disk lacked records, and tiered storage ends there");
        }

        return true;
    }

    /// <summary>The lowest epoch of a record that can follow the log's end.</summary>
    private int FindMinLeaderEpoch(Replica replica)
    {
        var latestEpoch = replica.Log.LeaderEpochs.Latest ?? int.MinValue;
        // A crash forgets an epoch without records, so the log may not show that a failback has cut it on purpose.
        if (metadata.FindTruncation(replica.Id) is { } truncation && truncation.Offset == replica.Log.LogEndOffset)
        {
            return Math.Max(latestEpoch, truncation.LeaderEpoch + 1);
        }

        return latestEpoch;
    }

    private async Task<long> FindStoreEndAsync(Replica replica, TimeSpan timeout)
    {
        using var query = CancellationTokenSource.CreateLinkedTokenSource(repairs.Stopping);
        try
        {
            // A hanging file system ignores the cancellation.
            return await tiers.FindEndAsync(replica, FindMinLeaderEpoch(replica), query.Token)
                .WaitAsync(timeout, time, repairs.Stopping)
                .ConfigureAwait(false);
        }
        finally
        {
            await query.CancelAsync().ConfigureAwait(false);
        }
    }
}
