using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Reads changelog values with free bytes in front, so that a store can add the entry's timestamp without copying the value again.</summary>
internal sealed class RoomyBytes : ISerde<byte[]>
{
    public const int Room = sizeof(long);

    public static RoomyBytes Instance { get; } = new();

    public void Write(byte[] value, IBufferWriter<byte> destination) => destination.Write(value.AsSpan(Room));

    public byte[] Read(ReadOnlySpan<byte> bytes)
    {
        var value = GC.AllocateUninitializedArray<byte>(Room + bytes.Length);
        bytes.CopyTo(value.AsSpan(Room));
        return value;
    }
}
