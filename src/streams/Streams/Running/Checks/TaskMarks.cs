using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Adds the <see cref="StateMarks"/> of one active task to the offsets that it commits.</summary>
internal sealed class TaskMarks
{
    private readonly ThreadTask _task;
    private readonly long _forkId;
    private readonly Dictionary<TopicPartition, IManagedStore> _stores;
    private readonly HashSet<string> _repartitionTopics;
    private RepartitionCounts _countsAtStart;

    public TaskMarks(ApplicationSetup setup, ThreadTask task, long forkId)
    {
        _task = task;
        _forkId = forkId;
        _stores = task.GetLoggedStores(setup);
        _repartitionTopics = [.. setup.RepartitionTopics];

        // An earlier task of this thread may have written to a log that has forked since.
        foreach (var changelog in _stores.Keys)
        {
            task.Output.Producer.TakeAcknowledgedEndOffset(changelog);
        }
    }

    /// <summary>Takes the counts over from the task's previous owner.</summary>
    public void ResumeAt(IEnumerable<CommittedOffset> committed) => _countsAtStart = RepartitionCounts.Read(committed);

    /// <summary>Call it after the task is restored and the producer is flushed.</summary>
    public CommittedOffset AddTo(CommittedOffset offset)
    {
        foreach (var changelog in _stores.Keys)
        {
            var writtenEnd = _task.Output.Producer.TakeAcknowledgedEndOffset(changelog);
            _task.Positions[changelog] = Math.Max(_task.Positions[changelog], writtenEnd);
        }

        var ends = _stores.Select(store => (store.Value.Name, _task.Positions[store.Key]));
        return StateMarks.Append(offset, _forkId, CountRepartitioned(), ends);
    }

    private RepartitionCounts CountRepartitioned()
    {
        var processed = _task.Task.Partitions.Where(partition => _repartitionTopics.Contains(partition.Topic))
            .Select(_task.Task.GetQueue)
            .Sum(queue => queue.ReceivedCount - queue.Count);
        return new(_countsAtStart.Sent + _task.Output.RepartitionedCount, _countsAtStart.Processed + processed);
    }
}
