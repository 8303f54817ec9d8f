using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Finds out whether records lie between a position and the end of its partition.</summary>
/// <remarks>
/// Offsets alone do not show that, because the last offsets may be transaction markers, or aborted, compacted or
/// deleted records.
/// </remarks>
/// <param name="consumer">A dedicated consumer with the same isolation level as the tasks.</param>
internal sealed class UnreadRecords(Consumer<byte[], byte[]> consumer)
{
    private const int MaxPolls = 100;

    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(100);

    /// <summary>Each partition's position at the last call, and what is known about the offsets after it.</summary>
    private readonly Dictionary<TopicPartition, Known> _knownRanges = [];

    /// <summary>The options of a consumer that only looks for one committed record.</summary>
    public static ConsumerOptions ProbeOptions { get; } = new()
    {
        ReadCommitted = true,
        OffsetReset = OffsetReset.Earliest,
        MaxBatchRecords = 1,
        MaxPartitionBytes = 32 << 10,
        MaxWaitingBytes = 64 << 10,
    };

    /// <summary>Finds the partitions without a record in their range, with a consumer of its own.</summary>
    public static async Task<HashSet<TopicPartition>> ProbeOnceAsync(
        MilenaClient client,
        IReadOnlyDictionary<TopicPartition, (long From, long End)> ranges,
        CancellationToken cancellation)
    {
        await using var probing = client.CreateConsumer<byte[], byte[]>(group: null, ProbeOptions);
        var probe = new UnreadRecords(probing);
        foreach (var (partition, range) in ranges)
        {
            probe._knownRanges[partition] = new Known(range.From, range.From, HasRecord: false);
        }

        return await probe.FindDrainedPartitionsAsync(ranges, cancellation);
    }

    /// <summary>Reads a partition only if its position has not moved since the last call.</summary>
    /// <returns>The partitions that are known to have no record in their range.</returns>
    public async Task<HashSet<TopicPartition>> FindDrainedPartitionsAsync(
        IReadOnlyDictionary<TopicPartition, (long From, long End)> ranges, CancellationToken cancellation)
    {
        var toProbe = new List<TopicPartition>();
        foreach (var (partition, (from, end)) in ranges)
        {
            if (!_knownRanges.TryGetValue(partition, out var known) || known.From != from)
            {
                _knownRanges[partition] = new Known(from, from, HasRecord: false);
            }
            else if (!known.HasRecord && known.NoneUntil < end)
            {
                toProbe.Add(partition);
            }
        }

        if (toProbe.Count > 0)
        {
            await ProbePartitionsAsync(toProbe, ranges, cancellation);
        }

        return
        [
            .. ranges.Where(range => _knownRanges[range.Key].NoneUntil >= range.Value.End).Select(range => range.Key),
        ];
    }

    private async Task ProbePartitionsAsync(
        List<TopicPartition> remaining,
        IReadOnlyDictionary<TopicPartition, (long From, long End)> ranges,
        CancellationToken cancellation)
    {
        var starts = await consumer.BeginningOffsetsAsync(remaining, cancellation);
        consumer.Assign(
            remaining.ToDictionary(
                partition => partition, partition => Math.Max(starts[partition], _knownRanges[partition].NoneUntil)));
        for (var polls = 0; remaining.Count > 0 && polls < MaxPolls; polls++)
        {
            var records = await consumer.NextBatchAsync(PollTimeout, cancellation);
            var firstOffsets = records
                .DistinctBy(record => record.TopicPartition)
                .ToDictionary(record => record.TopicPartition, record => record.Offset);
            foreach (var partition in remaining.ToList())
            {
                var hasRecord = firstOffsets.TryGetValue(partition, out var noneUntil);
                if (!hasRecord)
                {
                    noneUntil = consumer.Position(partition) ?? _knownRanges[partition].NoneUntil;
                }

                _knownRanges[partition] = _knownRanges[partition] with { NoneUntil = noneUntil, HasRecord = hasRecord };
                // A lag of zero before the end of the range means that an open transaction blocks the read.
                if (hasRecord || noneUntil >= ranges[partition].End || consumer.Lag(partition) == 0)
                {
                    remaining.Remove(partition);
                    consumer.Unassign(partition);
                }
            }
        }

        consumer.Unassign(remaining);
    }

    /// <summary>A range of offsets, from inclusive to exclusive, that is known to contain no records.</summary>
    /// <param name="HasRecord">Whether there is a record at <paramref name="NoneUntil"/>.</param>
    private sealed record Known(long From, long NoneUntil, bool HasRecord);
}
