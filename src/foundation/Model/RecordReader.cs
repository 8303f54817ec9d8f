using System.Buffers.Binary;

namespace Milena.Model;

/// <summary>
/// One record of an uncompressed records section. Spans point into the section. A null key or value differs from an
/// empty one.
/// </summary>
public readonly ref struct RecordView
{
    /// <summary>Milliseconds from the batch's base timestamp.</summary>
    public long TimestampDelta { get; init; }

    /// <summary>The distance from the batch's base offset.</summary>
    public int OffsetDelta { get; init; }

    /// <summary>False for a null key, which differs from an empty one.</summary>
    public bool HasKey { get; init; }

    /// <summary>The key's bytes; empty for a null key.</summary>
    public ReadOnlySpan<byte> Key { get; init; }

    /// <summary>False for a null value, which is a tombstone.</summary>
    public bool HasValue { get; init; }

    /// <summary>The value's bytes; empty for a null value.</summary>
    public ReadOnlySpan<byte> Value { get; init; }

    /// <summary>The number of the record's headers.</summary>
    public int HeaderCount { get; init; }

    /// <summary>The encoded headers, without their count; read them with <see cref="RecordHeaderReader"/>.</summary>
    public ReadOnlySpan<byte> RawHeaders { get; init; }

    /// <summary>A new reader over the record's headers.</summary>
    public RecordHeaderReader Headers => new(RawHeaders);
}

/// <summary>Walks the records of an uncompressed section without allocating.</summary>
/// <remarks>
/// When <see cref="TryRead"/> returns false, <see cref="Failed"/> distinguishes corrupt data from the end of the
/// section, and <see cref="Position"/> is the end of the last valid record.
/// </remarks>
internal ref struct RecordReader(ReadOnlySpan<byte> records)
{
    private readonly ReadOnlySpan<byte> _records = records;
    private int _position;

    /// <summary>The number of bytes that were read.</summary>
    public readonly int Position => _position;

    /// <summary>Whether all bytes were read.</summary>
    public readonly bool AtEnd => _position == _records.Length;

    /// <summary>Whether reading stopped at a damaged record.</summary>
    public bool Failed { get; private set; }

    /// <summary>
    /// Reads the next record. Returns false at the end and at a damaged record; <see cref="Failed"/> tells which.
    /// </summary>
    public bool TryRead(out RecordView record)
    {
        record = default;
        if (Failed || AtEnd)
        {
            return false;
        }

        if (TryReadRecord(out record))
        {
            return true;
        }

        Failed = true;
        return false;
    }

    private bool TryReadRecord(out RecordView record)
    {
        record = default;
        var position = _position;
        if (!Varint.TryReadInt32(_records, ref position, out var length)
            || length < 0
            || length > _records.Length - position)
        {
            return false;
        }

        var body = _records.Slice(position, length);
        var end = position + length;
        // From here on, the position is relative to the body. Skip its first byte, the unused attributes.
        position = 1;
        if (body.Length < 1
            || !Varint.TryReadInt64(body, ref position, out var timestampDelta)
            || !Varint.TryReadInt32(body, ref position, out var offsetDelta)
            || !TryReadBytes(body, ref position, out var hasKey, out var key)
            || !TryReadBytes(body, ref position, out var hasValue, out var value)
            || !Varint.TryReadInt32(body, ref position, out var headerCount)
            || headerCount < 0)
        {
            return false;
        }
        var headers = body[position..];
        var hasValidHeaders = headerCount == 0 ? headers.IsEmpty : RecordHeaderReader.AreValid(headers, headerCount);
        if (!hasValidHeaders)
        {
            return false;
        }

        record = new RecordView
        {
            TimestampDelta = timestampDelta,
            OffsetDelta = offsetDelta,
            HasKey = hasKey,
            Key = key,
            HasValue = hasValue,
            Value = value,
            HeaderCount = headerCount,
            RawHeaders = headers,
        };
        _position = end;
        return true;
    }

    internal static bool TryReadBytes(
        ReadOnlySpan<byte> body, scoped ref int at, out bool present, out ReadOnlySpan<byte> bytes)
    {
        bytes = default;
        present = false;
        if (!Varint.TryReadInt32(body, ref at, out var length))
        {
            return false;
        }

        if (length < 0)
        {
            return true;
        }

        if (length > body.Length - at)
        {
            return false;
        }

        present = true;
        bytes = body.Slice(at, length);
        at += length;
        return true;
    }
}

/// <summary>Walks the encoded headers of one record that a <see cref="RecordReader"/> has accepted.</summary>
public ref struct RecordHeaderReader(ReadOnlySpan<byte> headers)
{
    private readonly ReadOnlySpan<byte> _headers = headers;
    private int _position;

    /// <summary>Reads the next header. Returns false if there is none.</summary>
    /// <param name="key">UTF-8.</param>
    public bool TryRead(out ReadOnlySpan<byte> key, out bool hasValue, out ReadOnlySpan<byte> value)
    {
        key = default;
        value = default;
        hasValue = false;
        if (_position == _headers.Length)
        {
            return false;
        }

        return RecordReader.TryReadBytes(_headers, ref _position, out var hasKey, out key) && hasKey
            && RecordReader.TryReadBytes(_headers, ref _position, out hasValue, out value);
    }

    internal static bool AreValid(ReadOnlySpan<byte> headers, int count)
    {
        var reader = new RecordHeaderReader(headers);
        for (var i = 0; i < count; i++)
        {
            if (!reader.TryRead(out _, out _, out _))
            {
                return false;
            }
        }
        return reader._position == headers.Length;
    }
}

/// <summary>The key of a control record: int16 version, int16 type.</summary>
public enum ControlRecordType : short
{
    /// <summary>Ends an aborted transaction.</summary>
    Abort = 0,

    /// <summary>Ends a committed transaction.</summary>
    Commit = 1,

    /// <summary>Begins the epoch of a new leader in the metadata log.</summary>
    LeaderChange = 2,

    /// <summary>Begins a snapshot of the metadata log.</summary>
    SnapshotHeader = 3,

    /// <summary>Ends a snapshot of the metadata log.</summary>
    SnapshotFooter = 4,

    /// <summary>Sets the version of the quorum's protocol.</summary>
    KRaftVersion = 5,

    /// <summary>Sets the voters of the metadata quorum.</summary>
    KRaftVoters = 6,
}

/// <summary>
/// A transaction's end marker, the only record of a control batch that a transaction coordinator writes (KIP-98).
/// </summary>
public readonly record struct EndTransactionMarker(ControlRecordType Type, int CoordinatorEpoch)
{
    private const int VersionBytes = 2;
    private const int KeyBytes = 4;
    private const int ValueBytes = 6;

    /// <summary>
    /// Reads the marker of a whole control batch; false when the batch holds another control record or bad bytes.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> batch, out EndTransactionMarker marker)
    {
        marker = default;
        if (batch.Length < RecordBatchHeader.Size)
        {
            return false;
        }

        var reader = new RecordReader(batch[RecordBatchHeader.Size..]);
        if (!reader.TryRead(out var record) || record.Key.Length < KeyBytes || record.Value.Length < ValueBytes)
        {
            return false;
        }

        var type = (ControlRecordType)BinaryPrimitives.ReadInt16BigEndian(record.Key[VersionBytes..]);
        if (type is not (ControlRecordType.Abort or ControlRecordType.Commit))
        {
            return false;
        }

        marker = new EndTransactionMarker(type, BinaryPrimitives.ReadInt32BigEndian(record.Value[VersionBytes..]));
        return true;
    }

    /// <summary>The bytes of the control record's key: version 0 and the type.</summary>
    public byte[] Key()
    {
        var key = new byte[KeyBytes];
        BinaryPrimitives.WriteInt16BigEndian(key.AsSpan(VersionBytes), (short)Type);
        return key;
    }

    /// <summary>The bytes of the control record's value: version 0 and the coordinator's epoch.</summary>
    public byte[] Value()
    {
        var value = new byte[ValueBytes];
        BinaryPrimitives.WriteInt32BigEndian(value.AsSpan(VersionBytes), CoordinatorEpoch);
        return value;
    }
}
