using Milena.Model;

namespace Milena.Client.Akka;

/// <summary>
/// Buffers records between the consumer and the source that emits them, for one partition or for all.
/// </summary>
/// <remarks>
/// For back-pressure, partitions are paused while the inbox is full. The consumer is still polled, because only then
/// does it take part in its group. So a stream that stalls for an hour remains a member.
/// </remarks>
/// <param name="capacity">How many records may wait. The last batch may exceed this.</param>
/// <param name="pause">Pauses partitions if called with true, and resumes them if called with false.</param>
internal sealed class RecordInbox<TKey, TValue>(int capacity, Action<IEnumerable<TopicPartition>, bool> pause)
{
    private readonly Lock _lock = new();

    // A run is a sequence of consecutive records from one partition.
    private readonly Queue<(PartitionLease Lease, ArraySegment<ConsumedRecord<TKey, TValue>> Records)> _runs = [];
    private readonly HashSet<PartitionLease> _leases = [];
    private readonly SemaphoreSlim _capacityFreed = new(0);
    private int _bufferedCount;
    private bool _isPaused;
    private bool _isEnded;
    private Exception? _error;
    private volatile bool _isDropped;
    private volatile Action? _onChanged;

    // The read position. It needs no lock, because only one source reads at a time.
    private PartitionLease? _lease;
    private ArraySegment<ConsumedRecord<TKey, TValue>> _currentRun = [];
    private int _nextIndex;

    /// <summary>Whether the inbox has ended and its remaining records are discarded.</summary>
    public bool IsDropped => _isDropped;

    private bool IsFull => _bufferedCount >= capacity || _isEnded;

    /// <summary>Sets the callback that notifies the source of new records. Replaces the previous callback.</summary>
    public void Listen(Action? onChanged) => _onChanged = onChanged;

    /// <summary>Registers a partition, so that it is paused and resumed with this inbox.</summary>
    public void Open(PartitionLease lease)
    {
        lock (_lock)
        {
            _leases.Add(lease);
            if (_isPaused)
            {
                pause([lease.Partition], true);
            }
        }
    }

    public void Close(PartitionLease lease)
    {
        lock (_lock)
        {
            _leases.Remove(lease);
        }
    }

    public void Add(PartitionLease lease, ArraySegment<ConsumedRecord<TKey, TValue>> records)
    {
        lock (_lock)
        {
            if (_isEnded)
            {
                return;
            }

            _runs.Enqueue((lease, records));
            _bufferedCount += records.Count;
        }

        _onChanged?.Invoke();
    }

    /// <summary>Waits briefly for free capacity, which is cheaper than pausing all partitions.</summary>
    public async Task WaitForCapacityAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        while (IsFull && !_isPaused && await _capacityFreed.WaitAsync(timeout, cancellation).ConfigureAwait(false))
        {
            // Check again, because the signal may be left over from an earlier batch.
        }
    }

    public void PauseIfFull()
    {
        lock (_lock)
        {
            if (IsFull && !_isPaused)
            {
                _isPaused = true;
                pause(_leases.Select(lease => lease.Partition), true);
            }
        }
    }

    /// <summary>Accepts no more records.</summary>
    /// <param name="error">
    /// The error that fails the source after it has emitted the remaining records. Null discards these records, and
    /// completes the source.
    /// </param>
    public void End(Exception? error)
    {
        lock (_lock)
        {
            if (_isDropped || (_isEnded && error is not null))
            {
                return;
            }

            _isEnded = true;
            _error ??= error;
            _isDropped = error is null;
            _capacityFreed.Release();
        }

        PauseIfFull();
        _onChanged?.Invoke();
    }

    /// <summary>Accepts no more records, and completes the source when its stream asks for one in vain.</summary>
    public void EndAtNextDemand()
    {
        lock (_lock)
        {
            _isEnded = true;
        }

        _onChanged?.Invoke();
    }

    /// <summary>Takes the next record to emit. Skips the records of revoked partitions.</summary>
    public bool TryTake(out PartitionLease lease, out ConsumedRecord<TKey, TValue> record)
    {
        _lease?.NoteDemand();
        while (!_isDropped)
        {
            if (_nextIndex < _currentRun.Count)
            {
                lease = _lease!;
                record = _currentRun[_nextIndex];
                _nextIndex++;
                if (lease.TryMarkEmitted(record.Offset))
                {
                    return true;
                }

                // The partition was revoked. Skip the remaining records; its next reader gets them.
                _nextIndex = _currentRun.Count;
            }
            else if (!TryTakeRun())
            {
                break;
            }
        }

        lease = null!;
        record = null!;
        return false;
    }

    /// <summary>Whether all records were emitted, and no more will arrive.</summary>
    public bool IsAtEnd(out Exception? error)
    {
        lock (_lock)
        {
            error = _error;
            return _isDropped || (_isEnded && _runs.Count == 0);
        }
    }

    private bool TryTakeRun()
    {
        lock (_lock)
        {
            if (!_runs.TryDequeue(out var run))
            {
                return false;
            }

            _lease = run.Lease;
            _currentRun = run.Records;
            _nextIndex = 0;
            _bufferedCount -= run.Records.Count;
            if (IsFull)
            {
                return true;
            }

            if (_isPaused)
            {
                _isPaused = false;
                pause(_leases.Select(lease => lease.Partition), false);
            }
            else if (_capacityFreed.CurrentCount == 0)
            {
                _capacityFreed.Release();
            }

            return true;
        }
    }
}
