using System.Buffers.Binary;

namespace Milena.Faults.Checking;

/// <summary>
/// A record's payload: its writer, and that writer's zero-based sequence number within the partition.
/// </summary>
public readonly record struct Value(int Writer, long Number)
{
    /// <summary>The encoded size: writer i32 and number i64, big-endian. Any further bytes are padding.</summary>
    public const int Size = sizeof(int) + sizeof(long);

    public byte[] ToBytes(int size)
    {
        var bytes = new byte[Math.Max(size, Size)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, Writer);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(sizeof(int)), Number);
        return bytes;
    }

    /// <returns>The decoded value, or a value with writer -1 if the input is too short.</returns>
    public static Value From(ReadOnlySpan<byte> bytes) => bytes.Length < Size
        ? new(-1, 0)
        : new(BinaryPrimitives.ReadInt32BigEndian(bytes), BinaryPrimitives.ReadInt64BigEndian(bytes[sizeof(int)..]));

    public override string ToString() => $"{Writer}:{Number}";
}
