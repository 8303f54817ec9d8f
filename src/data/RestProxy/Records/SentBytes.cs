using System.Buffers;
using Milena.Client;

namespace Milena.RestProxy.Records;

/// <summary>Gives the producer bytes that lie in a larger buffer, without an array for each. Null is a record without a key, or without a value.</summary>
internal sealed class SentBytes : ISerde<ReadOnlyMemory<byte>?>
{
    public static SentBytes Serde { get; } = new();

    public void Write(ReadOnlyMemory<byte>? value, IBufferWriter<byte> destination) => destination.Write(value.GetValueOrDefault().Span);

    public ReadOnlyMemory<byte>? Read(ReadOnlySpan<byte> bytes) => bytes.ToArray();
}
