using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Decides whether a task waits for partitions without buffered records. Their next record may be earlier than the
/// buffered ones.
/// </summary>
/// <param name="maxIdle">As <see cref="StreamsOptions.MaxTaskIdle"/>.</param>
internal sealed class EmptyPartitions(TimeSpan maxIdle, TimeProvider time)
{
    /// <summary>When the task began to wait for each partition that it has read to the end.</summary>
    private readonly Dictionary<TopicPartition, long> _idleSince = [];

    /// <summary>Returns whether the task may process its earliest buffered record now.</summary>
    /// <param name="lag">The number of unread records of a partition; null until the broker has reported it.</param>
    public bool MayProceed(StreamTask task, Func<TopicPartition, long?> lag)
    {
        if (task.Queues.Length == 1 || maxIdle < TimeSpan.Zero)
        {
            return true;
        }

        var mayProceed = true;
        foreach (var queue in task.Queues)
        {
            if (queue.Count > 0)
            {
                if (_idleSince.Count > 0)
                {
                    _idleSince.Remove(queue.Partition);
                }
            }
            else if (lag(queue.Partition) != 0)
            {
                // The partition has unread records, or its lag is unknown.
                _idleSince.Remove(queue.Partition);
                mayProceed = false;
            }
            else if (maxIdle > TimeSpan.Zero)
            {
                // Start the timer even if the task already waits for another partition, so that the waits run
                // concurrently.
                _idleSince.TryAdd(queue.Partition, time.GetTimestamp());
                mayProceed &= time.GetElapsedTime(_idleSince[queue.Partition]) >= maxIdle;
            }
        }

        return mayProceed;
    }
}
