using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Adds the <see cref="StateMarks"/> of one active task to the offsets that it commits.</summary>
internal sealed class TaskMarks
{
    private readonly ThreadTask _task;
    private readonly long _forkId;
    private readonly Dictionary<TopicPartition, IManagedStore> _stores;

    public TaskMarks(ApplicationSetup setup, ThreadTask task, long forkId)
    {
        _task = task;
        _forkId = forkId;
        _stores = task.GetLoggedStores(setup);

        // An earlier task of this thread may have written to a log that has forked since.
        foreach (var changelog in _stores.Keys)
        {
            task.Output.Producer.TakeAcknowledgedEndOffset(changelog);
        }
    }

    /// <summary>Call it after the task is restored and the producer is flushed.</summary>
    public CommittedOffset AddTo(CommittedOffset offset)
    {
        foreach (var changelog in _stores.Keys)
        {
            var writtenEnd = _task.Output.Producer.TakeAcknowledgedEndOffset(changelog);
            _task.Positions[changelog] = Math.Max(_task.Positions[changelog], writtenEnd);
        }

        var ends = _stores.Select(store => (store.Value.Name, _task.Positions[store.Key]));
        return StateMarks.Append(offset, _forkId, ends);
    }
}
