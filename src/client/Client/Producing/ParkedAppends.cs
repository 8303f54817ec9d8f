namespace Milena.Client;

/// <summary>
/// The appends of one topic that wait for a partition which the metadata lacks. Those of one partition run in order.
/// Not thread-safe.
/// </summary>
internal sealed class ParkedAppends
{
    private readonly Dictionary<int, Task> _lastByPartition = [];

    /// <param name="appendAfter">Starts the append, which must wait for the given task.</param>
    public Task<Appended> Add(int partition, Func<Task, Task<Appended>> appendAfter)
    {
        var appending = appendAfter(_lastByPartition.GetValueOrDefault(partition, Task.CompletedTask));
        _lastByPartition[partition] = appending;
        return appending;
    }

    /// <summary>Whether an append still waits for one of the partitions below the count.</summary>
    public bool HasPendingBelow(int partitionCount)
    {
        if (_lastByPartition.Count == 0)
        {
            return false;
        }

        foreach (var (partition, last) in _lastByPartition)
        {
            if (last.IsCompleted)
            {
                _lastByPartition.Remove(partition);
            }
            else if (partition < partitionCount)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Ends when the present appends for the partitions below the count have succeeded or failed.</summary>
    public Task WhenEndedBelow(int partitionCount)
    {
        if (!HasPendingBelow(partitionCount))
        {
            return Task.CompletedTask;
        }

        return WhenAllBelow(partitionCount);
    }

    // A method of its own, because the closure would otherwise be allocated for each record.
    private Task WhenAllBelow(int partitionCount) =>
        Task.WhenAll(_lastByPartition.Where(last => last.Key < partitionCount).Select(last => last.Value));
}
