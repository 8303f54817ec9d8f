namespace Milena.Client;

/// <summary>The partition that records without a key go to: the same one until a batch is full, so that batches are large, then another.</summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class StickyPartition
{
    /// <summary>A slow producer changes the partition after this many bytes, even though its batches never get full.</summary>
    private const int EnoughBytes = 16_384;

    private int _partition = -1;
    private int _bytes;

    /// <param name="queueOf">The queue of a partition; null if it has none yet.</param>
    public int Next(TopicView topic, int recordBytes, Func<int, PartitionQueue?> queueOf)
    {
        if (_partition < 0 || topic.Find(_partition) is not { Leader: >= 0 } || IsDone(queueOf(_partition), recordBytes))
        {
            _partition = Choose(topic, queueOf);
            _bytes = 0;
        }

        _bytes += recordBytes;
        return _partition;
    }

    private bool IsDone(PartitionQueue? queue, int recordBytes) =>
        queue is not null && (queue.IsFullFor(recordBytes) || (_bytes >= EnoughBytes && !queue.IsCollecting));

    /// <summary>
    /// Picks a random partition that has a leader. Partitions with fewer waiting batches are more likely, so a slow broker gets less (KIP-794).
    /// </summary>
    private static int Choose(TopicView topic, Func<int, PartitionQueue?> queueOf)
    {
        var partitions = topic.Partitions;
        Span<int> waiting = partitions.Length <= 256 ? stackalloc int[partitions.Length] : new int[partitions.Length];
        var max = 0;
        var led = 0;
        for (var i = 0; i < partitions.Length; i++)
        {
            waiting[i] = partitions[i].Leader < 0 ? -1 : queueOf(i)?.Waiting ?? 0;
            max = Math.Max(max, waiting[i]);
            led += waiting[i] < 0 ? 0 : 1;
        }

        if (led == 0)
        {
            return Random.Shared.Next(partitions.Length);
        }

        var total = 0L;
        foreach (var number in waiting)
        {
            total += number < 0 ? 0 : max + 1 - number;
        }

        var left = Random.Shared.NextInt64(total);
        for (var i = 0; ; i++)
        {
            left -= waiting[i] < 0 ? 0 : max + 1 - waiting[i];
            if (left < 0)
            {
                return i;
            }
        }
    }
}
