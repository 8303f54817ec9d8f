using System.Threading.Tasks.Sources;
using Milena.Model;

namespace Milena.Client;

/// <summary>Records of one partition that travel and are written together.</summary>
/// <remarks>
/// The callers of all its records await the batch itself, so a record needs no task of its own. The ValueTask token is the
/// record's index in the batch.
/// </remarks>
internal sealed class ProducerBatch : IValueTaskSource<RecordPosition>, IDisposable
{
    /// <summary>Limited by the range of a ValueTask token.</summary>
    public const int MaxRecords = short.MaxValue;

    private readonly TopicPartition _partition;
    private readonly ProducerOptions _options;
    private readonly RecordBatchBuilder _builder;
    private readonly TaskCompletionSource<BatchPart[]> _written = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<BatchPart> _parts = [];
    private readonly Lock _lock = new();
    private (ProducerBatch Whole, IReadOnlyList<int> Places)? _origin;
    private int _decided;
    private Memory<byte> _bytes;
    private bool _isShared;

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

    /// <summary>A timestamp of the client's clock.</summary>
    public long CreatedAt { get; }

    public int Records => _builder.RecordCount;

    public int UncompressedBytes { get; private set; } = RecordBatchHeader.Size;

    /// <summary>What its records took of the producer's buffer.</summary>
    public long Memory { get; private set; }

    /// <summary>
    /// The batch's first sequence number; -1 until it is first sent. Only idempotent producers send it to brokers, but it always
    /// orders a partition's batches.
    /// </summary>
    public int BaseSequence { get; set; } = -1;

    /// <summary>How many batches of the partition had been sent when this one was first sent with its current sequence; -1 until then.</summary>
    public long Place { get; set; } = -1;

    public int Attempts { get; private set; }

    /// <summary>Whether a rejection fails all its records. Otherwise the batch is split, or sent again without the rejected ones.</summary>
    public bool IsIndivisible { get; set; }

    /// <summary>Whether the batch has a record whose caller does not wait for it. A flush reports the failure of such a record.</summary>
    public bool HasPosted { get; private set; }

    /// <summary>Completes when each of its records is written or has failed, and never fails itself.</summary>
    public Task<BatchPart[]> Written => _written.Task;

    /// <returns>The record's index in the batch.</returns>
    public short Add(in OutgoingRecord record)
    {
        _builder.Add(record.TimestampMs, record.Key, !record.HasKey, record.Value, !record.HasValue, record.Headers);
        UncompressedBytes = _builder.UncompressedBytes;
        Memory += record.Bytes;
        HasPosted |= record.IsPosted;
        return (short)(_builder.RecordCount - 1);
    }

    /// <summary>Compresses a batch that gets no more records.</summary>
    public void Pack()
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
                    // Do not fail the current caller, whose record is in another batch. The sender gets the same error, and reports
                    // it to this batch's callers.
                }
            }
        }
    }

    /// <summary>The batch as it is sent. No record is added any more.</summary>
    public ReadOnlyMemory<byte> Bytes(long producerId, short producerEpoch)
    {
        lock (_lock)
        {
            _bytes = _bytes.IsEmpty ? _builder.Seal() : _isShared ? _bytes.ToArray() : _bytes;
            RecordBatchHeader.SetProducer(_bytes.Span, producerId, producerEpoch, producerId < 0 ? RecordBatchHeader.None : BaseSequence);
            return _bytes;
        }
    }

    /// <summary>An attempt to send it has ended.</summary>
    /// <param name="hasResponse">
    /// Without a response, a node in this process may still be writing these bytes, so they must not be changed or reused.
    /// </param>
    public void Tried(bool hasResponse)
    {
        Attempts++;
        _isShared |= !hasResponse;
    }

    /// <summary>Splits the records into two batches of half the size. Their results become the result of this batch.</summary>
    public (ProducerBatch First, ProducerBatch Second) Split()
    {
        var half = Records / 2;
        var first = Part(place => place < half);
        var second = Part(place => place >= half);
        (first.Memory, second.Memory) = (Memory, 0);
        first.BaseSequence = BaseSequence;
        second.BaseSequence = BaseSequence < 0 ? -1 : RecordBatchHeader.AddSequence(BaseSequence, half);
        return (first, second);
    }

    /// <summary>Fails some of its records.</summary>
    /// <param name="failures">The errors, by record index.</param>
    /// <returns>A batch of the remaining records. Its result becomes their result in this batch.</returns>
    public ProducerBatch FailSome(IReadOnlyDictionary<int, ClientException> failures)
    {
        var others = Part(place => !failures.ContainsKey(place));
        others.Memory = Memory;
        others.BaseSequence = BaseSequence;
        foreach (var (place, failure) in failures)
        {
            Take(new BatchPart(place, 1, -1, failure));
        }

        return others;
    }

    /// <param name="baseOffset">-1 where the broker does not say.</param>
    public void Complete(long baseOffset) => Take(new BatchPart(0, Records, baseOffset, null));

    public void Fail(ClientException reason) => Take(new BatchPart(0, Records, -1, reason));

    public void Dispose()
    {
        lock (_lock)
        {
            if (!_isShared)
            {
                _builder.Dispose();
            }
        }
    }

    public ValueTaskSourceStatus GetStatus(short token) => !_written.Task.IsCompleted ? ValueTaskSourceStatus.Pending
        : PartOf(token).Failure is null ? ValueTaskSourceStatus.Succeeded
        : ValueTaskSourceStatus.Faulted;

    public RecordPosition GetResult(short token)
    {
        var part = PartOf(token);
        return part.Failure is { } failure
            // Each caller gets an exception of its own: a stack trace is written into it where it is thrown.
            ? throw new ClientException(failure.Code, failure.Message, failure.InnerException)
            : new RecordPosition(_partition.Topic, _partition.Partition, part.BaseOffset < 0 ? -1 : part.BaseOffset + token - part.First);
    }

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
    {
        var awaiter = _written.Task.ConfigureAwait(flags.HasFlag(ValueTaskSourceOnCompletedFlags.UseSchedulingContext)).GetAwaiter();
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

    private ProducerBatch Part(Func<int, bool> isIn)
    {
        var places = new List<int>();
        var part = new ProducerBatch(_partition, _options, CreatedAt, UncompressedBytes / 2) { _origin = (this, places) };
        var records = new RecordReader(_builder.Records);
        var firstTimestamp = RecordBatchHeader.TryRead(_bytes.Span, out var header) == ErrorCode.None ? header.BaseTimestamp : 0;
        for (var place = 0; records.TryRead(out var record); place++)
        {
            if (isIn(place))
            {
                part.Add(new OutgoingRecord(record.Key, record.HasKey, record.Value, record.HasValue, RecordHeaders.Of(record), null,
                    firstTimestamp + record.TimestampDelta, HasPosted));
                places.Add(place);
            }
        }

        return part;
    }

    private BatchPart PartOf(short token)
    {
        var parts = _written.Task.GetAwaiter().GetResult();
        var from = 0;
        var to = parts.Length - 1;
        while (from < to)
        {
            var middle = (from + to + 1) / 2;
            (from, to) = parts[middle].First <= token ? (middle, to) : (from, middle - 1);
        }

        return parts[from];
    }

    private void Take(BatchPart part)
    {
        BatchPart[]? all = null;
        lock (_lock)
        {
            _parts.Add(part);
            _decided += part.Records;
            if (_decided == Records)
            {
                _parts.Sort(static (one, other) => one.First - other.First);
                all = [.. _parts];
            }
        }

        if (all is not null)
        {
            _written.TrySetResult(all);
        }

        if (_origin is var (whole, places))
        {
            // Report records that were adjacent in the original batch as one part.
            for (int from = part.First, end = part.First + part.Records, to; from < end; from = to)
            {
                for (to = from + 1; to < end && places[to] == places[to - 1] + 1; to++)
                {
                }

                whole.Take(new BatchPart(places[from], to - from, part.BaseOffset < 0 ? -1 : part.BaseOffset + from - part.First, part.Failure));
            }
        }
    }
}

/// <summary>The result for a range of a batch's records. It covers the whole batch, unless the batch was split.</summary>
/// <param name="First">The index of the first record in the batch.</param>
/// <param name="BaseOffset">The offset of the first one; -1 where the broker does not say.</param>
internal readonly record struct BatchPart(int First, int Records, long BaseOffset, ClientException? Failure);
