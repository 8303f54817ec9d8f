using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V3.Producing;

/// <summary>
/// Writes the result of each record as Confluent's proxy does: with the cluster, the topic, and the types of key and
/// value.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class ResponseText(string clusterId, string topic)
{
    private const int Ok = 200;

    /// <summary>Space for five numbers, the timestamp, and the text between them.</summary>
    private const int MaxFixedBytes = 200;

    private static readonly JsonWriterOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    /// <summary>The JSON that every successful response starts with.</summary>
    private readonly byte[] _successPrefix = Encoding.UTF8.GetBytes(
        $$"""{"error_code":{{Ok}},{{FormatTopicPrefix(clusterId, topic)}}""");

    private PartText? _cachedKeyPrefix;
    private PartText? _cachedValuePrefix;

    public string Topic => topic;

    /// <summary>Writes the result of a record as a line of its own.</summary>
    public void Write(in SentRecord record, RecordPosition position, IBufferWriter<byte> destination)
    {
        destination.Write(_successPrefix);
        WriteRecordFields(record, position, "}\r\n"u8, destination);
    }

    /// <summary>The response for a record of a batch.</summary>
    public void WriteInBatch(string id, in SentRecord record, RecordPosition position, IBufferWriter<byte> destination)
    {
        destination.Write(
            Encoding.UTF8.GetBytes($$"""{"id":{{QuoteJsonString(id)}},{{FormatTopicPrefix(clusterId, topic)}}"""));
        WriteRecordFields(record, position, "}"u8, destination);
    }

    /// <param name="id">The id of a record in a batch; otherwise null.</param>
    public static void WriteError(string? id, RejectedException error, IBufferWriter<byte> destination)
    {
        using var json = new Utf8JsonWriter(destination, Options);
        json.WriteStartObject();
        if (id is not null)
        {
            json.WriteString("id"u8, id);
        }

        json.WriteNumber("error_code"u8, error.ErrorCode);
        json.WriteString("message"u8, error.Message);
        json.WriteEndObject();
    }

    private static string FormatTopicPrefix(string clusterId, string topic) =>
        $"\"cluster_id\":{QuoteJsonString(clusterId)},\"topic_name\":{QuoteJsonString(topic)},\"partition_id\":";

    private static string QuoteJsonString(string text) =>
        $"\"{JavaScriptEncoder.UnsafeRelaxedJsonEscaping.Encode(text)}\"";

    private void WriteRecordFields(
        in SentRecord record, RecordPosition position, ReadOnlySpan<byte> suffix, IBufferWriter<byte> destination)
    {
        // Write into one span, because this runs for every record.
        var key = GetPartPrefix("key", record.Key, ref _cachedKeyPrefix);
        var value = GetPartPrefix("value", record.Value, ref _cachedValuePrefix);
        var span = destination.GetSpan(MaxFixedBytes + key.Length + value.Length);
        var length = 0;
        Append(span, ref length, position.Partition);
        Append(span, ref length, ",\"offset\":"u8);
        Append(span, ref length, position.Offset);
        Append(span, ref length, ",\"timestamp\":\""u8);
        Append(span, ref length, record.Timestamp);
        Append(span, ref length, "\""u8);
        AppendPart(span, ref length, key, record.Key);
        AppendPart(span, ref length, value, record.Value);
        Append(span, ref length, suffix);
        destination.Advance(length);
    }

    /// <summary>
    /// The JSON that describes a key or value. It is cached while the format and schema stay the same.
    /// </summary>
    private static ReadOnlySpan<byte> GetPartPrefix(string name, SentPart part, ref PartText? cached)
    {
        if (part.Writer is null)
        {
            return default;
        }

        var last = cached;
        if (last is null || last.Writer != part.Writer)
        {
            var schema = FormatSchemaFields(part.Writer);
            last = new PartText(
                part.Writer,
                Encoding.UTF8.GetBytes($",\"{name}\":{{\"type\":\"{part.Writer.Format.Name}\"{schema},\"size\":"));
            cached = last;
        }

        return last.Text;
    }

    private static string FormatSchemaFields(DataWriter writer)
    {
        if (writer.Schema is not { } schema)
        {
            return "";
        }

        var versionField = schema.Version is { } version ? $",\"schema_version\":{version}" : "";
        return $",\"subject\":{QuoteJsonString(schema.Subject ?? "")},\"schema_id\":{schema.Id}{versionField}";
    }

    private static void AppendPart(Span<byte> span, ref int length, ReadOnlySpan<byte> text, SentPart part)
    {
        if (part.Writer is not null)
        {
            Append(span, ref length, text);
            Append(span, ref length, part.Size);
            Append(span, ref length, "}"u8);
        }
    }

    private static void Append(Span<byte> span, ref int length, ReadOnlySpan<byte> text)
    {
        text.CopyTo(span[length..]);
        length += text.Length;
    }

    private static void Append(Span<byte> span, ref int length, long number)
    {
        number.TryFormat(span[length..], out var written, default, CultureInfo.InvariantCulture);
        length += written;
    }

    private static void Append(Span<byte> span, ref int length, DateTimeOffset timestamp)
    {
        // The round-trip format is many times faster than a custom one, but has too many fractional digits. Advance
        // only past the milliseconds, so that the following text overwrites the rest.
        timestamp.UtcDateTime.TryFormat(span[length..], out _, "O", CultureInfo.InvariantCulture);
        length += "2021-02-05T19:14:42.123".Length;
        Append(span, ref length, "Z"u8);
    }

    private sealed record PartText(DataWriter Writer, byte[] Text);
}
