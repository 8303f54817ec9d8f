using Milena.Model;

namespace Milena.Client;

/// <summary>The batches of one partition, in order: open, full, in flight, and waiting for a retry.</summary>
/// <remarks>
/// A broker accepts an idempotent producer's batches only in sequence order. So failed batches are retried one at a
/// time, when no batch of the partition is in flight, and before any new batch. A batch whose response was lost may
/// have been written, and the broker can detect that only by its sequence. So the batch keeps its sequence until the
/// broker rejects that sequence.
/// </remarks>
internal sealed class PartitionQueue(TopicPartition partition, ProducerOptions options, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Queue<ProducerBatch> _fullBatches = new();
    private readonly List<ProducerBatch> _inFlight = [];
    private readonly List<ProducerBatch> _retries = [];
    private ProducerBatch? _openBatch;
    private int _maxBatchBytes = options.BatchBytes;
    private int _lastBatchBytes;
    private int _nextSequence;
    private long _sentBatchCount;
    private bool _needsSequences = options.Idempotent;

    /// <summary>
    /// Whether the broker has accepted a batch since the sequences restarted. Until then the broker accepts any
    /// sequence number and could write the second batch without the first, so only one batch may be in flight.
    /// </summary>
    private bool _isSequenceEstablished = !options.Idempotent;
    private long _pausedUntil = long.MinValue;
    private int _leader = -1;

    public TopicPartition Partition => partition;

    /// <summary>Whether this queue is in the sender's active list. Used only by the sender.</summary>
    public bool IsActive { get; set; }

    /// <summary>The producer id and epoch of the current sequence numbers. Used only by the sender.</summary>
    public (long Id, short Epoch) Producer { get; private set; } = (RecordBatchHeader.None, RecordBatchHeader.None);

    /// <summary>
    /// Whether sending is blocked until <see cref="BeginSequences"/> is called, and that call is allowed now. Used only
    /// by the sender.
    /// </summary>
    public bool NeedsSequences
    {
        get
        {
            lock (_lock)
            {
                return _needsSequences && _inFlight.Count == 0;
            }
        }
    }

    public bool IsEmpty
    {
        get
        {
            lock (_lock)
            {
                return _openBatch is null && _fullBatches.Count + _inFlight.Count + _retries.Count == 0;
            }
        }
    }

    /// <summary>Whether there is a batch that still accepts records.</summary>
    public bool HasOpenBatch => Volatile.Read(ref _openBatch) is not null;

    /// <summary>The number of batches that wait to be sent.</summary>
    public int WaitingBatchCount
    {
        get
        {
            lock (_lock)
            {
                return _fullBatches.Count + _retries.Count + (_openBatch is null ? 0 : 1);
            }
        }
    }

    /// <summary>
    /// Whether a record of that size would begin another batch. It takes no lock, as the sender may take the open batch
    /// right afterwards anyway.
    /// </summary>
    public bool IsFullFor(int bytes) => Volatile.Read(ref _openBatch) is { } open && !HasCapacity(open, bytes);

    /// <param name="closed">The batch that was closed because the record did not fit into it.</param>
    /// <param name="isNewBatch">Whether a new batch was started, so that the sender must be woken.</param>
    public Appended Append(in OutgoingRecord record, out ProducerBatch? closed, out bool isNewBatch)
    {
        lock (_lock)
        {
            closed = null;
            if (_openBatch is { } open && !HasCapacity(open, record.Bytes))
            {
                _fullBatches.Enqueue(open);
                closed = open;
                _openBatch = null;
            }

            isNewBatch = _openBatch is null;
            _openBatch ??= new ProducerBatch(
                partition, options, time.GetTimestamp(), Math.Max(record.Bytes, _lastBatchBytes));
            return new Appended(_openBatch, _openBatch.Add(record));
        }
    }

    /// <summary>Adds all records to the same batch, which is then written or failed as a whole.</summary>
    /// <returns>The batch and index of the last record.</returns>
    public Appended AppendRun(List<OwnedRecord> run, int bytes)
    {
        lock (_lock)
        {
            if (_openBatch is { } open && !HasCapacity(open, bytes, run.Count))
            {
                _fullBatches.Enqueue(open);
                _openBatch = null;
            }

            _openBatch ??= new ProducerBatch(partition, options, time.GetTimestamp(), Math.Max(bytes, _lastBatchBytes));
            _openBatch.IsIndivisible = true;
            short index = 0;
            foreach (var record in run)
            {
                index = _openBatch.Add(record.AsOutgoing());
            }

            return new Appended(_openBatch, index);
        }
    }

    /// <summary>
    /// Sets the leader. A change cancels the retry backoff, which applied to the old leader. Used only by the sender.
    /// </summary>
    public void SetLeader(int leader)
    {
        if (leader == _leader)
        {
            return;
        }

        _leader = leader;
        lock (_lock)
        {
            _pausedUntil = long.MinValue;
        }
    }

    /// <summary>Takes the next batch that may be sent now.</summary>
    /// <param name="hurry">Whether to ignore the linger time.</param>
    /// <param name="wait">
    /// If no batch is due: the time until one is. <see cref="Timeout.InfiniteTimeSpan"/> if a response must arrive
    /// first, or the queue is empty.
    /// </param>
    /// <param name="maxLinger">Shortens the linger time; null for no limit.</param>
    public ProducerBatch? TakeDue(bool hurry, out TimeSpan wait, TimeSpan? maxLinger = null)
    {
        lock (_lock)
        {
            wait = Timeout.InfiniteTimeSpan;
            var now = time.GetTimestamp();
            if (_pausedUntil > now)
            {
                wait = time.GetElapsedTime(now, _pausedUntil);
                return null;
            }

            if (_needsSequences)
            {
                return null;
            }

            if (_retries.Count > 0)
            {
                if (_inFlight.Count > 0)
                {
                    return null;
                }

                return MarkInFlight(TakeFirst(_retries));
            }

            // Count the in-flight limit from the oldest pending batch, because a broker detects duplicates only among
            // the last few batches.
            var maxInFlight = _isSequenceEstablished ? options.MaxInFlight : 1;
            if (_inFlight.Count > 0 && _sentBatchCount - _inFlight[0].SendOrder >= maxInFlight)
            {
                return null;
            }

            if (_fullBatches.TryDequeue(out var full))
            {
                return MarkInFlight(full);
            }

            if (_openBatch is not { } open)
            {
                return null;
            }

            var linger = options.Linger;
            if (maxLinger is { } limit && limit < linger)
            {
                linger = limit;
            }

            var remainingLinger = linger - time.GetElapsedTime(open.CreatedAt, now);
            if (!hurry && remainingLinger > TimeSpan.Zero)
            {
                wait = remainingLinger;
                return null;
            }

            _openBatch = null;
            return MarkInFlight(open);
        }
    }

    /// <summary>Call it when a batch has its final result.</summary>
    /// <param name="isWritten">Whether the broker has written the batch.</param>
    public void RemoveCompleted(ProducerBatch batch, bool isWritten)
    {
        lock (_lock)
        {
            _inFlight.Remove(batch);
            _isSequenceEstablished |= isWritten;
        }
    }

    /// <summary>Queues a batch for a retry, in sequence order.</summary>
    /// <param name="isOutOfOrder">
    /// Whether the broker rejected the batch's sequence. If no earlier batch is pending, then an earlier batch has
    /// failed permanently or the broker has lost the producer's state. In both cases the sequences must restart.
    /// </param>
    public void QueueRetry(ProducerBatch batch, TimeSpan pause, bool isOutOfOrder = false)
    {
        lock (_lock)
        {
            _inFlight.Remove(batch);
            if (isOutOfOrder && !_inFlight.Concat(_retries).Any(other => HasEarlierSequence(other, batch)))
            {
                _needsSequences = true;
            }

            _retries.Insert(FindRetryIndex(batch), batch);
            _pausedUntil = time.GetTimestamp() + (long)(pause.TotalSeconds * time.TimestampFrequency);
        }
    }

    /// <summary>
    /// Splits a batch that is too large for the topic, and retries both halves. Also lowers the size of later batches.
    /// </summary>
    public void SplitAndRetry(ProducerBatch batch)
    {
        lock (_lock)
        {
            _maxBatchBytes = Math.Min(_maxBatchBytes, batch.UncompressedBytes / 2);
            var (first, second) = batch.Split();
            ReplaceWithRetries(batch, first, second);
        }
    }

    /// <summary>Fails records that the broker refuses, and sends the others of their batch again.</summary>
    public void RetryWithoutRejected(ProducerBatch batch, IReadOnlyDictionary<int, ClientException> failures)
    {
        lock (_lock)
        {
            ReplaceWithRetries(batch, batch.FailRecords(failures));
        }
    }

    /// <summary>Restarts the sequences at 0, with a producer id or epoch that the partition has not seen.</summary>
    public void BeginSequences((long Id, short Epoch) producer)
    {
        lock (_lock)
        {
            Producer = producer;
            _needsSequences = false;
            _isSequenceEstablished = false;
            _nextSequence = 0;
            foreach (var batch in _retries)
            {
                batch.SendOrder = -1;
                AssignSequence(batch);
            }
        }
    }

    /// <summary>
    /// Stops sending with the current sequences and producer epoch, because each transaction has its own.
    /// </summary>
    public void EndSequences()
    {
        lock (_lock)
        {
            _needsSequences = true;
        }
    }

    /// <summary>
    /// Whether an earlier batch is still pending. The broker rejects this batch's sequence until it has that batch.
    /// </summary>
    public bool HasEarlierPendingBatch(ProducerBatch batch)
    {
        lock (_lock)
        {
            return _inFlight.Concat(_retries).Any(other => other != batch && HasEarlierSequence(other, batch));
        }
    }

    /// <summary>
    /// Takes the batches that are not in flight, so that they can be failed. They stay in
    /// <see cref="GetIncompleteBatches"/> until <see cref="RemoveCompleted"/> is called for them.
    /// </summary>
    /// <param name="onlyExpired">
    /// Takes only batches older than <see cref="ProducerOptions.DeliveryTimeout"/>. Batches in flight wait for their
    /// response first.
    /// </param>
    public List<ProducerBatch> TakeWaiting(bool onlyExpired)
    {
        lock (_lock)
        {
            var taken = new List<ProducerBatch>();
            while (_retries.Count > 0 && ShouldTake(_retries[0]))
            {
                taken.Add(TakeFirst(_retries));
            }

            while (_fullBatches.TryPeek(out var full) && ShouldTake(full))
            {
                taken.Add(_fullBatches.Dequeue());
            }

            if (_openBatch is { } open && ShouldTake(open))
            {
                taken.Add(open);
                _openBatch = null;
            }

            _inFlight.AddRange(taken);
            return taken;
        }

        bool ShouldTake(ProducerBatch batch) => !onlyExpired || IsExpired(batch);
    }

    /// <summary>All batches without a final result.</summary>
    public List<ProducerBatch> GetIncompleteBatches()
    {
        lock (_lock)
        {
            List<ProducerBatch> batches = [.. _inFlight, .. _retries, .. _fullBatches];
            if (_openBatch is not null)
            {
                batches.Add(_openBatch);
            }

            return batches;
        }
    }

    private bool HasCapacity(ProducerBatch batch, int bytes, int records = 1) =>
        batch.UncompressedBytes + bytes <= _maxBatchBytes && batch.RecordCount + records <= ProducerBatch.MaxRecords;

    private static ProducerBatch TakeFirst(List<ProducerBatch> batches)
    {
        var first = batches[0];
        batches.RemoveAt(0);
        return first;
    }

    // Sequences have 31 bits, and wrap around. The shift moves the sign of the 31-bit difference into the sign bit.
    private static bool HasEarlierSequence(ProducerBatch batch, ProducerBatch other) =>
        (batch.BaseSequence - other.BaseSequence) << 1 < 0;

    private bool IsExpired(ProducerBatch batch) => time.GetElapsedTime(batch.CreatedAt) > options.DeliveryTimeout;

    private void ReplaceWithRetries(ProducerBatch batch, params ReadOnlySpan<ProducerBatch> parts)
    {
        _inFlight.Remove(batch);
        _retries.InsertRange(FindRetryIndex(batch), parts);
    }

    /// <summary>Where to insert a batch so that the retries stay in sequence order.</summary>
    private int FindRetryIndex(ProducerBatch batch)
    {
        var index = _retries.FindIndex(other => HasEarlierSequence(batch, other));
        return index < 0 ? _retries.Count : index;
    }

    private ProducerBatch MarkInFlight(ProducerBatch batch)
    {
        if (batch.BaseSequence < 0)
        {
            AssignSequence(batch);
        }

        if (batch.SendOrder < 0)
        {
            // Number a batch only on its first send. That attempt may have been written before the later batches, so
            // the broker's duplicate detection window must still be counted from it during a retry.
            batch.SendOrder = _sentBatchCount++;
        }

        _inFlight.Add(batch);
        _lastBatchBytes = batch.UncompressedBytes;
        return batch;
    }

    private void AssignSequence(ProducerBatch batch)
    {
        batch.BaseSequence = _nextSequence;
        _nextSequence = RecordBatchHeader.AddSequence(_nextSequence, batch.RecordCount);
    }
}
