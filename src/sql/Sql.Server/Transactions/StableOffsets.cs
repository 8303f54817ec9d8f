using System.Collections.Concurrent;
using System.Diagnostics;
using Milena.Model;
using Milena.Platform;

namespace Milena.Sql.Server.Transactions;

/// <summary>Waits until queries can read records, which is when the last stable offset has passed them.</summary>
/// <remarks>
/// Any producer's open transaction holds that offset back, maybe for minutes. The node remembers since when each
/// partition has been stuck, so that only the first callers wait for it. Thread-safe.
/// </remarks>
/// <param name="markerTimeout">How long to wait for the marker of a transaction that is known to have ended.</param>
internal sealed class StableOffsets(PartitionLogs logs, TimeSpan markerTimeout)
{
    private static readonly Backoff PollBackoff = new(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(50));
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<TopicPartition, (long Offset, long Since)> _stalls = [];

    /// <param name="ended">The records of a transaction that has ended, and whose markers are on their way.</param>
    /// <returns>The last stable offsets of the partitions that are stuck below their end.</returns>
    /// <exception cref="Client.ClientException">The cluster does not respond.</exception>
    public async Task<Dictionary<TopicPartition, long>> WaitAsync(
        IReadOnlyDictionary<TopicPartition, long> ends, WrittenOffsets? ended, CancellationToken cancellation)
    {
        var stuck = new Dictionary<TopicPartition, long>();
        var pending = ends.Keys.ToHashSet();
        for (var attempt = 1; ; attempt++)
        {
            foreach (var (partition, stable) in await logs.FetchEndsAsync(pending, isStable: true, cancellation))
            {
                var timeout = ended?.Contains(partition, stable) == true ? markerTimeout : StallTimeout;
                if (stable >= ends[partition])
                {
                    pending.Remove(partition);
                    ForgetEndedStall(partition, stable);
                }
                else if (MeasureStall(partition, stable) > timeout)
                {
                    pending.Remove(partition);
                    stuck[partition] = stable;
                }
            }

            if (pending.Count == 0)
            {
                return stuck;
            }

            await PollBackoff.WaitAsync(attempt, cancellation);
        }
    }

    private void ForgetEndedStall(TopicPartition partition, long stableOffset)
    {
        if (_stalls.TryGetValue(partition, out var stall) && stall.Offset != stableOffset)
        {
            _stalls.TryRemove(KeyValuePair.Create(partition, stall));
        }
    }

    private TimeSpan MeasureStall(TopicPartition partition, long stableOffset)
    {
        var fresh = (stableOffset, Stopwatch.GetTimestamp());
        var stall = _stalls.AddOrUpdate(partition, fresh, (_, known) => known.Offset == stableOffset ? known : fresh);
        return Stopwatch.GetElapsedTime(stall.Since);
    }
}
