using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Lets the watermarks of a relation's idle partitions follow those of its other partitions.</summary>
/// <remarks>
/// A partition is idle if its committed offset has not moved for <see cref="StreamsOptions.IdlePartitionTimeout"/>, and
/// no record follows that offset. The idle task raises its own watermark, so rows are still dropped only at the source.
/// The group's offsets show the partitions of all instances.
/// </remarks>
/// <param name="tasks">The tasks of this instance.</param>
internal sealed class IdlePartitionMonitor(ApplicationSetup setup, Func<IEnumerable<TaskContext>> tasks)
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(30);

    /// <summary>Each partition's committed offset, and when it was first seen.</summary>
    private readonly Dictionary<TopicPartition, (long Offset, long SeenAt)> _positions = [];

    /// <summary>Finds the time to which idle partitions advance.</summary>
    /// <returns>
    /// The time of the slowest partition that is not idle, or the latest time if all are idle. Null if it is unknown.
    /// </returns>
    public static long? FindIdleTime(IReadOnlyList<PartitionTime> partitions)
    {
        var busy = partitions.Where(partition => !partition.IsIdle).ToList();
        if (busy.Count == 0)
        {
            return partitions.Max(partition => partition.ReachedMs);
        }

        var areAllKnown = busy.TrueForAll(partition => partition.ReachedMs is not null);
        return areAllKnown ? busy.Min(partition => partition.ReachedMs) : null;
    }

    /// <summary>Watches until it is cancelled.</summary>
    /// <exception cref="ClientException">The cluster does not respond. Windows stay open meanwhile.</exception>
    public async Task RunAsync(CancellationToken stopping)
    {
        var storesByTopic = FindWatermarkStores();
        if (setup.Options.IdlePartitionTimeout is not { } timeout || storesByTopic.Count == 0)
        {
            return;
        }

        await using var consumer =
            setup.Client.CreateConsumer<byte[], byte[]>(group: null, UnreadRecords.ProbeOptions);
        var probe = new UnreadRecords(consumer);
        var interval = TimeSpan.FromTicks(Math.Clamp(timeout.Ticks / 4, MinInterval.Ticks, MaxInterval.Ticks));
        while (true)
        {
            await Task.Delay(interval, setup.Options.Time, stopping);
            if (!tasks().Any())
            {
                continue;
            }

            var committed = await setup.Client.Admin.ListGroupOffsetsAsync(setup.ApplicationId, stopping);

            // The ends include open transactions, whose records would be late when they are committed.
            var topics = storesByTopic.Select(topic => topic.Key);
            var ends = await TopicEnds.FindAsync(setup, topics, isAwaited: _ => true, stopping);
            var idle = await probe.FindDrainedPartitionsAsync(FindUnmovedRanges(committed, ends, timeout), stopping);
            var times =
                from partition in ends.Keys
                from store in storesByTopic[partition.Topic]
                let metadata = committed.GetValueOrDefault(partition).Metadata ?? ""
                select new PartitionTime(idle.Contains(partition), TaskTimes.ReadRowTime(metadata, store));
            if (FindIdleTime([.. times]) is { } idleMs)
            {
                ReportIdleTime(idle, storesByTopic, idleMs);
            }
        }
    }

    private ILookup<string, string> FindWatermarkStores()
    {
        var stores =
            from node in setup.Topology.Nodes
            from store in node.Stores
            where setup.Topology.Stores[store].HasWatermark
            from source in TimedTopic.FindReachable([node], step => step.Parents).OfType<SourceDefinition>()
            from topic in source.Topics
            select (Topic: setup.Names.ResolveTopic(topic), Store: store);
        return stores.ToLookup(entry => entry.Topic, entry => entry.Store);
    }

    private Dictionary<TopicPartition, (long From, long End)> FindUnmovedRanges(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> committed,
        Dictionary<TopicPartition, long> ends,
        TimeSpan timeout)
    {
        var ranges = new Dictionary<TopicPartition, (long From, long End)>();
        var time = setup.Options.Time;
        foreach (var (partition, end) in ends)
        {
            var offset = committed.GetValueOrDefault(partition).Offset;
            if (!_positions.TryGetValue(partition, out var position) || position.Offset != offset)
            {
                _positions[partition] = (offset, time.GetTimestamp());
            }
            else if (time.GetElapsedTime(position.SeenAt) >= timeout)
            {
                ranges[partition] = (offset, end);
            }
        }

        return ranges;
    }

    private void ReportIdleTime(HashSet<TopicPartition> idle, ILookup<string, string> storesByTopic, long idleMs)
    {
        var tasksById = tasks().ToLookup(task => task.Id);
        var steps =
            from partition in idle
            from task in tasksById[setup.GetTaskId(partition)]
            from store in storesByTopic[partition.Topic]
            select (Task: task, Key: new RowTimeKey(store, partition.Partition));
        foreach (var (task, key) in steps)
        {
            task.RowTimes.IdleMs[key] = idleMs;
        }
    }

    /// <param name="ReachedMs">Null if the partition has committed no time.</param>
    internal readonly record struct PartitionTime(bool IsIdle, long? ReachedMs);
}
