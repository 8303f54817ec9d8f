using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

internal delegate T RecordFunc<T>(in RecordBatchHeader header, in RecordView record, long offset);

/// <summary>Gets a record whose bytes are valid only during the call.</summary>
internal delegate void RecordVisitor(in RecordView record, long timestampMs);

/// <summary>Iterates over the records of one partition in a fetch response.</summary>
/// <param name="from">Records below this offset are skipped. The first batch may contain some.</param>
/// <param name="aborted">
/// The aborted transactions to skip; null unless the consumer reads committed records only.
/// </param>
/// <param name="release">Releases the memory of the response.</param>
internal sealed class FetchedRecords(
    PartitionPosition position,
    ReadOnlyMemory<byte> batches,
    long from,
    IReadOnlyList<FetchResponse.AbortedTransaction>? aborted,
    bool checkCrcs,
    Action release,
    FetchMemory? memory = null)
{
    private readonly HashSet<long> _abortedProducers = [];
    private readonly Queue<FetchResponse.AbortedTransaction> _abortedTransactions =
        new((aborted ?? []).OrderBy(transaction => transaction.FirstOffset));
    private ReadOnlyMemory<byte> _remainingBatches = batches;
    private RecordBatchHeader _header;
    private ReadOnlyMemory<byte> _records;
    private PooledBytes? _decompressed;
    private int _readPosition;
    private int _lastRecordBytes;
    private int _unreportedRecordCount;

    public PartitionPosition Position => position;

    public int Bytes { get; } = batches.Length;

    /// <summary>The decompressed size of the record that was read last.</summary>
    public int LastRecordBytes => _lastRecordBytes;

    /// <summary>The offset after the last record that was read or skipped.</summary>
    public long NextOffset { get; private set; } = from;

    /// <summary>The leader epoch of the last batch that was opened; -1 before the first.</summary>
    public int LeaderEpoch { get; private set; } = -1;

    /// <summary>Gives the next record to <paramref name="read"/>, which must not keep its bytes.</summary>
    /// <remarks>
    /// After an exception other than <see cref="UnreadableRecordException"/>, such as an out-of-memory error, the next
    /// call reads the same record again.
    /// </remarks>
    /// <returns>False at the end.</returns>
    /// <exception cref="UnreadableRecordException">
    /// The batch is damaged, or <paramref name="read"/> threw this exception. In the second case, the next call
    /// continues after that record.
    /// </exception>
    public bool TryRead<T>(RecordFunc<T> read, out T result)
    {
        while (true)
        {
            var reader = new RecordReader(_records.Span[_readPosition..]);
            if (reader.TryRead(out var record))
            {
                _lastRecordBytes = reader.Position;
                _readPosition += _lastRecordBytes;
                var offset = _header.BaseOffset + record.OffsetDelta;
                if (offset < NextOffset)
                {
                    continue;
                }

                NextOffset = offset + 1;
                _unreportedRecordCount++;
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
                throw CreateCorruptBatchError("a record in the batch is malformed.");
            }

            if (!TryOpenNextBatch())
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
        var isRead = TryOpenNextBatch();
        header = _header;
        records = _records;
        if (!records.IsEmpty)
        {
            _unreportedRecordCount += header.RecordCount;
        }

        return isRead;
    }

    /// <summary>
    /// Rewinds by one record, so that the next call of <see cref="TryRead"/> returns the same record again.
    /// </summary>
    public void StepBack()
    {
        _readPosition -= _lastRecordBytes;
        _unreportedRecordCount--;
        NextOffset--;
    }

    /// <summary>
    /// Reports the records read since the last call to telemetry. May run concurrently with the reader.
    /// </summary>
    public void RecordConsumed()
    {
        var count = Interlocked.Exchange(ref _unreportedRecordCount, 0);
        if (count > 0)
        {
            ClientTelemetry.RecordConsumed(position.Partition, count);
        }
    }

    public void Release()
    {
        RecordConsumed();
        ReleaseDecompressedBuffer();
        release();
    }

    private void ReleaseDecompressedBuffer()
    {
        if (_decompressed is { } buffer)
        {
            _decompressed = null;
            memory?.Release(buffer.Capacity);
            buffer.Dispose();
        }
    }

    private bool TryOpenNextBatch()
    {
        if (_header.BatchLength > 0)
        {
            // Advance to the end of the batch, because compaction may have removed its last records.
            NextOffset = Math.Max(NextOffset, _header.NextOffset);
        }

        _records = default;
        _readPosition = 0;
        ReleaseDecompressedBuffer();
        // The last batch may be incomplete, because the broker cuts the response at its size limit.
        if (RecordBatchHeader.TryRead(_remainingBatches.Span, out _header) != ErrorCode.None
            || _header.SizeInBytes > _remainingBatches.Length)
        {
            _header = default;
            return false;
        }

        try
        {
            OpenBatch(_remainingBatches[.._header.SizeInBytes]);
        }
        catch (Exception e) when (e is not UnreadableRecordException)
        {
            _header = default;
            _records = default;
            throw;
        }

        _remainingBatches = _remainingBatches[_header.SizeInBytes..];
        return true;
    }

    private void OpenBatch(ReadOnlyMemory<byte> batch)
    {
        if (checkCrcs && RecordBatchHeader.ComputeCrc(batch.Span) != _header.Crc)
        {
            throw CreateCorruptBatchError("the batch has a wrong CRC.");
        }

        LeaderEpoch = _header.LeaderEpoch;
        if (ShouldSkipBatch(batch.Span))
        {
            return;
        }

        _records = batch[RecordBatchHeader.Size..];
        if (_header.Codec != CompressionCodec.None && _header.RecordCount > 0)
        {
            if (!TryDecompressRecords(out var reason))
            {
                throw CreateCorruptBatchError($"the batch cannot be unpacked: {reason}");
            }

            _records = _decompressed!.Memory;
        }
    }

    private bool TryDecompressRecords(out string reason)
    {
        if (memory is not null)
        {
            return memory.TryDecompress(_header.Codec, _records.Span, out _decompressed, out reason);
        }

        return Compression.TryDecompress(
            _header.Codec, _records.Span, Compression.MaxDecompressedBound, out _decompressed, out reason);
    }

    private UnreadableRecordException CreateCorruptBatchError(string problem) =>
        new(ErrorCode.CorruptMessage, position.Partition, Math.Max(NextOffset, _header.BaseOffset),
            Math.Max(NextOffset, _header.NextOffset), problem);

    /// <summary>
    /// Whether a batch holds nothing for applications: a marker, or records of an aborted transaction.
    /// </summary>
    /// <remarks>Call it for each batch in order: it tracks which producers are inside an aborted transaction.</remarks>
    private bool ShouldSkipBatch(ReadOnlySpan<byte> batch)
    {
        while (_abortedTransactions.TryPeek(out var transaction) && transaction.FirstOffset <= _header.LastOffset)
        {
            _abortedProducers.Add(_abortedTransactions.Dequeue().ProducerId);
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
