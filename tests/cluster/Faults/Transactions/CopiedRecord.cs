using System.Buffers.Binary;

namespace Milena.Faults.Transactions;

/// <summary>What a record says that a transaction has made from one of the load.</summary>
/// <param name="Transaction">Its number: each transaction has one of its own.</param>
/// <param name="Count">How many records the transaction has, in all partitions.</param>
/// <param name="Partition">Of the record that it is made from.</param>
/// <param name="Offset">Of the record that it is made from.</param>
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
