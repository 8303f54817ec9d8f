using System.Collections.Concurrent;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Reports gaps as dropped records. A gap is a range of offsets that were deleted before the sink read them. Each gap
/// is counted only once.
/// </summary>
internal sealed class SinkGaps(DropLog drops, SinkPositions positions)
{
    private readonly ConcurrentQueue<(TopicPartition Partition, long Offset, long NextOffset)> _gaps = [];
    private readonly Dictionary<TopicPartition, (Guid TopicId, long Offset)> _countedEnds = [];

    /// <summary>Notes offsets that the consumer has passed over. Thread-safe.</summary>
    public void Add(TopicPartition partition, long offset, long nextOffset) =>
        _gaps.Enqueue((partition, offset, nextOffset));

    /// <summary>Counts the queued gaps. Call it before delivering the records that follow a gap.</summary>
    public async Task CountAsync(Consumer<byte[], byte[]> consumer, CancellationToken cancellation)
    {
        while (_gaps.TryDequeue(out var gap))
        {
            // The consumer can meet a gap twice: from the group's offset, and again after the sink's seek.
            // More records may have been deleted in between.
            var topicId = consumer.GetReadTopicId(gap.Partition);
            var countedEnd = FindCountedEnd(gap.Partition, topicId, gap.NextOffset);
            if (countedEnd < gap.NextOffset)
            {
                // A sink that stores its offsets seeks to just after its last record. The group's offset may be
                // further, past records that a transform has filtered, and those were not lost.
                var committedOffset = await FindCommittedAsync(consumer, gap.Partition, cancellation);
                var firstUncounted = Math.Max(gap.Offset, countedEnd);
                drops.AddSkipped(gap.Partition, Math.Max(firstUncounted, committedOffset), gap.NextOffset);
                _countedEnds[gap.Partition] = (topicId, gap.NextOffset);
            }

            // Advance past the gap. Otherwise every restart would count it again until the partition got a new record.
            positions.MarkDelivered(new SinkPartition(gap.Partition.Topic, gap.Partition.Partition), gap.NextOffset);
        }
    }

    /// <param name="topicId">Empty if the consumer does not know it.</param>
    /// <returns>0 if no gap was counted, or only one of an earlier topic with this name.</returns>
    private long FindCountedEnd(TopicPartition partition, Guid topicId, long logStartOffset)
    {
        var counted = _countedEnds.GetValueOrDefault(partition);
        var hasOtherId = counted.TopicId != Guid.Empty && topicId != Guid.Empty && counted.TopicId != topicId;
        return hasOtherId || counted.Offset > logStartOffset ? 0 : counted.Offset;
    }

    private static async Task<long> FindCommittedAsync(
        Consumer<byte[], byte[]> consumer, TopicPartition partition, CancellationToken cancellation)
    {
        try
        {
            var offsets = await consumer.CommittedAsync([partition], cancellation);
            return offsets.TryGetValue(partition, out var committed) ? committed.Offset : 0;
        }
        catch (ClientException e) when (e.IsRetriable)
        {
            // The committed offset is unknown, so count the whole gap rather than risk hiding a loss.
            return 0;
        }
    }
}
