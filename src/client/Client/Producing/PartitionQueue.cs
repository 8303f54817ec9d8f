using Milena.Model;

namespace Milena.Client;

/// <summary>The batches of one partition, in their order: those that collect, wait, are under way, and are to be sent again.</summary>
/// <remarks>
/// A broker takes the batches of an idempotent producer in the order of their sequences alone. So what failed is sent again one batch at a time, when nothing
/// of the partition is under way, and before anything new. A batch whose answer was lost may be written, and only its sequence tells the broker so: it keeps
/// it until the broker says that the sequence is of no use.
/// </remarks>
internal sealed class PartitionQueue(TopicPartition partition, ProducerOptions options, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Queue<ProducerBatch> _full = new();
    private readonly List<ProducerBatch> _underWay = [];
    private readonly List<ProducerBatch> _again = [];
    private ProducerBatch? _open;
    private int _batchBytes = options.BatchBytes;
    private int _lastBytes;
    private int _nextSequence;
    private long _sent;
    private bool _needsSequences = options.Idempotent;

    /// <summary>Whether a broker has taken a batch with these sequences. Until then it takes any, also the second batch without the first.</summary>
    private bool _isKnown = !options.Idempotent;
    private long _pausedUntil = long.MinValue;

    public TopicPartition Partition => partition;

    /// <summary>Whether the sender looks at this queue. For the sender.</summary>
    public bool IsActive { get; set; }

    /// <summary>The producer id and epoch that its sequences belong to. For the sender.</summary>
    public (long Id, short Epoch) Producer { get; private set; } = (RecordBatchHeader.None, RecordBatchHeader.None);

    /// <summary>Whether nothing leaves before <see cref="BeginSequences"/>, which can be called now. For the sender.</summary>
    public bool NeedsSequences
    {
        get
        {
            lock (_lock)
            {
                return _needsSequences && _underWay.Count == 0;
            }
        }
    }

    public bool IsEmpty
    {
        get
        {
            lock (_lock)
            {
                return _open is null && _full.Count + _underWay.Count + _again.Count == 0;
            }
        }
    }

    /// <summary>Whether a batch collects records.</summary>
    public bool IsCollecting => Volatile.Read(ref _open) is not null;

    /// <summary>Batches that have not left yet.</summary>
    public int Waiting
    {
        get
        {
            lock (_lock)
            {
                return _full.Count + _again.Count + (_open is null ? 0 : 1);
            }
        }
    }

    /// <summary>Whether a record of that size would begin another batch.</summary>
    public bool IsFullFor(int bytes)
    {
        lock (_lock)
        {
            return _open is { } open && !HasRoom(open, bytes);
        }
    }

    /// <param name="closed">A batch that the record had no room in.</param>
    /// <param name="isNews">Whether the sender has something new to do: a batch that begins or is full.</param>
    public Appended Append(in OutgoingRecord record, out ProducerBatch? closed, out bool isNews)
    {
        lock (_lock)
        {
            closed = null;
            if (_open is { } open && !HasRoom(open, record.Bytes))
            {
                _full.Enqueue(open);
                (closed, _open) = (open, null);
            }

            isNews = _open is null;
            _open ??= new ProducerBatch(partition, options, time.GetTimestamp(), Math.Max(record.Bytes, _lastBytes));
            return new Appended(_open, _open.Add(record));
        }
    }

    /// <summary>Takes the next batch that may leave now.</summary>
    /// <param name="hurry">Without waiting for more records.</param>
    /// <param name="wait">Otherwise: how long until one may; <see cref="Timeout.InfiniteTimeSpan"/> where an answer has to come first, or nothing is there.</param>
    public ProducerBatch? TakeDue(bool hurry, out TimeSpan wait)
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

            if (_again.Count > 0)
            {
                return _underWay.Count > 0 ? null : Leave(TakeFirst(_again));
            }

            // Counted from the oldest without an answer: a broker recognises only the last few batches when they are sent again.
            if (_underWay.Count > 0 && _sent - _underWay[0].Place >= (_isKnown ? options.MaxInFlight : 1))
            {
                return null;
            }

            if (_full.TryDequeue(out var full))
            {
                return Leave(full);
            }

            if (_open is not { } open)
            {
                return null;
            }

            var left = options.Linger - time.GetElapsedTime(open.CreatedAt, now);
            if (!hurry && left > TimeSpan.Zero)
            {
                wait = left;
                return null;
            }

            _open = null;
            return Leave(open);
        }
    }

    /// <summary>A batch has its final answer.</summary>
    /// <param name="isWritten">Whether the broker has it.</param>
    public void Returned(ProducerBatch batch, bool isWritten)
    {
        lock (_lock)
        {
            _underWay.Remove(batch);
            _isKnown |= isWritten;
        }
    }

    /// <summary>Has a batch that came back sent again, in its place.</summary>
    /// <param name="isOutOfOrder">The broker refuses it for its sequence. With nothing before it that could still come, a batch was given up, or the broker has lost track.</param>
    public void SendAgain(ProducerBatch batch, TimeSpan pause, bool isOutOfOrder = false)
    {
        lock (_lock)
        {
            _underWay.Remove(batch);
            _needsSequences |= isOutOfOrder && !_underWay.Concat(_again).Any(other => IsBefore(other, batch));
            var at = _again.FindIndex(other => IsBefore(batch, other));
            _again.Insert(at < 0 ? _again.Count : at, batch);
            _pausedUntil = time.GetTimestamp() + (long)(pause.TotalSeconds * time.TimestampFrequency);
        }
    }

    /// <summary>Sends a batch that is too large for the topic again, in two. Later ones are smaller from the beginning.</summary>
    public void SendHalves(ProducerBatch batch)
    {
        lock (_lock)
        {
            _batchBytes = Math.Min(_batchBytes, batch.UncompressedBytes / 2);
            var (first, second) = batch.Split();
            Replace(batch, first, second);
        }
    }

    /// <summary>Fails records that the broker refuses, and sends the others of their batch again.</summary>
    public void SendOthers(ProducerBatch batch, IReadOnlyDictionary<int, ClientException> failures)
    {
        lock (_lock)
        {
            Replace(batch, batch.FailSome(failures));
        }
    }

    /// <summary>Begins sequences anew, with a producer id that the partition has not seen.</summary>
    public void BeginSequences((long Id, short Epoch) producer)
    {
        lock (_lock)
        {
            Producer = producer;
            (_needsSequences, _isKnown, _nextSequence) = (false, false, 0);
            foreach (var batch in _again)
            {
                batch.Place = -1;
                Number(batch);
            }
        }
    }

    /// <summary>Has nothing more leave with the sequences and the producer epoch until now: each transaction has its own.</summary>
    public void EndSequences()
    {
        lock (_lock)
        {
            _needsSequences = true;
        }
    }

    /// <summary>Whether an earlier batch has no final answer yet, without which a broker refuses this one for its sequence.</summary>
    public bool IsBehindOthers(ProducerBatch batch)
    {
        lock (_lock)
        {
            return _underWay.Concat(_again).Any(other => other != batch && IsBefore(other, batch));
        }
    }

    /// <summary>Takes batches that are not under way, to be failed. They belong to <see cref="All"/> until <see cref="Returned"/> is called for them.</summary>
    /// <param name="onlyExpired">Only those that have waited for longer than <see cref="ProducerOptions.DeliveryTimeout"/>; those under way first get their answer.</param>
    public List<ProducerBatch> TakeWaiting(bool onlyExpired)
    {
        lock (_lock)
        {
            var taken = new List<ProducerBatch>();
            while (_again.Count > 0 && (!onlyExpired || IsExpired(_again[0])))
            {
                taken.Add(TakeFirst(_again));
            }

            while (_full.TryPeek(out var full) && (!onlyExpired || IsExpired(full)))
            {
                taken.Add(_full.Dequeue());
            }

            if (_open is { } open && (!onlyExpired || IsExpired(open)))
            {
                taken.Add(open);
                _open = null;
            }

            _underWay.AddRange(taken);
            return taken;
        }
    }

    /// <summary>Everything without a final answer.</summary>
    public List<ProducerBatch> All()
    {
        lock (_lock)
        {
            return [.. _underWay, .. _again, .. _full, .. _open is null ? [] : (ProducerBatch[])[_open]];
        }
    }

    private bool HasRoom(ProducerBatch batch, int bytes) => batch.UncompressedBytes + bytes <= _batchBytes && batch.Records < ProducerBatch.MostRecords;

    private static ProducerBatch TakeFirst(List<ProducerBatch> batches)
    {
        var first = batches[0];
        batches.RemoveAt(0);
        return first;
    }

    // Sequences have 31 bits, and wrap around.
    private static bool IsBefore(ProducerBatch one, ProducerBatch other) => (one.BaseSequence - other.BaseSequence) << 1 < 0;

    private bool IsExpired(ProducerBatch batch) => time.GetElapsedTime(batch.CreatedAt) > options.DeliveryTimeout;

    private void Replace(ProducerBatch batch, params ReadOnlySpan<ProducerBatch> parts)
    {
        _underWay.Remove(batch);
        var at = _again.FindIndex(other => IsBefore(batch, other));
        _again.InsertRange(at < 0 ? _again.Count : at, parts);
    }

    private ProducerBatch Leave(ProducerBatch batch)
    {
        if (batch.BaseSequence < 0)
        {
            Number(batch);
        }

        if (batch.Place < 0)
        {
            // One that is sent again may have been written before those that followed it, and the broker counts from there.
            batch.Place = _sent++;
        }

        _underWay.Add(batch);
        _lastBytes = batch.UncompressedBytes;
        return batch;
    }

    private void Number(ProducerBatch batch)
    {
        batch.BaseSequence = _nextSequence;
        _nextSequence = RecordBatchHeader.AddSequence(_nextSequence, batch.Records);
    }
}
