using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

internal delegate T RecordFunc<T>(in RecordBatchHeader header, in RecordView record, long offset);

/// <summary>Gets a record whose bytes are valid only during the call.</summary>
internal delegate void RecordVisitor(in RecordView record, long timestampMs);

/// <summary>Iterates over the records of one partition in a fetch response.</summary>
/// <param name="from">Records below this offset are skipped. The first batch may contain some.</param>
/// <param name="aborted">The aborted transactions to skip; null unless the consumer reads committed records only.</param>
/// <param name="release">Gives the memory back.</param>
internal sealed class FetchedRecords(
    PartitionPosition position, ReadOnlyMemory<byte> batches, long from, IReadOnlyList<FetchResponse.AbortedTransaction>? aborted,
    bool checkCrcs, Action release, FetchMemory? memory = null)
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

    /// <summary>The decompressed size of the record that was read last.</summary>
    public int LastRecordBytes => _lastBytes;

    /// <summary>The offset after the last record that was read or skipped.</summary>
    public long NextOffset { get; private set; } = from;

    /// <summary>The leader epoch of the last batch that was opened; -1 before the first.</summary>
    public int LeaderEpoch { get; private set; } = -1;

    /// <summary>Gives the next record to <paramref name="read"/>, which must not keep its bytes.</summary>
    /// <remarks>After any other exception, such as a lack of memory, the next call begins with the same record.</remarks>
    /// <returns>False at the end.</returns>
    /// <exception cref="UnreadableRecordException">
    /// The batch is damaged, or <paramref name="read"/> threw this exception. In the second case, the next call continues after that record.
    /// </exception>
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

    /// <summary>Opens the next batch, for a reader that never calls <see cref="TryRead"/>.</summary>
    /// <param name="records">Valid until the next call. Empty if the batch holds nothing for applications.</param>
    /// <returns>False at the end.</returns>
    /// <exception cref="UnreadableRecordException">The batch is damaged.</exception>
    public bool TryReadBatch(out RecordBatchHeader header, out ReadOnlyMemory<byte> records)
    {
        var isRead = NextBatch();
        header = _header;
        records = _records;
        if (!records.IsEmpty)
        {
            _read += header.RecordCount;
        }

        return isRead;
    }

    /// <summary>Lets the next call of <see cref="TryRead"/> begin with the record that the last one has returned.</summary>
    public void StepBack()
    {
        _at -= _lastBytes;
        _read--;
        NextOffset--;
    }

    /// <summary>Reports the records read since the last call to telemetry. May run concurrently with the reader.</summary>
    public void RecordConsumed()
    {
        var count = Interlocked.Exchange(ref _read, 0);
        if (count > 0)
        {
            ClientTelemetry.RecordConsumed(position.Partition, count);
        }
    }

    public void Release()
    {
        RecordConsumed();
        ReleaseUnpacked();
        release();
    }

    private void ReleaseUnpacked()
    {
        if (_unpacked is { } buffer)
        {
            _unpacked = null;
            memory?.Release(buffer.Capacity);
            buffer.Dispose();
        }
    }

    private bool NextBatch()
    {
        if (_header.BatchLength > 0)
        {
            // Advance to the end of the batch, because compaction may have removed its last records.
            NextOffset = Math.Max(NextOffset, _header.NextOffset);
        }

        _records = default;
        _at = 0;
        ReleaseUnpacked();
        // The last batch may be incomplete, because the broker cuts the response at its size limit.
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
            _header = default;
            _records = default;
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
            if (!TryDecompressRecords(out var reason))
            {
                throw Damaged($"the batch cannot be unpacked: {reason}");
            }

            _records = _unpacked!.Memory;
        }
    }

    private bool TryDecompressRecords(out string reason)
    {
        if (memory is not null)
        {
            return memory.TryDecompress(_header.Codec, _records.Span, out _unpacked, out reason);
        }

        return Compression.TryDecompress(
            _header.Codec, _records.Span, Compression.MaxDecompressedBound, out _unpacked, out reason);
    }

    private UnreadableRecordException Damaged(string problem) =>
        new(ErrorCode.CorruptMessage, position.Partition, Math.Max(NextOffset, _header.BaseOffset),
            Math.Max(NextOffset, _header.NextOffset), problem);

    /// <summary>Whether a batch holds nothing for applications: a marker, or records of an aborted transaction.</summary>
    /// <remarks>Call it for each batch in order: it tracks which producers are inside an aborted transaction.</remarks>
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
