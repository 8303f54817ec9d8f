using System.Buffers.Binary;

namespace Milena.Model;

/// <summary>Which clock a record's timestamp comes from.</summary>
public enum TimestampType
{
    /// <summary>The producer set it.</summary>
    CreateTime = 0,

    /// <summary>The leader set it when it appended the record.</summary>
    LogAppendTime = 1,
}

/// <summary>The fixed 61-byte header of a v2 record batch.</summary>
/// <remarks>
/// The layout is that of KIP-98. Numbers are big-endian.
/// <code>
/// Byte  Type    Field
///  0    int64   baseOffset
///  8    int32   batchLength, counted from byte 12
/// 12    int32   partitionLeaderEpoch
/// 16    int8    magic
/// 17    uint32  crc, the CRC-32C of byte 21 to the end
/// 21    int16   attributes
/// 23    int32   lastOffsetDelta
/// 27    int64   baseTimestamp, in UTC milliseconds since 1970
/// 35    int64   maxTimestamp, in UTC milliseconds since 1970
/// 43    int64   producerId
/// 51    int16   producerEpoch
/// 53    int32   baseSequence
/// 57    int32   recordCount
/// </code>
/// The CRC does not cover the base offset and leader epoch, so a broker can set them without recomputing it.
/// </remarks>
public readonly record struct RecordBatchHeader(
    long BaseOffset,
    int BatchLength,
    int LeaderEpoch,
    uint Crc,
    short Attributes,
    int LastOffsetDelta,
    long BaseTimestamp,
    long MaxTimestamp,
    long ProducerId,
    short ProducerEpoch,
    int BaseSequence,
    int RecordCount)
{
    /// <summary>The size of the header, in bytes.</summary>
    public const int Size = 61;

    /// <summary>The version of the batch format that is read and written.</summary>
    public const byte CurrentMagic = 2;

    /// <summary>The byte position of the base offset.</summary>
    public const int BaseOffsetAt = 0;

    /// <summary>The byte position of the batch's length.</summary>
    public const int BatchLengthAt = 8;

    /// <summary>The byte position of the leader epoch.</summary>
    public const int LeaderEpochAt = 12;

    /// <summary>The byte position of the format's version.</summary>
    public const int MagicAt = 16;

    /// <summary>The byte position of the checksum.</summary>
    public const int CrcAt = 17;

    /// <summary>The byte position of the attributes, where the checksum's range begins.</summary>
    public const int AttributesAt = 21;

    /// <summary>The byte position of the last offset's distance from the base offset.</summary>
    public const int LastOffsetDeltaAt = 23;

    /// <summary>The byte position of the base timestamp.</summary>
    public const int BaseTimestampAt = 27;

    /// <summary>The byte position of the latest timestamp.</summary>
    public const int MaxTimestampAt = 35;

    /// <summary>The byte position of the producer id.</summary>
    public const int ProducerIdAt = 43;

    /// <summary>The byte position of the producer epoch.</summary>
    public const int ProducerEpochAt = 51;

    /// <summary>The byte position of the first sequence number.</summary>
    public const int BaseSequenceAt = 53;

    /// <summary>The byte position of the number of records.</summary>
    public const int RecordCountAt = 57;

    /// <summary>Base offset and batch length, which <see cref="BatchLength"/> does not count.</summary>
    public const int LogOverhead = 12;

    /// <summary>The <see cref="BatchLength"/> of a batch without records, in bytes.</summary>
    public const int MinBatchLength = Size - LogOverhead;

    /// <summary>The field value for an absent producer, timestamp or sequence number.</summary>
    public const int None = -1;

    /// <summary>The bits of the attributes that name the codec.</summary>
    public const short CodecMask = 0x07;

    /// <summary>The bit of the attributes that is set for <see cref="TimestampType.LogAppendTime"/>.</summary>
    public const short TimestampTypeBit = 0x08;

    /// <summary>The bit of the attributes for <see cref="IsTransactional"/>.</summary>
    public const short TransactionalBit = 0x10;

    /// <summary>The bit of the attributes for <see cref="IsControl"/>.</summary>
    public const short ControlBit = 0x20;

    /// <summary>The bit of the attributes for <see cref="HasDeleteHorizon"/>.</summary>
    public const short DeleteHorizonBit = 0x40;

    /// <summary>Bytes of the whole batch, header included.</summary>
    public int SizeInBytes => BatchLength + LogOverhead;

    /// <summary>The last offset that the batch covers, even if compaction has removed its record.</summary>
    public long LastOffset => BaseOffset + LastOffsetDelta;

    /// <summary>The first offset after the batch.</summary>
    public long NextOffset => LastOffset + 1;

    /// <summary>How the records are compressed. Damaged bytes may give a number that names no codec.</summary>
    public CompressionCodec Codec => (CompressionCodec)(Attributes & CodecMask);

    /// <summary>Whether the timestamps are the producer's or the broker's.</summary>
    public TimestampType TimestampType =>
        (Attributes & TimestampTypeBit) != 0 ? TimestampType.LogAppendTime : TimestampType.CreateTime;

    /// <summary>Whether the records belong to a transaction.</summary>
    public bool IsTransactional => (Attributes & TransactionalBit) != 0;

    /// <summary>Whether the batch holds control records, which applications do not see.</summary>
    public bool IsControl => (Attributes & ControlBit) != 0;

    /// <summary>
    /// Whether the base timestamp is the time from which compaction may remove the batch's tombstones and markers.
    /// </summary>
    public bool HasDeleteHorizon => (Attributes & DeleteHorizonBit) != 0;

    /// <summary>Whether an idempotent or transactional producer wrote the batch.</summary>
    public bool HasProducerId => ProducerId != None;

    /// <summary>The sequence of the last record; sequences wrap from 2147483647 to 0.</summary>
    public int LastSequence => BaseSequence == None ? None : AddSequence(BaseSequence, LastOffsetDelta);

    /// <summary>Adds to a sequence number. After the largest int, the numbers begin again at 0.</summary>
    public static int AddSequence(int sequence, int increment) => (int)(((long)sequence + increment) & int.MaxValue);

    /// <summary>Reads the header at the start of the bytes. The checksum is not checked.</summary>
    /// <returns>
    /// <see cref="ErrorCode.CorruptMessage"/> when the bytes are short, magic is not 2 or the length cannot hold a
    /// header.
    /// </returns>
    public static ErrorCode TryRead(ReadOnlySpan<byte> bytes, out RecordBatchHeader header)
    {
        header = default;
        if (bytes.Length < Size || bytes[MagicAt] != CurrentMagic)
        {
            return ErrorCode.CorruptMessage;
        }

        header = new RecordBatchHeader(
            BinaryPrimitives.ReadInt64BigEndian(bytes),
            BinaryPrimitives.ReadInt32BigEndian(bytes[BatchLengthAt..]),
            BinaryPrimitives.ReadInt32BigEndian(bytes[LeaderEpochAt..]),
            BinaryPrimitives.ReadUInt32BigEndian(bytes[CrcAt..]),
            BinaryPrimitives.ReadInt16BigEndian(bytes[AttributesAt..]),
            BinaryPrimitives.ReadInt32BigEndian(bytes[LastOffsetDeltaAt..]),
            BinaryPrimitives.ReadInt64BigEndian(bytes[BaseTimestampAt..]),
            BinaryPrimitives.ReadInt64BigEndian(bytes[MaxTimestampAt..]),
            BinaryPrimitives.ReadInt64BigEndian(bytes[ProducerIdAt..]),
            BinaryPrimitives.ReadInt16BigEndian(bytes[ProducerEpochAt..]),
            BinaryPrimitives.ReadInt32BigEndian(bytes[BaseSequenceAt..]),
            BinaryPrimitives.ReadInt32BigEndian(bytes[RecordCountAt..]));
        // The upper bound keeps SizeInBytes from overflowing.
        var hasValidLength = header.BatchLength is >= MinBatchLength and <= int.MaxValue - LogOverhead;
        return hasValidLength ? ErrorCode.None : ErrorCode.CorruptMessage;
    }

    /// <summary>Writes all 61 bytes. <see cref="Crc"/> is written as is, not recomputed.</summary>
    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64BigEndian(bytes, BaseOffset);
        BinaryPrimitives.WriteInt32BigEndian(bytes[BatchLengthAt..], BatchLength);
        BinaryPrimitives.WriteInt32BigEndian(bytes[LeaderEpochAt..], LeaderEpoch);
        bytes[MagicAt] = CurrentMagic;
        BinaryPrimitives.WriteUInt32BigEndian(bytes[CrcAt..], Crc);
        BinaryPrimitives.WriteInt16BigEndian(bytes[AttributesAt..], Attributes);
        BinaryPrimitives.WriteInt32BigEndian(bytes[LastOffsetDeltaAt..], LastOffsetDelta);
        BinaryPrimitives.WriteInt64BigEndian(bytes[BaseTimestampAt..], BaseTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(bytes[MaxTimestampAt..], MaxTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(bytes[ProducerIdAt..], ProducerId);
        BinaryPrimitives.WriteInt16BigEndian(bytes[ProducerEpochAt..], ProducerEpoch);
        BinaryPrimitives.WriteInt32BigEndian(bytes[BaseSequenceAt..], BaseSequence);
        BinaryPrimitives.WriteInt32BigEndian(bytes[RecordCountAt..], RecordCount);
    }

    /// <summary>The CRC-32C of a whole batch, to compare with or write into its CRC field.</summary>
    public static uint ComputeCrc(ReadOnlySpan<byte> batch) => Crc32C.Compute(batch[AttributesAt..]);

    /// <summary>Sets the base offset in place. The checksum stays valid.</summary>
    public static void SetBaseOffset(Span<byte> batch, long baseOffset) =>
        BinaryPrimitives.WriteInt64BigEndian(batch, baseOffset);

    /// <summary>Sets the leader epoch in place. The checksum stays valid.</summary>
    public static void SetLeaderEpoch(Span<byte> batch, int leaderEpoch) =>
        BinaryPrimitives.WriteInt32BigEndian(batch[LeaderEpochAt..], leaderEpoch);

    /// <summary>Computes the checksum of a whole batch, and stores it in the header.</summary>
    public static void SetCrc(Span<byte> batch) =>
        BinaryPrimitives.WriteUInt32BigEndian(batch[CrcAt..], ComputeCrc(batch));

    /// <summary>Rewrites the producer and the first sequence of one whole batch, and its CRC.</summary>
    public static void SetProducer(Span<byte> batch, long producerId, short producerEpoch, int baseSequence)
    {
        BinaryPrimitives.WriteInt64BigEndian(batch[ProducerIdAt..], producerId);
        BinaryPrimitives.WriteInt16BigEndian(batch[ProducerEpochAt..], producerEpoch);
        BinaryPrimitives.WriteInt32BigEndian(batch[BaseSequenceAt..], baseSequence);
        SetCrc(batch);
    }

    /// <summary>Rewrites the maximum timestamp and the CRC of one whole batch.</summary>
    public static void SetMaxTimestamp(Span<byte> batch, long maxTimestamp)
    {
        BinaryPrimitives.WriteInt64BigEndian(batch[MaxTimestampAt..], maxTimestamp);
        SetCrc(batch);
    }

    /// <summary>
    /// Marks one whole batch as LogAppendTime at <paramref name="timestampMs"/>: attributes, maximum timestamp and CRC.
    /// </summary>
    public static void StampLogAppendTime(Span<byte> batch, long timestampMs)
    {
        var attributes = BinaryPrimitives.ReadInt16BigEndian(batch[AttributesAt..]);
        BinaryPrimitives.WriteInt16BigEndian(batch[AttributesAt..], (short)(attributes | TimestampTypeBit));
        SetMaxTimestamp(batch, timestampMs);
    }
}
