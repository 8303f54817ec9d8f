using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V2;

/// <summary>
/// The response to a request for records. It is sent in pieces as it grows, so its size costs no memory.
/// </summary>
/// <param name="maxBytes">
/// The limit for keys and values. The first record is always taken, or a large one would block all later records.
/// </param>
internal sealed class RecordsResponse(HttpContext context, RecordCodecs codecs, EmbeddedFormat format, long maxBytes)
{
    /// <summary>
    /// The typical size of a response's buffers. Each read reserves this much, so reads are rejected while the memory
    /// budget is exhausted.
    /// </summary>
    public const int BufferBytes = 4 * ChunkBytes;

    private const int ChunkBytes = 64 << 10;

    /// <summary>
    /// How long a non-empty response waits for more records if the client set no minimum size. This gives the fetches
    /// from other brokers time to complete.
    /// </summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(100);

    private readonly ArrayBufferWriter<byte> _chunk = new();
    private readonly ArrayBufferWriter<byte> _record = new();
    private readonly Utf8JsonWriter _json = new(
        Stream.Null,
        new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true });
    private Stream? _body;
    private long _bytes;

    public int Count { get; private set; }

    public bool HasCapacityFor(ConsumedRecord<byte[], byte[]> record) =>
        Count == 0 || _bytes + GetPayloadSize(record) <= maxBytes;

    /// <summary>How long to wait for more records.</summary>
    public TimeSpan GetFetchWait(TimeSpan remaining, int? minBytes)
    {
        var isBelowMinimum = minBytes is { } minimum && _bytes < minimum;
        if (Count == 0 || isBelowMinimum)
        {
            return remaining;
        }

        var hasEnough = minBytes is not null || _bytes >= maxBytes;
        if (hasEnough)
        {
            return TimeSpan.Zero;
        }

        return remaining < Linger ? remaining : Linger;
    }

    /// <exception cref="RejectedException">
    /// The record cannot be shown in this format. The response stays as it was.
    /// </exception>
    public async ValueTask AddAsync(ConsumedRecord<byte[], byte[]> record, CancellationToken cancellation)
    {
        ReadAccess.Check(context, record.Topic);
        // Write the record to a separate buffer, because it may turn out to be unreadable halfway.
        _record.ResetWrittenCount();
        _json.Reset(_record);
        _json.WriteStartObject();
        _json.WriteString("topic"u8, record.Topic);
        _json.WritePropertyName("key"u8);
        await codecs.WriteJsonAsync(_json, format, KeyOrValue.Key, record.Key, record.Headers, cancellation);
        _json.WritePropertyName("value"u8);
        await codecs.WriteJsonAsync(_json, format, KeyOrValue.Value, record.Value, record.Headers, cancellation);
        _json.WriteNumber("partition"u8, record.Partition);
        _json.WriteNumber("offset"u8, record.Offset);
        _json.WriteEndObject();
        await _json.FlushAsync(cancellation);
        _chunk.Write(Count == 0 ? "["u8 : ","u8);
        _chunk.Write(_record.WrittenSpan);
        _bytes += GetPayloadSize(record);
        Count++;
        if (_chunk.WrittenCount >= ChunkBytes)
        {
            _body ??= context.BeginResponse();
            await _body.WriteAsync(_chunk.WrittenMemory, cancellation);
            _chunk.ResetWrittenCount();
        }
    }

    /// <summary>Completes the response. Nothing may be added afterwards.</summary>
    public Task EndAsync(CancellationToken cancellation)
    {
        _chunk.Write(Count == 0 ? "[]"u8 : "]"u8);
        if (_body is null)
        {
            return context.WriteAsync(_chunk.WrittenMemory);
        }

        return _body.WriteAsync(_chunk.WrittenMemory, cancellation).AsTask();
    }

    private static long GetPayloadSize(ConsumedRecord<byte[], byte[]> record) =>
        (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0);
}
