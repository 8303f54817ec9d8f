using System.Buffers;

namespace Milena.Client;

/// <summary>
/// A serde that needs more than a value or its bytes: the topic or the headers of the record, or something that has to
/// be fetched first, such as a schema.
/// </summary>
/// <remarks>
/// Producers and consumers await the preparation before they write or read. If nothing needs to be fetched, it should
/// return a completed task at no cost.
/// </remarks>
public interface IRecordSerde<T> : ISerde<T>
{
    /// <summary>Fetches what writing this value needs.</summary>
    /// <exception cref="Exception">The record is not sent, and the producer's caller gets the exception.</exception>
    ValueTask PrepareToWriteAsync(T value, RecordPart part, CancellationToken cancellation = default);

    /// <summary>Appends the value's bytes. May change the record's headers.</summary>
    void Write(T value, IBufferWriter<byte> destination, ref RecordPart part);

    /// <summary>
    /// Fetches what reading these bytes needs. Bytes that cannot be read at all are left to
    /// <see cref="Read(ReadOnlySpan{byte}, RecordPart)"/>, which refuses them.
    /// </summary>
    /// <exception cref="Exception">
    /// The consumer's caller gets it, and the next call begins with the same record again.
    /// </exception>
    ValueTask PrepareToReadAsync(ReadOnlySpan<byte> bytes, RecordPart part, CancellationToken cancellation = default);

    /// <summary>Deserializes a value. The bytes are valid only during the call.</summary>
    /// <exception cref="FormatException">
    /// The bytes are not a value of this type. Other exception types are allowed too.
    /// </exception>
    T Read(ReadOnlySpan<byte> bytes, RecordPart part);

    void ISerde<T>.Write(T value, IBufferWriter<byte> destination) => throw CreateRecordRequiredError();

    T ISerde<T>.Read(ReadOnlySpan<byte> bytes) => throw CreateRecordRequiredError();

    private NotSupportedException CreateRecordRequiredError() =>
        new($"{GetType().Name} has to know the record that a key or value belongs to: call the methods that are given a {nameof(RecordPart)}.");
}

/// <summary>The record whose key or value is written or read.</summary>
public struct RecordPart(string topic, bool isKey, IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null)
{
    /// <summary>The record's topic.</summary>
    public string Topic { get; } = topic;

    /// <summary>True if the key is being written or read; false for the value.</summary>
    public bool IsKey { get; } = isKey;

    /// <summary>The record's headers, in their order; empty if it has none.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>> Headers { get; private set; } = headers ?? [];

    /// <summary>The value of the last header with this name, as in other clients; null if there is none.</summary>
    public readonly byte[]? FindHeader(string name)
    {
        for (var i = Headers.Count - 1; i >= 0; i--)
        {
            if (Headers[i].Key == name)
            {
                return Headers[i].Value;
            }
        }

        return null;
    }

    /// <summary>Sets a header of the record that is written, replacing all headers with this name.</summary>
    public void SetHeader(string name, byte[]? value)
    {
        RemoveHeader(name);
        Headers = [.. Headers, new(name, value)];
    }

    /// <summary>Removes all headers with this name from the record that is written.</summary>
    public void RemoveHeader(string name)
    {
        for (var i = 0; i < Headers.Count; i++)
        {
            if (Headers[i].Key == name)
            {
                Headers = [.. Headers.Where(other => other.Key != name)];
                return;
            }
        }
    }
}

/// <summary>Starts the preparations of serdes, and reports whether they must be awaited.</summary>
internal static class Preparation
{
    /// <returns>Null when writing can begin.</returns>
    public static Task? StartForWrite<T>(T? value, ISerde<T> serde, RecordPart part, CancellationToken cancellation)
    {
        if (value is null || serde is not IRecordSerde<T> recordSerde)
        {
            return null;
        }

        try
        {
            return AsTaskUnlessCompleted(recordSerde.PrepareToWriteAsync(value, part, cancellation));
        }
        catch (Exception e)
        {
            return Task.FromException(e);
        }
    }

    /// <returns>Null when reading can begin.</returns>
    public static Task? StartForRead<T>(ReadOnlySpan<byte> bytes, IRecordSerde<T> serde, RecordPart part)
    {
        try
        {
            // Do not cancel the preparation: if the caller cancels its wait, its next call can use what was fetched
            // meanwhile.
            return AsTaskUnlessCompleted(serde.PrepareToReadAsync(bytes, part, CancellationToken.None));
        }
        catch (Exception e)
        {
            return Task.FromException(e);
        }
    }

    /// <returns>Null when there is nothing to wait for.</returns>
    public static Task? Combine(Task? key, Task? value)
    {
        if (key is not null && value is not null)
        {
            return Task.WhenAll(key, value);
        }

        return key ?? value;
    }

    private static Task? AsTaskUnlessCompleted(ValueTask preparing)
    {
        if (!preparing.IsCompletedSuccessfully)
        {
            return preparing.AsTask();
        }

        preparing.GetAwaiter().GetResult();
        return null;
    }
}
