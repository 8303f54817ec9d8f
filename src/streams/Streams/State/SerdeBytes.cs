using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Serializes and deserializes synchronously, for code that cannot await: state stores, and the input of a source.
/// </summary>
/// <remarks>A call blocks if the serde must fetch a schema first. That happens once for each schema.</remarks>
internal sealed class SerdeBytes<T>(ISerde<T> serde, string topic, bool isKey)
{
    private readonly IRecordSerde<T>? _recordSerde = serde as IRecordSerde<T>;
    private readonly RoundTripCheck<T>? _roundTripCheck = (serde as ILossySerde<T>)?.RoundTripCheck;
    private ArrayBufferWriter<byte>? _writer;

    /// <summary>Serializes a value into a reusable buffer. The bytes are valid until the result is disposed.</summary>
    public Written Write(T value)
    {
        // Take the buffer out of its field while it is in use. Concurrent readers on other threads then create their
        // own.
        var writer = Interlocked.Exchange(ref _writer, null) ?? new ArrayBufferWriter<byte>(64);
        writer.ResetWrittenCount();
        WriteTo(value, writer);
        return new Written(this, writer);
    }

    public void WriteTo(T value, IBufferWriter<byte> writer)
    {
        if (_recordSerde is null)
        {
            serde.Write(value, writer);
            SampleRoundTrip(value);
            return;
        }

        var part = new RecordPart(topic, isKey);
        WaitUntilPrepared(_recordSerde.PrepareToWriteAsync(value, part));
        _recordSerde.Write(value, writer, ref part);
    }

    public T Read(ReadOnlySpan<byte> bytes, IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null)
    {
        if (_recordSerde is null)
        {
            return serde.Read(bytes);
        }

        var part = new RecordPart(topic, isKey, headers);
        WaitUntilPrepared(_recordSerde.PrepareToReadAsync(bytes, part));
        return _recordSerde.Read(bytes, part);
    }

    private void SampleRoundTrip(T value)
    {
        if (isKey)
        {
            _roundTripCheck?.SampleKey(value);
        }
        else
        {
            _roundTripCheck?.SampleValue(value);
        }
    }

    private void WaitUntilPrepared(ValueTask preparing)
    {
        try
        {
            preparing.AsTask().GetAwaiter().GetResult();
        }
        catch (Exception e)
        {
            throw new SerdeNotReadyException($"The format of {topic} cannot be used: {e.Message}", e);
        }
    }

    public readonly struct Written(SerdeBytes<T> owner, ArrayBufferWriter<byte> writer) : IDisposable
    {
        public ReadOnlyMemory<byte> Memory => writer.WrittenMemory;

        public ReadOnlySpan<byte> Span => writer.WrittenSpan;

        public void Dispose() => owner._writer = writer;
    }
}

/// <summary>
/// A serde could not fetch what it needs, such as a schema. Other records would fail in the same way.
/// </summary>
internal sealed class SerdeNotReadyException(string message, Exception inner) : StreamsException(message, inner);
