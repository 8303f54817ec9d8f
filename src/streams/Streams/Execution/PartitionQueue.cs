using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Returns the timestamp of a record.</summary>
/// <param name="partitionTime">
/// The highest timestamp of the record's partition so far; before 1970 for the first record.
/// </param>
/// <returns>The timestamp. A time before 1970 drops the record.</returns>
public delegate DateTimeOffset TimestampExtractor<TKey, TValue>(
    Record<TKey, TValue> record, DateTimeOffset partitionTime);

/// <summary>Records of one partition that wait for their task.</summary>
internal abstract class PartitionQueue(TopicPartition partition, QueueOrder order)
{
    /// <summary>
    /// The records that have their own copy of their bytes. They precede the borrowed records, whose bytes are still in
    /// the consumer's shared buffer.
    /// </summary>
    private readonly Queue<ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>>> _owned = new();
    private readonly Queue<ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>>> _borrowed = new();

    public TopicPartition Partition => partition;

    public int Count => _owned.Count + _borrowed.Count;

    /// <summary>How many records a thread has added in all.</summary>
    public long ReceivedCount { get; set; }

    /// <summary>Null unless the partition belongs to a <see cref="TimedTopic"/>.</summary>
    public Watermark? Watermark { get; set; }

    /// <summary>Records from this offset on must wait; null for no limit. See <see cref="InputGate"/>.</summary>
    public long? LimitOffset
    {
        get;
        set
        {
            field = value;
            order.Invalidate();
        }
    }

    public bool HasReadyRecord => Count > 0 && (LimitOffset is null || HeadOffset < LimitOffset);

    /// <summary>The time of the next record.</summary>
    public abstract long HeadTimestampMs { get; }

    /// <summary>The offset of the next record.</summary>
    public long HeadOffset => HeadQueue.Peek().Offset;

    /// <summary>
    /// The offset of the last record that was given to the steps, even if they failed; null before the first.
    /// </summary>
    public long? LastAttemptedOffset { get; protected set; }

    /// <summary>The progress of the last attempt that failed on this partition; null if none has failed.</summary>
    public FailedAttempt? LastFailedAttempt { get; set; }

    /// <summary>The offset after the last record that the task has processed; null before the first.</summary>
    public long? ProcessedEndOffset { get; protected set; }

    /// <summary>The consumer's position after the last queued read; null if it is unknown or not tracked.</summary>
    public long? ReadEndOffset { get; set; }

    /// <summary>The leader epoch of the last processed record.</summary>
    public int ProcessedLeaderEpoch { get; protected set; } = -1;

    /// <summary>The highest timestamp of the processed records; -1 before the first record.</summary>
    public long MaxProcessedTimeMs { get; protected set; } = -1;

    /// <summary>The latest time of all records that were decoded.</summary>
    protected long MaxDecodedTimeMs { get; set; } = -1;

    /// <summary>The queue that has the next record.</summary>
    protected Queue<ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>>> HeadQueue =>
        _owned.Count > 0 ? _owned : _borrowed;

    /// <summary>Restores the partition time that another task had reached.</summary>
    public void Restore(long timeMs)
    {
        MaxProcessedTimeMs = Math.Max(MaxProcessedTimeMs, timeMs);
        MaxDecodedTimeMs = Math.Max(MaxDecodedTimeMs, timeMs);
    }

    /// <summary>The lowest record timestamp among the waiting records, of which there must be some.</summary>
    public long FindEarliestTimestampMs() =>
        _owned.Concat(_borrowed).Min(record => record.Timestamp).ToUnixTimeMilliseconds();

    /// <summary>Marks all offsets below this one as processed.</summary>
    public void BeginAt(long offset) => ProcessedEndOffset = offset;

    /// <summary>Marks the offsets up to <see cref="ReadEndOffset"/> as processed, if no record waits.</summary>
    /// <param name="startOffset">Stands in for <see cref="ProcessedEndOffset"/> before the first record.</param>
    public void SkipMarkers(long startOffset)
    {
        if (Count == 0 && ReadEndOffset > (ProcessedEndOffset ?? startOffset))
        {
            ProcessedEndOffset = ReadEndOffset;

            // A later leader may have written the markers, and the record's epoch would then suggest a truncation.
            ProcessedLeaderEpoch = -1;
        }
    }

    public void Add(ConsumedRecord<byte[], byte[]> record)
    {
        order.Invalidate();
        CopyBorrowed();
        _owned.Enqueue(new(
            record.Topic, record.Partition, record.Offset, record.Timestamp, record.Key!, record.Value!, record.Headers)
        {
            LeaderEpoch = record.LeaderEpoch,
        });
    }

    /// <summary>
    /// Adds a record of <see cref="BorrowedBytes"/>, whose bytes must stay as they are until <see cref="CopyBorrowed"/>
    /// has been called.
    /// </summary>
    public void AddBorrowed(ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>> record)
    {
        order.Invalidate();
        _borrowed.Enqueue(record);
    }

    /// <summary>Copies the waiting borrowed records out of the consumer's shared buffer.</summary>
    public void CopyBorrowed()
    {
        while (_borrowed.TryDequeue(out var record))
        {
            _owned.Enqueue(
                record with { Key = BorrowedBytes.Copy(record.Key)!, Value = BorrowedBytes.Copy(record.Value)! });
        }
    }

    /// <summary>Gives the next record to the steps.</summary>
    public abstract void Process();
}

internal sealed class PartitionQueue<TKey, TValue>(
    Receiver<TKey, TValue> sourceNode,
    TopicPartition partition,
    ISerde<TKey> keys,
    ISerde<TValue> values,
    TimestampExtractor<TKey, TValue>? extractTimestamp,
    TaskContext context,
    ErrorHandling errors,
    PlaintextGuard guard)
    : PartitionQueue(partition, context.QueueOrder)
{
    private readonly SerdeBytes<TKey> _keys = new(keys, partition.Topic, isKey: true);
    private readonly SerdeBytes<TValue> _values = new(values, partition.Topic, isKey: false);

    // The serdes that may decrypt, until the guard has let their first decrypted record pass.
    private IDecryptingSerde? _unguardedKeys = keys as IDecryptingSerde;
    private IDecryptingSerde? _unguardedValues = values as IDecryptingSerde;

    /// <summary>
    /// The next record, once it is decoded. Later records stay undecoded, because decoded objects that wait in the
    /// queue would survive garbage collections.
    /// </summary>
    private Decoded _head;
    private bool _hasHead;

    /// <summary>Whether decoding the next record failed at its key.</summary>
    private bool _isKeyUnreadable;

    public override long HeadTimestampMs
    {
        get
        {
            if (!_hasHead)
            {
                _head = DecodeRecord(HeadQueue.Peek());
                _hasHead = true;
            }

            return _head.Record.TimestampMs;
        }
    }

    public override void Process()
    {
        // Not through the field, because storing references in an old object is slow.
        var (record, error, origin, isTooFarAhead) = _hasHead ? _head : DecodeRecord(HeadQueue.Peek());
        GuardDecryptedData(ref _unguardedKeys, isKey: true);
        GuardDecryptedData(ref _unguardedValues, isKey: false);
        var raw = HeadQueue.Dequeue();
        _head = default;
        _hasHead = false;
        context.SetBorrowedRecord(raw);
        context.Source = (Partition, raw.Offset);
        LastAttemptedOffset = raw.Offset;
        if (context.Note is { } note && raw.Key.Array is not null)
        {
            note.BeginRecord(raw.Topic, raw.Key);
        }

        if (error is not null)
        {
            var failed = new FailedRecord(context.CurrentRecord!, error) { IsOfKey = _isKeyUnreadable };
            if (!errors.TrySkipUnreadable(failed))
            {
                throw new StreamsException(
                    $"The record of {Partition} at offset {raw.Offset} cannot be read: {error.Message}", error);
            }

            context.Drop(DroppedRecords.Unreadable);
        }
        else if (isTooFarAhead)
        {
            context.Drop(DroppedRecords.TooFarAhead);
        }
        else if (record.TimestampMs < 0)
        {
            context.Drop(DroppedRecords.NegativeTimestamp);
        }
        else
        {
            context.RecordTimeMs = record.TimestampMs;
            context.StreamTimeMs = Math.Max(context.StreamTimeMs, record.TimestampMs);
            if (origin is { } header)
            {
                var limitMs = Math.Min(header.LimitMs, context.Calls.EarliestPendingTimeMs);
                context.Watermarks.WriterMs = Watermark!.Observe(header.Writer, Math.Min(record.TimestampMs, limitMs));
            }

            ForwardToSource(record);
            context.Watermarks.WriterMs = -1;
        }

        ProcessedEndOffset = raw.Offset + 1;
        ProcessedLeaderEpoch = raw.LeaderEpoch;
        MaxProcessedTimeMs = Math.Max(MaxProcessedTimeMs, record.TimestampMs);
    }

    private void GuardDecryptedData(ref IDecryptingSerde? serde, bool isKey)
    {
        if (serde is not null && serde.HasDecrypted(Partition.Topic))
        {
            guard.CheckInternalTopics(serde, Partition.Topic, isKey);
            serde = null;
        }
    }

    private void ForwardToSource(in Record<TKey, TValue> record)
    {
        try
        {
            sourceNode.Receive(record);
        }
        catch (Exception e) when (e is not StreamsException)
        {
            context.SkipOrThrow(e);
        }
    }

    private Decoded DecodeRecord(ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>> record)
    {
        var headers = record.Headers;
        var origin = Watermark is null ? null : Origin.ExtractFromHeaders(Watermark.Topic, ref headers);
        Record<TKey, TValue> decoded;
        // The flag stays set only if reading the key throws.
        _isKeyUnreadable = true;
        try
        {
            var key = record.Key.Array is null ? default : new Maybe<TKey>(_keys.Read(record.Key, record.Headers));
            _isKeyUnreadable = false;
            var value = record.Value.Array is null
                ? default
                : new Maybe<TValue>(_values.Read(record.Value, record.Headers));
            decoded = new Record<TKey, TValue>(key, value, record.Timestamp.ToUnixTimeMilliseconds(), headers);
            if (extractTimestamp is not null)
            {
                var timestamp = extractTimestamp(decoded, DateTimeOffset.FromUnixTimeMilliseconds(MaxDecodedTimeMs));
                decoded = new Record<TKey, TValue>(
                    decoded.MaybeKey, decoded.MaybeValue, timestamp.ToUnixTimeMilliseconds(), decoded.Headers);
            }
        }
        catch (Exception e)
        {
            // Keep the error, so that earlier records of other partitions are processed first. It is handled when this
            // record's turn comes.
            return new Decoded(CreatePlaceholder(), Error: e, Origin: null);
        }

        if (context.MaxTimeAheadMs is { } maxAheadMs && FutureTimes.IsAhead(decoded.TimestampMs, maxAheadMs))
        {
            return new Decoded(CreatePlaceholder(), Error: null, Origin: null, IsTooFarAhead: true);
        }

        MaxDecodedTimeMs = Math.Max(MaxDecodedTimeMs, decoded.TimestampMs);
        return new Decoded(decoded, Error: null, origin);
    }

    private Record<TKey, TValue> CreatePlaceholder() => new(default, default, Math.Max(0, MaxDecodedTimeMs), []);

    private readonly record struct Decoded(
        Record<TKey, TValue> Record, Exception? Error, Origin? Origin, bool IsTooFarAhead = false);
}
