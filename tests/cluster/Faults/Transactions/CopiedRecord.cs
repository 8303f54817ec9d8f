using System.Buffers.Binary;

namespace Milena.Faults.Transactions;

/// <summary>The payload of a record that a transaction copied from the load topic.</summary>
/// <param name="Transaction">The unique number of the transaction.</param>
/// <param name="Count">The number of records in the transaction, across all partitions.</param>
/// <param name="Partition">The partition of the source record.</param>
/// <param name="Offset">The offset of the source record.</param>
public readonly record struct CopiedRecord(long Transaction, int Count, int Partition, long Offset)
{
    /// <summary>Its bytes: transaction i64, count i32, partition i32, offset i64, big-endian.</summary>
    private const int Size = 24;

    public byte[] ToBytes()
    {
        var bytes = new byte[Size];
        BinaryPrimitives.WriteInt64BigEndian(bytes, Transaction);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(8), Count);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(12), Partition);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(16), Offset);
        return bytes;
    }

    /// <exception cref="InvalidDataException">The bytes are those of something else.</exception>
    public static CopiedRecord From(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length != Size)
        {
            throw new InvalidDataException($"A copied record has {Size} bytes, not {bytes.Length}.");
        }

        return new(
            BinaryPrimitives.ReadInt64BigEndian(bytes),
            BinaryPrimitives.ReadInt32BigEndian(bytes[8..]),
            BinaryPrimitives.ReadInt32BigEndian(bytes[12..]),
            BinaryPrimitives.ReadInt64BigEndian(bytes[16..]));
    }
}

/// <summary>A copied record where a reader of committed records found it.</summary>
public readonly record struct FoundCopy(int Partition, long Offset, CopiedRecord Record);
