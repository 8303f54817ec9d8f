using System.Text;

namespace Milena.Model;

/// <summary>
/// Collects records and writes them as one v2 batch; for coordinators, the metadata log, clients and tests.
/// </summary>
/// <remarks>Not for the produce path, which stores the client's own bytes.</remarks>
internal sealed class RecordBatchBuilder : IDisposable
{
    private const int InitialRecordBytes = 512;
    private readonly PooledBytes _batch;
    private PooledBytes? _compressedBatch;
    private long _baseTimestamp = RecordBatchHeader.None;
    private int _nextOffsetDelta;

    /// <summary>Creates a builder without records.</summary>
    /// <param name="capacity">Bytes that the batch is expected to have before compression.</param>
    public RecordBatchBuilder(int capacity = InitialRecordBytes)
    {
        _batch = new PooledBytes(RecordBatchHeader.Size + capacity);
        _batch.Advance(RecordBatchHeader.Size);
    }

    /// <summary>The offset of the first record. Producers leave it 0, and the leader sets it.</summary>
    public long BaseOffset { get; init; }

    /// <summary>The partition's leader epoch; -1 until the leader sets it.</summary>
    public int LeaderEpoch { get; init; } = RecordBatchHeader.None;

    /// <summary>How the records are compressed.</summary>
    public CompressionCodec Codec { get; init; }

    /// <summary>Null is the codec's default.</summary>
    public int? CompressionLevel { get; init; }

    /// <summary>Whether the timestamps are the producer's or the broker's.</summary>
    public TimestampType TimestampType { get; init; }

    /// <summary>The maximum timestamp to write when <see cref="TimestampType"/> is LogAppendTime.</summary>
    public long LogAppendTimeMs { get; init; } = RecordBatchHeader.None;

    /// <summary>The id of an idempotent producer; -1 for other producers.</summary>
    public long ProducerId { get; init; } = RecordBatchHeader.None;

    /// <summary>The epoch of an idempotent producer; -1 for other producers.</summary>
    public short ProducerEpoch { get; init; } = RecordBatchHeader.None;

    /// <summary>The sequence number of the first record; -1 without idempotence.</summary>
    public int BaseSequence { get; init; } = RecordBatchHeader.None;

    /// <summary>Whether the records belong to a transaction.</summary>
    public bool IsTransactional { get; init; }

    /// <summary>Whether the batch holds control records, which applications do not see.</summary>
    public bool IsControl { get; init; }

    /// <summary>The number of records that were added.</summary>
    public int RecordCount { get; private set; }

    /// <summary>
    /// The latest timestamp that was added, in UTC milliseconds since 1970; -1 before the first record.
    /// </summary>
    public long MaxTimestamp { get; private set; } = RecordBatchHeader.None;

    /// <summary>Bytes that <see cref="Build"/> would return without compression.</summary>
    public int UncompressedBytes => _batch.Length;

    /// <summary>
    /// The encoded, uncompressed records, for <see cref="RecordReader"/>. The span is valid until a record is added.
    /// </summary>
    public ReadOnlySpan<byte> Records => _batch.Span[RecordBatchHeader.Size..];

    /// <summary>Builds a control batch with one record: the marker that ends a producer's transaction.</summary>
    public static byte[] BuildMarker(
        EndTransactionMarker marker, long timestampMs, long producerId, short producerEpoch, long baseOffset = 0)
    {
        using var builder = new RecordBatchBuilder
        {
            BaseOffset = baseOffset,
            ProducerId = producerId,
            ProducerEpoch = producerEpoch,
            IsTransactional = true,
            IsControl = true,
        };
        return builder.Add(timestampMs, marker.Key(), marker.Value()).Build();
    }

    /// <summary>Adds a record at the next offset.</summary>
    /// <param name="timestampMs">
    /// UTC milliseconds since 1970. The timestamp of the first record becomes the batch's base timestamp.
    /// </param>
    /// <param name="key">The key. A null key is encoded differently from an empty key.</param>
    public RecordBatchBuilder Add(
        long timestampMs, byte[]? key, byte[]? value, IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null) =>
        Add(timestampMs, key, key is null, value, value is null, headers);

    /// <summary>Like the overload above, with spans. The span of a null key or value is ignored.</summary>
    public RecordBatchBuilder Add(
        long timestampMs,
        ReadOnlySpan<byte> key,
        bool isKeyNull,
        ReadOnlySpan<byte> value,
        bool isValueNull,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null)
    {
        if (RecordCount == 0)
        {
            _baseTimestamp = timestampMs;
        }

        var timestampDelta = timestampMs - _baseTimestamp;
        var headerCount = headers?.Count ?? 0;
        // The leading 1 is the record's attributes byte.
        var size = 1 + Varint.SizeOfInt64(timestampDelta) + Varint.SizeOfInt32(_nextOffsetDelta)
            + GetEncodedSize(key, isKeyNull) + GetEncodedSize(value, isValueNull)
            + Varint.SizeOfInt32(headerCount);
        for (var i = 0; i < headerCount; i++)
        {
            var header = headers![i];
            var keyBytes = Encoding.UTF8.GetByteCount(header.Key);
            size += Varint.SizeOfInt32(keyBytes) + keyBytes + GetEncodedSize(header.Value, header.Value is null);
        }
        var destination = _batch.Free(Varint.MaxBytes32 + size);
        var position = Varint.WriteInt32(destination, size);
        destination[position++] = 0; // The record's attributes, which are unused.
        position += Varint.WriteInt64(destination[position..], timestampDelta);
        position += Varint.WriteInt32(destination[position..], _nextOffsetDelta);
        _nextOffsetDelta++;
        position += WriteBytes(destination[position..], key, isKeyNull);
        position += WriteBytes(destination[position..], value, isValueNull);
        position += Varint.WriteInt32(destination[position..], headerCount);
        for (var i = 0; i < headerCount; i++)
        {
            var header = headers![i];
            position += Varint.WriteInt32(destination[position..], Encoding.UTF8.GetByteCount(header.Key));
            position += Encoding.UTF8.GetBytes(header.Key, destination[position..]);
            position += WriteBytes(destination[position..], header.Value, header.Value is null);
        }
        _batch.Advance(position);
        RecordCount++;
        MaxTimestamp = Math.Max(MaxTimestamp, timestampMs);
        return this;
    }

    /// <summary>Leaves offsets out before the next record, as compaction does.</summary>
    public RecordBatchBuilder Skip(int offsets)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offsets);
        _nextOffsetDelta = checked(_nextOffsetDelta + offsets);
        return this;
    }

    /// <summary>Returns the finished batch in a new array.</summary>
    /// <exception cref="InvalidOperationException">No record was added.</exception>
    public byte[] Build() => Seal().ToArray();

    /// <summary>
    /// Like <see cref="Build"/>, but returns the builder's own buffer instead of a copy. The memory is valid until the
    /// builder is disposed or used again.
    /// </summary>
    public Memory<byte> Seal()
    {
        if (RecordCount == 0)
        {
            throw new InvalidOperationException("A batch needs at least one record.");
        }

        var batch = _batch;
        if (Codec != CompressionCodec.None)
        {
            _compressedBatch ??= new PooledBytes(UncompressedBytes);
            batch = _compressedBatch;
            batch.Clear();
            batch.Advance(RecordBatchHeader.Size);
            Compression.Compress(Codec, CompressionLevel ?? Compression.DefaultLevel(Codec), Records, batch);
        }
        CreateHeader(batch.Length).Write(batch.Span);
        RecordBatchHeader.SetCrc(batch.Span);
        return batch.Memory;
    }

    /// <summary>Returns the builder's buffers to the pool.</summary>
    public void Dispose()
    {
        _batch.Dispose();
        _compressedBatch?.Dispose();
    }

    private RecordBatchHeader CreateHeader(int batchBytes) => new(
        BaseOffset,
        batchBytes - RecordBatchHeader.LogOverhead,
        LeaderEpoch,
        Crc: 0,
        EncodeAttributes(),
        LastOffsetDelta: _nextOffsetDelta - 1,
        _baseTimestamp,
        TimestampType == TimestampType.LogAppendTime ? LogAppendTimeMs : MaxTimestamp,
        ProducerId,
        ProducerEpoch,
        BaseSequence,
        RecordCount);

    private short EncodeAttributes()
    {
        var attributes = (short)Codec;
        if (TimestampType == TimestampType.LogAppendTime)
        {
            attributes |= RecordBatchHeader.TimestampTypeBit;
        }

        if (IsTransactional)
        {
            attributes |= RecordBatchHeader.TransactionalBit;
        }

        if (IsControl)
        {
            attributes |= RecordBatchHeader.ControlBit;
        }

        return attributes;
    }

    private static int GetEncodedSize(ReadOnlySpan<byte> bytes, bool isNull) =>
        isNull ? 1 : Varint.SizeOfInt32(bytes.Length) + bytes.Length;

    private static int WriteBytes(Span<byte> destination, ReadOnlySpan<byte> bytes, bool isNull)
    {
        if (isNull)
        {
            return Varint.WriteInt32(destination, -1);
        }

        var prefixBytes = Varint.WriteInt32(destination, bytes.Length);
        bytes.CopyTo(destination[prefixBytes..]);
        return prefixBytes + bytes.Length;
    }
}
