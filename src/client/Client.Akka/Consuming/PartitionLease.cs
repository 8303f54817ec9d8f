using Milena.Model;

namespace Milena.Client.Akka;

/// <summary>Commits what leases say is processed.</summary>
internal interface ILeaseCommitter
{
    Task CommitAsync(IReadOnlyCollection<PartitionLease> leases, CancellationToken cancellation);
}

/// <summary>A partition for as long as a source holds it: which of its records the stream was given, and which it has processed.</summary>
/// <remarks>
/// A partition that comes back is another lease. So an offset that the stream processes late cannot take back what others have committed in between.
/// </remarks>
internal sealed class PartitionLease(TopicPartition partition, ILeaseCommitter committer)
{
    private readonly Lock _lock = new();
    private long _given;
    private CommittedOffset _processed;
    private long _committed;
    private bool _isEnding;
    private TaskCompletionSource? _settled;

    public TopicPartition Partition => partition;

    public ILeaseCommitter Committer => committer;

    /// <summary>Whether the stream is given no more of it.</summary>
    public bool IsEnding
    {
        get
        {
            lock (_lock)
            {
                return _isEnding;
            }
        }
    }

    /// <summary>What was processed and is not committed; null for nothing.</summary>
    public CommittedOffset? Uncommitted
    {
        get
        {
            lock (_lock)
            {
                return _processed.Offset > _committed ? _processed : null;
            }
        }
    }

    /// <summary>Whether the stream may have this record; from <see cref="End"/> on it may not.</summary>
    public bool TryGive(long offset)
    {
        lock (_lock)
        {
            if (_isEnding)
            {
                return false;
            }

            _given = offset + 1;
            return true;
        }
    }

    public void Processed(CommittedOffset offset)
    {
        lock (_lock)
        {
            if (offset.Offset > _processed.Offset)
            {
                _processed = offset;
                Settle();
            }
        }
    }

    public void Committed(long offset)
    {
        lock (_lock)
        {
            _committed = Math.Max(_committed, offset);
        }
    }

    /// <summary>Gives no record any more.</summary>
    /// <returns>Completes when the last one that was given is processed.</returns>
    public Task End()
    {
        lock (_lock)
        {
            _isEnding = true;
            _settled ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Settle();
            return _settled.Task;
        }
    }

    private void Settle()
    {
        if (_processed.Offset >= _given)
        {
            _settled?.TrySetResult();
        }
    }
}
