using System.Text.Json;
using System.Text.Unicode;

namespace Milena.RestProxy.V3.Producing;

/// <summary>A record parsed from a produce request. One instance is reused for all records of the request.</summary>
internal sealed class RecordRequest
{
    public const int MaxDepth = 500;

    private static readonly JsonReaderOptions Options = new() { MaxDepth = MaxDepth };

    /// <summary>The record's id in a batch request; null in other requests.</summary>
    public string? Id { get; private set; }

    public int? Partition { get; private set; }

    public DateTimeOffset? Timestamp { get; private set; }

    public List<KeyValuePair<string, byte[]?>>? Headers { get; private set; }

    public DataRequest Key { get; } = new();

    public DataRequest Value { get; } = new();

    /// <returns>
    /// Null unless the body is exactly one valid record. Other bodies go through <see cref="ObjectStream"/>, where
    /// their errors are reported.
    /// </returns>
    public static RecordRequest? TryReadSingle(ReadOnlyMemory<byte> body)
    {
        var json = body.Trim(" \t\r\n"u8);
        if (json.Span is not [(byte)'{', ..] || new ObjectScanner().FindEnd(json.Span) != json.Length)
        {
            return null;
        }

        try
        {
            var request = new RecordRequest();
            request.Read(json);
            return request;
        }
        catch (RejectedException)
        {
            return null;
        }
    }

    /// <param name="json">A JSON object. The data of key and value are slices of it.</param>
    /// <param name="isInBatch">Whether the record has an id.</param>
    /// <exception cref="RejectedException">It does not describe a record.</exception>
    public void Read(ReadOnlyMemory<byte> json, bool isInBatch = false)
    {
        Id = null;
        Partition = null;
        Timestamp = null;
        Headers = null;
        Key.Clear();
        Value.Clear();
        // Utf8JsonReader does not validate the bytes inside strings.
        if (!Utf8.IsValid(json.Span))
        {
            throw V3Errors.BadRequest("Bad Request: the record holds bytes that are no UTF-8.");
        }

        var reader = new Utf8JsonReader(json.Span, Options);
        try
        {
            reader.Read();
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                ReadProperty(ref reader, json, isInBatch);
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // InvalidOperationException means an unpaired surrogate in a string.
            throw V3Errors.BadRequest($"Bad Request: {e.Message}", e);
        }
    }

    private void ReadProperty(ref Utf8JsonReader reader, ReadOnlyMemory<byte> json, bool isInBatch)
    {
        if (reader.ValueTextEquals("value"u8))
        {
            Value.Read(ref reader, json);
        }
        else if (reader.ValueTextEquals("key"u8))
        {
            Key.Read(ref reader, json);
        }
        else if (reader.ValueTextEquals("partition_id"u8))
        {
            reader.Read();
            Partition = Scalars.ReadNumber(ref reader, "partition_id");
            if (Partition < 0)
            {
                throw V3Errors.PartitionNotFound(Partition);
            }
        }
        else if (reader.ValueTextEquals("timestamp"u8))
        {
            reader.Read();
            Timestamp = ReadTimestamp(ref reader);
        }
        else if (reader.ValueTextEquals("headers"u8))
        {
            reader.Read();
            ReadHeaders(ref reader);
        }
        else if (isInBatch && reader.ValueTextEquals("id"u8))
        {
            reader.Read();
            Id = Scalars.ReadText(ref reader, "id");
        }
        else
        {
            throw V3Errors.BadRequest($"Bad Request: a record has no property {reader.GetString()}.");
        }
    }

    private static DateTimeOffset? ReadTimestamp(ref Utf8JsonReader reader) => reader.TokenType switch
    {
        JsonTokenType.Null => null,
        JsonTokenType.String when reader.TryGetDateTimeOffset(out var time) && time >= DateTimeOffset.UnixEpoch => time,
        // Confluent's proxy reads numbers too: seconds, with a fraction.
        JsonTokenType.Number
            when reader.TryGetDecimal(out var seconds)
                && seconds >= 0
                && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds() =>
            DateTimeOffset.FromUnixTimeMilliseconds((long)(seconds * 1000)),
        _ => throw V3Errors.BadRequest(
            "Bad Request: the timestamp is a time since 1970, such as 2021-02-05T19:14:42Z."),
    };

    private void ReadHeaders(ref Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.Null)
        {
            return;
        }

        if (reader.TokenType != JsonTokenType.StartArray)
        {
            throw CreateInvalidHeadersError();
        }

        Headers = [];
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            Headers.Add(ReadHeader(ref reader));
        }
    }

    private static KeyValuePair<string, byte[]?> ReadHeader(ref Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw CreateInvalidHeadersError();
        }

        string? name = null;
        byte[]? value = null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals("name"u8))
            {
                reader.Read();
                name = Scalars.ReadText(ref reader, "name");
            }
            else if (reader.ValueTextEquals("value"u8))
            {
                reader.Read();
                if (reader.TokenType == JsonTokenType.Null)
                {
                    continue;
                }

                if (reader.TokenType != JsonTokenType.String || !reader.TryGetBytesFromBase64(out value))
                {
                    throw CreateInvalidHeadersError();
                }
            }
            else
            {
                throw CreateInvalidHeadersError();
            }
        }

        if (name is null)
        {
            throw CreateInvalidHeadersError();
        }

        return new(name, value);
    }

    private static RejectedException CreateInvalidHeadersError() =>
        V3Errors.BadRequest(
            """Bad Request: headers are a list of objects such as {"name":"a","value":"Yg=="}, whose values are in base64.""");
}
