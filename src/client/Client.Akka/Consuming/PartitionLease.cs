using Milena.Model;

namespace Milena.Client.Akka;

/// <summary>Commits the processed offsets of leases.</summary>
internal interface ILeaseCommitter
{
    string? Group { get; }

    Task CommitAsync(IReadOnlyCollection<PartitionLease> leases, CancellationToken cancellation);

    /// <summary>Keeps the source from giving up partitions until the result is disposed.</summary>
    Task<IDisposable> HoldAsync();

    /// <summary>Whether the source still owns the partition under this lease.</summary>
    bool IsHeld(PartitionLease lease);

    /// <summary>Fails the source, and lets nothing more be committed under its leases.</summary>
    void Abandon(Exception error);

    /// <exception cref="ClientException">The group refuses. The transaction can only be aborted.</exception>
    Task AddToAsync(Transaction transaction, IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets);
}

/// <summary>
/// A source's ownership of one partition. Tracks which records were emitted to the stream, and which of them were
/// processed.
/// </summary>
/// <remarks>
/// A partition that is assigned again gets a new lease. So an offset that is processed late cannot overwrite commits
/// that other members made in between.
/// </remarks>
internal sealed class PartitionLease(TopicPartition partition, ILeaseCommitter committer, CommitPattern pattern)
{
    private readonly Lock _lock = new();
    private long _emittedEndOffset;
    private CommittedOffset _processed;
    private long _committed;
    private bool _isEnding;
    private volatile bool _awaitsDemand;
    private TaskCompletionSource? _allProcessed;

    public TopicPartition Partition => partition;

    public ILeaseCommitter Committer => committer;

    /// <summary>
    /// The offset of the second-to-last emitted record plus one; 0 if there is none. Use only on the source's thread,
    /// or after <see cref="End"/>.
    /// </summary>
    public long PreviousEndOffset { get; private set; }

    /// <summary>The lease's first record, if it is marked. Set before any record is emitted.</summary>
    public SplitRecord? SplitRecord { get; set; }

    /// <summary>Whether no more records of the partition are emitted.</summary>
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

    /// <summary>The offset after the last record that was committed under this lease; 0 for none.</summary>
    public long CommittedEndOffset
    {
        get
        {
            lock (_lock)
            {
                return _committed;
            }
        }
    }

    /// <summary>The offset after the last record that was processed under this lease; 0 for none.</summary>
    public long ProcessedEndOffset
    {
        get
        {
            lock (_lock)
            {
                return _processed.Offset;
            }
        }
    }

    /// <summary>
    /// Whether the stream has neither processed the last emitted record nor asked for another. A stage that drops or
    /// collects a record asks at once.
    /// </summary>
    public bool IsStreamBusy
    {
        get
        {
            lock (_lock)
            {
                return _awaitsDemand && _processed.Offset < _emittedEndOffset;
            }
        }
    }

    /// <summary>The offset to commit next; null if all processed records are committed.</summary>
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

    /// <summary>Marks a record as emitted. Returns false after <see cref="End"/>: the record must be dropped.</summary>
    public bool TryMarkEmitted(long offset)
    {
        lock (_lock)
        {
            if (_isEnding)
            {
                return false;
            }

            PreviousEndOffset = _emittedEndOffset;
            _emittedEndOffset = offset + 1;
            _awaitsDemand = true;
            return true;
        }
    }

    /// <summary>Notes that the stream has asked for another record, of any partition.</summary>
    public void NoteDemand() => _awaitsDemand = false;

    /// <param name="previousEndOffset">The offset after the last record that was emitted before these.</param>
    public void MarkProcessed(CommittedOffset offset, long previousEndOffset)
    {
        lock (_lock)
        {
            if (offset.Offset > _processed.Offset)
            {
                pattern.NoteProcessedRecord(skipsRecords: previousEndOffset > _processed.Offset);
                _processed = offset;
                SignalIfAllProcessed();
            }
        }
    }

    public void MarkCommitted(long offset)
    {
        lock (_lock)
        {
            _committed = Math.Max(_committed, offset);
        }
    }

    /// <summary>Stops emitting the partition's records.</summary>
    /// <returns>Completes when the last emitted record is processed.</returns>
    public Task End()
    {
        lock (_lock)
        {
            _isEnding = true;
            _allProcessed ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            SignalIfAllProcessed();
            return _allProcessed.Task;
        }
    }

    private void SignalIfAllProcessed()
    {
        if (_processed.Offset >= _emittedEndOffset)
        {
            _allProcessed?.TrySetResult();
        }
    }
}
