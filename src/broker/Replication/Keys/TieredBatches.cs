using Milena.Tier;

namespace Milena.Replication;

/// <summary>Reads from a leader's tiered storage, and waits while the records are loaded.</summary>
internal static class TieredBatches
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <returns>
    /// At least one batch, or none if the records continue in the local log. Null if the offset is deleted, this broker
    /// no longer leads, or the store is slow.
    /// </returns>
    public static async Task<TierRecords?> ReadAsync(
        Replica replica, long offset, long localStart, int maxBytes, TimeProvider time)
    {
        var wait = new FetchWait();
        var startedAt = time.GetTimestamp();
        replica.Waiters.Add(wait);
        try
        {
            for (var remaining = Timeout; remaining > TimeSpan.Zero; remaining = Timeout
                - time.GetElapsedTime(startedAt))
            {
                wait.Rearm();
                var result = replica.Tier?.Read(offset, localStart, maxBytes, atLeastOneBatch: true);
                var isLoading = result is { IsBehind: false, Records.IsEmpty: true };
                if (!isLoading)
                {
                    return result;
                }

                using var timedWait = wait.BeginWait(remaining, time, CancellationToken.None);
                await timedWait.Ended.ConfigureAwait(false);
            }
            return null;
        }
        finally
        {
            replica.Waiters.Remove(wait);
        }
    }
}
