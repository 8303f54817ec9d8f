using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Reads changelog values with free bytes in front, so that a store can add the entry's timestamp without copying the
/// value again.
/// </summary>
internal sealed class HeadroomBytes : ISerde<byte[]>
{
    public const int Headroom = sizeof(long);

    public static HeadroomBytes Instance { get; } = new();

    public void Write(byte[] value, IBufferWriter<byte> destination) => destination.Write(value.AsSpan(Headroom));

    public byte[] Read(ReadOnlySpan<byte> bytes)
    {
        var value = GC.AllocateUninitializedArray<byte>(Headroom + bytes.Length);
        bytes.CopyTo(value.AsSpan(Headroom));
        return value;
    }
}
