using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Milena.RestProxy.Records;
using Milena.Schemas;

namespace Milena.RestProxy.V3.Consuming;

/// <summary>
/// Writes consumed records as JSON, in a form that can be sent to the produce endpoint again. Not thread-safe.
/// </summary>
internal sealed class RecordText(
    RecordCodecs codecs, ISchemaRegistry schemas, EmbeddedFormat? keyFormat, EmbeddedFormat? valueFormat)
{
    private const int MaxUnknownSchemas = 1000;

    private static readonly JsonWriterOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };
    private static readonly SearchValues<byte> ControlCharacters = SearchValues.Create(
        [.. Enumerable.Range(0, ' ').Except(['\t', '\r', '\n']).Select(code => (byte)code)]);

    private readonly ArrayBufferWriter<byte> _data = new();

    /// <summary>
    /// Ids that the registry does not know. They are remembered so that it is not asked again for each record.
    /// </summary>
    private readonly HashSet<int> _unknownSchemaIds = [];

    /// <summary>Writes a record as one JSON object without line breaks.</summary>
    public async ValueTask WriteAsync(
        ConsumedRecord<byte[], byte[]> record, IBufferWriter<byte> to, CancellationToken cancellation)
    {
        await using var json = new Utf8JsonWriter(to, Options);
        json.WriteStartObject();
        json.WriteNumber("partition_id"u8, record.Partition);
        json.WriteNumber("offset"u8, record.Offset);
        json.WriteString(
            "timestamp"u8,
            record.Timestamp.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture));
        json.WriteStartArray("headers"u8);
        foreach (var (name, value) in record.Headers)
        {
            json.WriteStartObject();
            json.WriteString("name"u8, name);
            json.WritePropertyName("value"u8);
            if (value is null)
            {
                json.WriteNullValue();
            }
            else
            {
                json.WriteBase64StringValue(value);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WritePropertyName("key"u8);
        await WriteKeyOrValueAsync(json, KeyOrValue.Key, keyFormat, record.Key, record.Headers, cancellation);
        json.WritePropertyName("value"u8);
        await WriteKeyOrValueAsync(json, KeyOrValue.Value, valueFormat, record.Value, record.Headers, cancellation);
        json.WriteEndObject();
    }

    private async ValueTask WriteKeyOrValueAsync(
        Utf8JsonWriter json,
        KeyOrValue part,
        EmbeddedFormat? requestedFormat,
        byte[]? data,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        CancellationToken cancellation)
    {
        if (data is null)
        {
            json.WriteNullValue();
            return;
        }

        RegisteredSchema? schema = null;
        if (requestedFormat is null or { HasSchema: true })
        {
            schema = await FindSchemaAsync(part, data, headers, cancellation);
        }

        string? problem = null;
        foreach (var format in GetCandidateFormats(requestedFormat, schema, data))
        {
            problem = await TryWriteDataAsync(format, part, data, headers, cancellation);
            if (problem is null)
            {
                var actualFormat = schema?.Schema.Format.Embedded ?? format;
                WriteDataObject(json, actualFormat, schema?.Id, _data.WrittenSpan, problem: null);
                return;
            }
        }

        await TryWriteDataAsync(EmbeddedFormat.Binary, part, data, headers, cancellation);
        // Report a problem only if a format or schema was expected. Otherwise binary data is not an error.
        if (requestedFormat is null && schema is null)
        {
            problem = null;
        }

        WriteDataObject(json, EmbeddedFormat.Binary, schemaId: null, _data.WrittenSpan, problem);
    }

    /// <summary>The formats to try, in order.</summary>
    private static EmbeddedFormat[] GetCandidateFormats(
        EmbeddedFormat? requestedFormat, RegisteredSchema? schema, byte[] data)
    {
        if (requestedFormat is { } format)
        {
            return [format];
        }

        if (schema is not null)
        {
            return [schema.Schema.Format.Embedded];
        }

        // Exclude control characters, because small binary numbers are valid UTF-8 too.
        var isText = Utf8.IsValid(data) && !data.AsSpan().ContainsAny(ControlCharacters);
        return isText ? [EmbeddedFormat.Json, EmbeddedFormat.String] : [];
    }

    /// <returns>What is wrong with the data; null if it was written.</returns>
    private async ValueTask<string?> TryWriteDataAsync(
        EmbeddedFormat format,
        KeyOrValue part,
        byte[] data,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        CancellationToken cancellation)
    {
        _data.ResetWrittenCount();
        await using var json = new Utf8JsonWriter(_data, Options);
        try
        {
            await codecs.WriteJsonAsync(json, format, part, data, headers, cancellation);
            return null;
        }
        catch (RejectedException e)
        {
            return e.Message;
        }
    }

    private static void WriteDataObject(
        Utf8JsonWriter json, EmbeddedFormat format, int? schemaId, ReadOnlySpan<byte> data, string? problem)
    {
        json.WriteStartObject();
        json.WriteString("type"u8, format.Name);
        if (schemaId is { } id)
        {
            json.WriteNumber("schema_id"u8, id);
        }

        json.WritePropertyName("data"u8);
        if (data.ContainsAny((byte)'\n', (byte)'\r'))
        {
            // Compact the JSON, because a line break would end the data line of a server-sent event.
            var compact = new ArrayBufferWriter<byte>(data.Length);
            CompactJson.Write(data, compact);
            data = compact.WrittenSpan;
        }

        json.WriteRawValue(data, skipInputValidation: true);
        if (problem is not null)
        {
            json.WriteString("message"u8, problem);
        }

        json.WriteEndObject();
    }

    /// <returns>
    /// Null if the data names no schema, or if the registry fails to return that schema.
    /// </returns>
    private async ValueTask<RegisteredSchema?> FindSchemaAsync(
        KeyOrValue part,
        byte[] data,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        CancellationToken cancellation)
    {
        var name = part == KeyOrValue.Key ? SchemaFrame.KeyHeader : SchemaFrame.ValueHeader;
        var header = headers.LastOrDefault(header => header.Key == name).Value;
        if (!SchemaFrame.TryRead(header ?? data, SchemaFormat.Avro, out var frame, out _))
        {
            return null;
        }

        // Accept a GUID only from a header, not from the data.
        if (header is null && frame!.Id is null)
        {
            return null;
        }

        if (frame!.Id is { } schemaId && _unknownSchemaIds.Contains(schemaId))
        {
            return null;
        }

        try
        {
            if (frame.Guid is { } guid)
            {
                return await schemas.GetAsync(guid, cancellation);
            }

            return await schemas.GetAsync(frame.Id!.Value, cancellation: cancellation);
        }
        catch (RegistryException e)
        {
            if (frame.Id is { } id && !DataErrors.IsTransient(e) && _unknownSchemaIds.Count < MaxUnknownSchemas)
            {
                _unknownSchemaIds.Add(id);
            }

            return null;
        }
    }
}
