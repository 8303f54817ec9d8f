namespace Milena.Client;

/// <summary>
/// Chooses the partition for records without a key. To produce large batches, it keeps one partition until that
/// partition's batch is full, and then switches.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class StickyPartition
{
    /// <summary>
    /// A slow producer changes the partition after this many bytes, even though its batches never get full.
    /// </summary>
    private const int SwitchAfterBytes = 16_384;
    private const int MaxPartitionsOnStack = 256;

    /// <summary>Stands for the queue length of a partition without a leader.</summary>
    private const int NoLeader = -1;

    private int _partition = -1;
    private int _bytes;

    /// <param name="queueOf">The queue of a partition; null if it has none yet.</param>
    public int GetPartitionForRecord(TopicView topic, int recordBytes, Func<int, PartitionQueue?> queueOf)
    {
        if (_partition < 0
            || topic.Find(_partition) is not { Leader: >= 0 }
            || ShouldSwitchPartition(queueOf(_partition), recordBytes))
        {
            _partition = ChooseWeightedPartition(topic, queueOf);
            _bytes = 0;
        }

        _bytes += recordBytes;
        return _partition;
    }

    private bool ShouldSwitchPartition(PartitionQueue? queue, int recordBytes)
    {
        if (queue is null)
        {
            return false;
        }

        if (queue.IsFullFor(recordBytes))
        {
            return true;
        }

        return _bytes >= SwitchAfterBytes && !queue.HasOpenBatch;
    }

    /// <summary>
    /// Picks a random partition that has a leader. Partitions with fewer waiting batches are more likely, so a slow
    /// broker gets less (KIP-794).
    /// </summary>
    private static int ChooseWeightedPartition(TopicView topic, Func<int, PartitionQueue?> queueOf)
    {
        var count = topic.Partitions.Length;
        Span<int> queueLengths = count <= MaxPartitionsOnStack ? stackalloc int[count] : new int[count];
        var maxQueueLength = 0;
        for (var i = 0; i < count; i++)
        {
            if (topic.Partitions[i].Leader < 0)
            {
                queueLengths[i] = NoLeader;
                continue;
            }

            queueLengths[i] = queueOf(i)?.WaitingBatchCount ?? 0;
            maxQueueLength = Math.Max(maxQueueLength, queueLengths[i]);
        }

        var totalWeight = 0L;
        foreach (var queueLength in queueLengths)
        {
            totalWeight += GetWeight(queueLength, maxQueueLength);
        }

        if (totalWeight == 0)
        {
            // No partition has a leader.
            return Random.Shared.Next(count);
        }

        var remainingWeight = Random.Shared.NextInt64(totalWeight);
        for (var i = 0; ; i++)
        {
            remainingWeight -= GetWeight(queueLengths[i], maxQueueLength);
            if (remainingWeight < 0)
            {
                return i;
            }
        }
    }

    private static int GetWeight(int queueLength, int maxQueueLength) =>
        queueLength == NoLeader ? 0 : maxQueueLength + 1 - queueLength;
}
