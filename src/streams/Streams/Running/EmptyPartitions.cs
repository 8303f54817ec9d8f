using Milena.Model;

namespace Milena.Streams;

/// <summary>Says how long a task waits for the records of empty partitions: one of them might be earlier than those that it has.</summary>
/// <param name="maxIdle">As <see cref="StreamsOptions.MaxTaskIdle"/>.</param>
internal sealed class EmptyPartitions(TimeSpan maxIdle, TimeProvider time)
{
    /// <summary>When the task began to wait for a partition of which it has read all that there is.</summary>
    private readonly Dictionary<TopicPartition, long> _since = [];

    /// <summary>Whether the earliest record that waits may be taken.</summary>
    /// <param name="lag">The records of a partition that are still to be read; null while the broker has not told.</param>
    public bool MayGoOn(StreamTask task, Func<TopicPartition, long?> lag)
    {
        if (task.Queues.Length == 1 || maxIdle < TimeSpan.Zero)
        {
            return true;
        }

        var mayGoOn = true;
        foreach (var queue in task.Queues)
        {
            if (queue.Count > 0)
            {
                if (_since.Count > 0)
                {
                    _since.Remove(queue.Partition);
                }
            }
            else if (lag(queue.Partition) != 0)
            {
                _since.Remove(queue.Partition);
                mayGoOn = false;
            }
            else if (maxIdle > TimeSpan.Zero)
            {
                // Also where another partition is waited for already: all of these times pass together.
                _since.TryAdd(queue.Partition, time.GetTimestamp());
                mayGoOn &= time.GetElapsedTime(_since[queue.Partition]) >= maxIdle;
            }
        }

        return mayGoOn;
    }
}
