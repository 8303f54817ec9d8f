namespace Milena.Streams;

/// <summary>Finds the queue with a task's earliest record, without a look at all queues for each record.</summary>
/// <remarks>
/// The queue that was found last is kept outside the heap, so records may be taken from it. Any other change of a
/// queue's next record needs <see cref="Invalidate"/>. Among equal times, the first queue goes first.
/// </remarks>
internal sealed class QueueOrder
{
    /// <summary>The indexes of the other queues that have a ready record.</summary>
    private readonly PriorityQueue<int, (long TimeMs, int Index)> _waiting = new();

    /// <summary>The index of the queue that was found last; -1 for none.</summary>
    private int _earliest = -1;
    private bool _isValid;

    public void Invalidate() => _isValid = false;

    /// <param name="queues">The same queues in each call, unless <see cref="Invalidate"/> was called.</param>
    /// <returns>Null if no record is ready.</returns>
    public PartitionQueue? FindEarliest(PartitionQueue[] queues)
    {
        if (!_isValid)
        {
            RebuildHeap(queues);
        }

        if (_earliest < 0 || !queues[_earliest].HasReadyRecord)
        {
            _earliest = _waiting.Count > 0 ? _waiting.Dequeue() : -1;
        }
        else if (_waiting.Count > 0)
        {
            _earliest = _waiting.EnqueueDequeue(_earliest, (queues[_earliest].HeadTimestampMs, _earliest));
        }

        return _earliest < 0 ? null : queues[_earliest];
    }

    private void RebuildHeap(PartitionQueue[] queues)
    {
        _waiting.Clear();
        _earliest = Array.FindIndex(queues, static queue => queue.HasReadyRecord);
        for (var index = _earliest + 1; index < queues.Length; index++)
        {
            if (queues[index].HasReadyRecord)
            {
                _waiting.Enqueue(index, (queues[index].HeadTimestampMs, index));
            }
        }

        _isValid = true;
    }
}
