using System.Threading.Tasks.Sources;
using Milena.Model;

namespace Milena.Client;

/// <summary>Records of one partition that travel and are written together.</summary>
/// <remarks>
/// The callers of all its records await the batch itself, so a record needs no task of its own. The ValueTask token is
/// the record's index in the batch.
/// </remarks>
internal sealed class ProducerBatch : IValueTaskSource<RecordPosition>, IDisposable
{
    /// <summary>Limited by the range of a ValueTask token.</summary>
    public const int MaxRecords = short.MaxValue;

    private readonly TopicPartition _partition;
    private readonly ProducerOptions _options;
    private readonly RecordBatchBuilder _builder;
    private readonly TaskCompletionSource<BatchPart[]> _written =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<BatchPart> _parts = [];
    private readonly Lock _lock = new();

    /// <summary>
    /// For a sub-batch: the batch that it was split from, and the index of each of its records there.
    /// </summary>
    private (ProducerBatch Parent, IReadOnlyList<int> Indexes)? _origin;
    private int _completedRecords;
    private Memory<byte> _bytes;
    private bool _mayBytesBeInUse;

    /// <param name="capacity">Bytes that it is expected to have before compression.</param>
    public ProducerBatch(TopicPartition partition, ProducerOptions options, long createdAt, int capacity)
    {
        _partition = partition;
        _options = options;
        CreatedAt = createdAt;
        _builder = new RecordBatchBuilder(capacity)
        {
            Codec = options.Compression,
            CompressionLevel = options.CompressionLevel,
            IsTransactional = options.TransactionalId is not null
        };
    }

    public TopicPartition Partition => _partition;

    /// <summary>When the batch was created, as a <see cref="TimeProvider"/> timestamp.</summary>
    public long CreatedAt { get; }

    public int RecordCount => _builder.RecordCount;

    public int UncompressedBytes { get; private set; } = RecordBatchHeader.Size;

    /// <summary>The bytes that the batch's records have reserved in the producer's buffer.</summary>
    public long ReservedBytes { get; private set; }

    /// <summary>
    /// The batch's first sequence number; -1 until it is first sent. Only idempotent producers send it to brokers, but
    /// it always orders a partition's batches.
    /// </summary>
    public int BaseSequence { get; set; } = -1;

    /// <summary>
    /// How many batches of the partition had been sent when this one was first sent with its current sequence; -1 until
    /// then.
    /// </summary>
    public long SendOrder { get; set; } = -1;

    public int Attempts { get; private set; }

    /// <summary>
    /// Whether a rejection fails all its records. Otherwise the batch is split, or sent again without the rejected
    /// ones.
    /// </summary>
    public bool IsIndivisible { get; set; }

    /// <summary>
    /// Whether the batch has a record whose caller does not wait for it. A flush reports the failure of such a record.
    /// </summary>
    public bool HasPostedRecords { get; private set; }

    /// <summary>Completes when each of its records is written or has failed, and never fails itself.</summary>
    public Task<BatchPart[]> Written => _written.Task;

    /// <returns>The record's index in the batch.</returns>
    public short Add(in OutgoingRecord record)
    {
        _builder.Add(record.TimestampMs, record.Key, !record.HasKey, record.Value, !record.HasValue, record.Headers);
        UncompressedBytes = _builder.UncompressedBytes;
        ReservedBytes += record.Bytes;
        HasPostedRecords |= record.IsPosted;
        return (short)(_builder.RecordCount - 1);
    }

    /// <summary>Compresses a batch that gets no more records.</summary>
    public void Compress()
    {
        lock (_lock)
        {
            // The sender may already have sealed the batch, and may even have its response.
            if (_bytes.IsEmpty && !_written.Task.IsCompleted)
            {
                try
                {
                    _bytes = _builder.Seal();
                }
                catch (Exception)
                {
                    // Do not fail the current caller, whose record is in another batch. The sender gets the same error,
                    // and reports it to this batch's callers.
                }
            }
        }
    }

    /// <summary>Seals the batch and returns its wire bytes. No record can be added afterwards.</summary>
    public ReadOnlyMemory<byte> GetBytesToSend(long producerId, short producerEpoch)
    {
        lock (_lock)
        {
            if (_bytes.IsEmpty)
            {
                _bytes = _builder.Seal();
            }
            else if (_mayBytesBeInUse)
            {
                // An earlier attempt may still use the bytes, so change a copy.
                _bytes = _bytes.ToArray();
            }

            var baseSequence = producerId < 0 ? RecordBatchHeader.None : BaseSequence;
            RecordBatchHeader.SetProducer(_bytes.Span, producerId, producerEpoch, baseSequence);
            return _bytes;
        }
    }

    /// <summary>Records that a send attempt has ended.</summary>
    /// <param name="hasResponse">
    /// Without a response, a node in this process may still be writing these bytes, so they must not be changed or
    /// reused.
    /// </param>
    public void RecordAttempt(bool hasResponse)
    {
        Attempts++;
        _mayBytesBeInUse |= !hasResponse;
    }

    /// <summary>
    /// Splits the records into two batches of half the size. Their results become the result of this batch.
    /// </summary>
    public (ProducerBatch First, ProducerBatch Second) Split()
    {
        var half = RecordCount / 2;
        var first = CreateSubBatch(index => index < half);
        var second = CreateSubBatch(index => index >= half);
        first.ReservedBytes = ReservedBytes;
        second.ReservedBytes = 0;
        first.BaseSequence = BaseSequence;
        second.BaseSequence = BaseSequence < 0 ? -1 : RecordBatchHeader.AddSequence(BaseSequence, half);
        return (first, second);
    }

    /// <summary>Fails some of its records.</summary>
    /// <param name="failures">The errors, by record index.</param>
    /// <returns>A batch of the remaining records. Its result becomes their result in this batch.</returns>
    public ProducerBatch FailRecords(IReadOnlyDictionary<int, ClientException> failures)
    {
        var remaining = CreateSubBatch(index => !failures.ContainsKey(index));
        remaining.ReservedBytes = ReservedBytes;
        remaining.BaseSequence = BaseSequence;
        foreach (var (index, failure) in failures)
        {
            CompletePart(new BatchPart(First: index, Records: 1, BaseOffset: -1, failure));
        }

        return remaining;
    }

    /// <param name="baseOffset">-1 if the broker did not report it.</param>
    public void Complete(long baseOffset) =>
        CompletePart(new BatchPart(First: 0, RecordCount, baseOffset, Failure: null));

    public void Fail(ClientException reason) =>
        CompletePart(new BatchPart(First: 0, RecordCount, BaseOffset: -1, reason));

    public void Dispose()
    {
        lock (_lock)
        {
            if (!_mayBytesBeInUse)
            {
                _builder.Dispose();
            }
        }
    }

    public ValueTaskSourceStatus GetStatus(short token)
    {
        if (!_written.Task.IsCompleted)
        {
            return ValueTaskSourceStatus.Pending;
        }

        return FindPartOfRecord(token).Failure is null
            ? ValueTaskSourceStatus.Succeeded
            : ValueTaskSourceStatus.Faulted;
    }

    public RecordPosition GetResult(short token)
    {
        var part = FindPartOfRecord(token);
        if (part.Failure is { } failure)
        {
            // Create a new exception for each caller, because throwing an exception overwrites its stack trace.
            throw new ClientException(failure.Code, failure.Message, failure.InnerException);
        }

        return new RecordPosition(_partition.Topic, _partition.Partition, part.GetOffset(token));
    }

    public void OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
    {
        var awaiter = _written.Task.ConfigureAwait(flags.HasFlag(ValueTaskSourceOnCompletedFlags.UseSchedulingContext))
            .GetAwaiter();
        void Continue() => continuation(state);
        if (flags.HasFlag(ValueTaskSourceOnCompletedFlags.FlowExecutionContext))
        {
            awaiter.OnCompleted(Continue);
        }
        else
        {
            awaiter.UnsafeOnCompleted(Continue);
        }
    }

    private ProducerBatch CreateSubBatch(Func<int, bool> includesRecord)
    {
        var parentIndexes = new List<int>();
        var subBatch = new ProducerBatch(_partition, _options, CreatedAt, UncompressedBytes / 2)
        {
            _origin = (this, parentIndexes),
        };
        var records = new RecordReader(_builder.Records);
        var firstTimestamp = RecordBatchHeader.TryRead(_bytes.Span, out var header) == ErrorCode.None
            ? header.BaseTimestamp
            : 0;
        for (var index = 0; records.TryRead(out var record); index++)
        {
            if (includesRecord(index))
            {
                subBatch.Add(
                    new OutgoingRecord(
                        record.Key, record.HasKey, record.Value, record.HasValue, RecordHeaders.CopyFrom(record),
                        partition: null, firstTimestamp + record.TimestampDelta, HasPostedRecords));
                parentIndexes.Add(index);
            }
        }

        return subBatch;
    }

    private BatchPart FindPartOfRecord(short token)
    {
        var parts = _written.Task.GetAwaiter().GetResult();

        // Binary search for the last part that starts at or before the record.
        var low = 0;
        var high = parts.Length - 1;
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            if (parts[middle].First <= token)
            {
                low = middle;
            }
            else
            {
                high = middle - 1;
            }
        }

        return parts[low];
    }

    private void CompletePart(BatchPart part)
    {
        BatchPart[]? allParts = null;
        lock (_lock)
        {
            _parts.Add(part);
            _completedRecords += part.Records;
            if (_completedRecords == RecordCount)
            {
                _parts.Sort(static (left, right) => left.First - right.First);
                allParts = [.. _parts];
            }
        }

        if (allParts is not null)
        {
            _written.TrySetResult(allParts);
        }

        if (_origin is { } origin)
        {
            ReportToParent(part, origin.Parent, origin.Indexes);
        }
    }

    /// <summary>Reports each run of records that were adjacent in the parent batch as one part.</summary>
    private static void ReportToParent(BatchPart part, ProducerBatch parent, IReadOnlyList<int> parentIndexes)
    {
        var partEnd = part.First + part.Records;
        var runStart = part.First;
        while (runStart < partEnd)
        {
            var runEnd = runStart + 1;
            while (runEnd < partEnd && parentIndexes[runEnd] == parentIndexes[runEnd - 1] + 1)
            {
                runEnd++;
            }

            var run = new BatchPart(parentIndexes[runStart], runEnd - runStart, part.GetOffset(runStart), part.Failure);
            parent.CompletePart(run);
            runStart = runEnd;
        }
    }
}

/// <summary>
/// The result for a range of a batch's records. It covers the whole batch, unless the batch was split.
/// </summary>
/// <param name="First">The index of the first record in the batch.</param>
/// <param name="BaseOffset">The offset of the range's first record; -1 if the broker did not report it.</param>
internal readonly record struct BatchPart(int First, int Records, long BaseOffset, ClientException? Failure)
{
    /// <summary>The offset of the record with this index in the batch; -1 if unknown.</summary>
    public long GetOffset(int index) => BaseOffset < 0 ? -1 : BaseOffset + index - First;
}
