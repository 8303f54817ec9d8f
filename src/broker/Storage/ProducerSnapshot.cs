using System.Buffers.Binary;
using Milena.Model;

namespace Milena.Storage;

/// <summary>The file <c>{offset}.snapshot</c>: every producer's state as of that offset.</summary>
/// <remarks>
/// Big-endian:
/// <code>
/// header         byte  0   int16    version, 1
///                byte  2   uint32   CRC-32C of all that follows
///                byte  6   int32    number of producers
/// each producer  byte  0   int64    producer id
///                byte  8   int16    producer epoch
///                byte 10   int32    last sequence
///                byte 14   int64    last offset
///                byte 22   int32    offset delta
///                byte 26   int64    timestamp
///                byte 34   int32    coordinator epoch
///                byte 38   int64    first offset of the open transaction, or -1
/// </code>
/// </remarks>
internal static class ProducerSnapshot
{
    public const short Version = 1;
    private const int CrcAt = 2;
    private const int CountAt = 6;
    private const int EntriesAt = 10;
    public const int EntryBytes = 46;

    public static byte[] Write(IEnumerable<ProducerState> producers)
    {
        var entries = producers.OrderBy(producer => producer.ProducerId).ToList();
        var bytes = new byte[EntriesAt + (entries.Count * EntryBytes)];
        BinaryPrimitives.WriteInt16BigEndian(bytes, Version);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(CountAt), entries.Count);
        for (var i = 0; i < entries.Count; i++)
        {
            WriteEntry(bytes.AsSpan(EntriesAt + (i * EntryBytes)), entries[i]);
        }
        BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(CrcAt), Crc32C.Compute(bytes.AsSpan(CountAt)));
        return bytes;
    }

    /// <summary>Null if the bytes are not an intact snapshot.</summary>
    public static List<ProducerState>? TryRead(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < EntriesAt || BinaryPrimitives.ReadInt16BigEndian(bytes) != Version)
        {
            return null;
        }

        if (BinaryPrimitives.ReadUInt32BigEndian(bytes[CrcAt..]) != Crc32C.Compute(bytes[CountAt..]))
        {
            return null;
        }

        var count = BinaryPrimitives.ReadInt32BigEndian(bytes[CountAt..]);
        if (count < 0 || bytes.Length != EntriesAt + ((long)count * EntryBytes))
        {
            return null;
        }

        var producers = new List<ProducerState>(count);
        for (var i = 0; i < count; i++)
        {
            producers.Add(ReadEntry(bytes.Slice(EntriesAt + (i * EntryBytes), EntryBytes)));
        }

        return producers;
    }

    private static void WriteEntry(Span<byte> entry, ProducerState producer)
    {
        var lastBatch = producer.LastBatch
            ?? new ProducerBatch(
                LastSequence: RecordBatchHeader.None,
                LastOffset: RecordBatchHeader.None,
                OffsetDelta: 0,
                Timestamp: RecordBatchHeader.None);
        BinaryPrimitives.WriteInt64BigEndian(entry, producer.ProducerId);
        BinaryPrimitives.WriteInt16BigEndian(entry[8..], producer.Epoch);
        BinaryPrimitives.WriteInt32BigEndian(entry[10..], lastBatch.LastSequence);
        BinaryPrimitives.WriteInt64BigEndian(entry[14..], lastBatch.LastOffset);
        BinaryPrimitives.WriteInt32BigEndian(entry[22..], lastBatch.OffsetDelta);
        BinaryPrimitives.WriteInt64BigEndian(entry[26..], producer.LastTimestamp);
        BinaryPrimitives.WriteInt32BigEndian(entry[34..], producer.CoordinatorEpoch);
        BinaryPrimitives.WriteInt64BigEndian(entry[38..], producer.TransactionFirstOffset);
    }

    private static ProducerState ReadEntry(ReadOnlySpan<byte> entry)
    {
        var timestamp = BinaryPrimitives.ReadInt64BigEndian(entry[26..]);
        var producer = new ProducerState(BinaryPrimitives.ReadInt64BigEndian(entry))
        {
            CoordinatorEpoch = BinaryPrimitives.ReadInt32BigEndian(entry[34..]),
            LastTimestamp = timestamp,
            TransactionFirstOffset = BinaryPrimitives.ReadInt64BigEndian(entry[38..]),
        };
        producer.SetEpoch(BinaryPrimitives.ReadInt16BigEndian(entry[8..]));
        var lastOffset = BinaryPrimitives.ReadInt64BigEndian(entry[14..]);
        if (lastOffset >= 0)
        {
            var lastSequence = BinaryPrimitives.ReadInt32BigEndian(entry[10..]);
            var offsetDelta = BinaryPrimitives.ReadInt32BigEndian(entry[22..]);
            producer.Add(new ProducerBatch(lastSequence, lastOffset, offsetDelta, timestamp));
        }
        return producer;
    }
}
