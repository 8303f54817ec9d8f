using System.Buffers;

namespace Milena.RestProxy.Records;

/// <summary>
/// Passes slices of a larger buffer to the producer, without an array for each. Null means no key or no value.
/// </summary>
internal sealed class SentBytes : ISerde<ReadOnlyMemory<byte>?>
{
    public static SentBytes Serde { get; } = new();

    public void Write(ReadOnlyMemory<byte>? value, IBufferWriter<byte> destination) =>
        destination.Write(value.GetValueOrDefault().Span);

    public ReadOnlyMemory<byte>? Read(ReadOnlySpan<byte> bytes) => bytes.ToArray();
}
