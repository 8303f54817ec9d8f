using System.Diagnostics;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>Waits for the transactions that were open at a moment, so that its records can be read.</summary>
/// <remarks>
/// Stopping at the last stable offset is not enough. Records that a group produced before it committed its offsets
/// may lie after the start of another producer's open transaction, and would be missing from the backup.
/// </remarks>
internal sealed class TransactionWait(AdminClient admin, BackupMoment moment)
{
    /// <summary>The time for all topics together. Most producers use a one-minute transaction timeout.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly long _startedAt = Stopwatch.GetTimestamp();

    /// <returns>
    /// The offset to copy up to, by partition: the moment's end, or the start of a transaction that does not end.
    /// </returns>
    public async Task<List<long>> WaitForEndsAsync(SourceTopic topic, CancellationToken cancellation)
    {
        var stableEnds = moment.StableEnds;
        while (topic.Partitions.Any(partition => GetReadableEnd(partition) < moment.Ends[partition]))
        {
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
            stableEnds = await admin
                .FindOffsetsAsync(topic.Partitions, OffsetSpec.Latest, readCommitted: true, cancellation)
                .ConfigureAwait(false);
            if (Stopwatch.GetElapsedTime(_startedAt) >= Timeout)
            {
                break;
            }
        }

        return [.. topic.Partitions.Select(GetReadableEnd)];

        // A deleted topic has no offsets. Its copy reports that.
        long GetReadableEnd(TopicPartition partition) =>
            Math.Min(stableEnds.GetValueOrDefault(partition, long.MaxValue), moment.Ends[partition]);
    }
}
