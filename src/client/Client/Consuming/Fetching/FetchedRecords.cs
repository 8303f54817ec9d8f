using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

internal delegate T RecordFunc<T>(in RecordBatchHeader header, in RecordView record, long offset);

/// <summary>What one answer held of one partition, walked record by record.</summary>
/// <param name="from">Records before this offset, which share a batch with it, are passed over.</param>
/// <param name="aborted">For readers of committed records: what to skip; null for others.</param>
/// <param name="release">Gives the memory back.</param>
internal sealed class FetchedRecords(
    PartitionPosition position, ReadOnlyMemory<byte> batches, long from, IReadOnlyList<FetchResponse.AbortedTransaction>? aborted, bool checkCrcs, Action release)
{
    private readonly HashSet<long> _abortedProducers = [];
    private readonly Queue<FetchResponse.AbortedTransaction> _aborted = new((aborted ?? []).OrderBy(transaction => transaction.FirstOffset));
    private ReadOnlyMemory<byte> _left = batches;
    private RecordBatchHeader _header;
    private ReadOnlyMemory<byte> _records;
    private PooledBytes? _unpacked;
    private int _at;
    private int _lastBytes;
    private int _read;

    public PartitionPosition Position => position;

    public int Bytes { get; } = batches.Length;

    /// <summary>The offset after everything that was walked.</summary>
    public long NextOffset { get; private set; } = from;

    /// <summary>The epoch of the leader that wrote the batch walked last; -1 before the first.</summary>
    public int LeaderEpoch { get; private set; } = -1;

    /// <summary>Gives the next record to <paramref name="read"/>, which must not keep its bytes.</summary>
    /// <remarks>After any other exception, such as a lack of memory, the next call begins with the same record.</remarks>
    /// <returns>False at the end.</returns>
    /// <exception cref="UnreadableRecordException">The batch is damaged; or what <paramref name="read"/> throws, and the next call goes on behind that record.</exception>
    public bool TryRead<T>(RecordFunc<T> read, out T result)
    {
        while (true)
        {
            var reader = new RecordReader(_records.Span[_at..]);
            if (reader.TryRead(out var record))
            {
                _lastBytes = reader.Position;
                _at += _lastBytes;
                var offset = _header.BaseOffset + record.OffsetDelta;
                if (offset < NextOffset)
                {
                    continue;
                }

                NextOffset = offset + 1;
                _read++;
                try
                {
                    result = read(_header, record, offset);
                    return true;
                }
                catch (Exception e) when (e is not UnreadableRecordException)
                {
                    StepBack();
                    throw;
                }
            }

            if (reader.Failed)
            {
                throw Damaged("a record in the batch is malformed.");
            }

            if (!NextBatch())
            {
                result = default!;
                return false;
            }
        }
    }

    /// <summary>Lets the next call of <see cref="TryRead"/> begin with the record that the last one has returned.</summary>
    public void StepBack()
    {
        _at -= _lastBytes;
        _read--;
        NextOffset--;
    }

    /// <summary>Counts what was read since the last call. Safe beside a reader.</summary>
    public void NoteConsumed()
    {
        if (Interlocked.Exchange(ref _read, 0) is > 0 and var read)
        {
            ClientTelemetry.NoteConsumed(position.Partition, read);
        }
    }

    public void Release()
    {
        NoteConsumed();
        _unpacked?.Dispose();
        _unpacked = null;
        release();
    }

    private bool NextBatch()
    {
        if (_header.BatchLength > 0)
        {
            // Compaction may have taken the last records.
            NextOffset = Math.Max(NextOffset, _header.NextOffset);
        }

        (_records, _at) = (default, 0);
        _unpacked?.Dispose();
        _unpacked = null;
        // A broker cuts the last batch where the answer is full.
        if (RecordBatchHeader.TryRead(_left.Span, out _header) != ErrorCode.None || _header.SizeInBytes > _left.Length)
        {
            _header = default;
            return false;
        }

        try
        {
            Open(_left[.._header.SizeInBytes]);
        }
        catch (Exception e) when (e is not UnreadableRecordException)
        {
            (_header, _records) = (default, default);
            throw;
        }

        _left = _left[_header.SizeInBytes..];
        return true;
    }

    private void Open(ReadOnlyMemory<byte> batch)
    {
        if (checkCrcs && RecordBatchHeader.ComputeCrc(batch.Span) != _header.Crc)
        {
            throw Damaged("the batch has a wrong CRC.");
        }

        LeaderEpoch = _header.LeaderEpoch;
        if (IsHidden(batch.Span))
        {
            return;
        }

        _records = batch[RecordBatchHeader.Size..];
        if (_header.Codec != CompressionCodec.None && _header.RecordCount > 0)
        {
            _records = Compression.TryDecompress(_header.Codec, _records.Span, Compression.MaxDecompressedBound, out _unpacked, out var reason)
                ? _unpacked!.Memory
                : throw Damaged($"the batch cannot be unpacked: {reason}");
        }
    }

    private UnreadableRecordException Damaged(string problem) =>
        new(ErrorCode.CorruptMessage, position.Partition, Math.Max(NextOffset, _header.BaseOffset), Math.Max(NextOffset, _header.NextOffset), problem);

    /// <summary>Whether a batch holds nothing for applications: a marker, or records of an aborted transaction.</summary>
    private bool IsHidden(ReadOnlySpan<byte> batch)
    {
        while (_aborted.TryPeek(out var transaction) && transaction.FirstOffset <= _header.LastOffset)
        {
            _abortedProducers.Add(_aborted.Dequeue().ProducerId);
        }

        if (!_header.IsControl)
        {
            return _header.IsTransactional && _abortedProducers.Contains(_header.ProducerId);
        }

        if (EndTransactionMarker.TryRead(batch, out var marker) && marker.Type == ControlRecordType.Abort)
        {
            _abortedProducers.Remove(_header.ProducerId);
        }

        return true;
    }
}
