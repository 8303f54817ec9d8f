using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V2;

/// <summary>A record that is ready to send. Its key and value are slices of the request's buffer.</summary>
internal readonly record struct SentRecord(int? Partition, ReadOnlyMemory<byte>? Key, ReadOnlyMemory<byte>? Value);

/// <summary>
/// Reads <c>{"key_schema": ..., "value_schema": ..., "records": [{"key": ..., "value": ..., "partition": 0}]}</c>.
/// </summary>
/// <remarks>The whole request is parsed before any record is sent, so an invalid request sends nothing.</remarks>
internal sealed class ProduceRequest
{
    private const int MaxDepth = 500;

    private readonly ArrayBufferWriter<byte> _bytes = new();
    private readonly List<(int? Partition, Range? Key, Range? Value)> _records = [];

    private ProduceRequest()
    {
    }

    public int? KeySchemaId { get; private set; }

    public int? ValueSchemaId { get; private set; }

    public int Count => _records.Count;

    public SentRecord this[int index] =>
        new(_records[index].Partition, SliceBuffer(_records[index].Key), SliceBuffer(_records[index].Value));

    /// <exception cref="RejectedException">
    /// The body is not a valid produce request, or a key or value does not match its format or schema.
    /// </exception>
    public static async Task<ProduceRequest> ReadAsync(
        HttpContext context, RecordCodecs codecs, string topic, EmbeddedFormat format)
    {
        using var body = await ParseBodyAsync(context);
        return await ReadAsync(ReadFields(body.RootElement), codecs, topic, format, context.RequestAborted);
    }

    /// <summary>Reads a body that has one record.</summary>
    /// <param name="format">Must be a format that uses no schema.</param>
    /// <returns>Null if the body has several records, or is not plain JSON.</returns>
    /// <exception cref="RejectedException">
    /// The JSON has another shape, or the key or value does not fit the format.
    /// </exception>
    public static async ValueTask<ProduceRequest?> TryReadSingleAsync(
        byte[] json, RecordCodecs codecs, string topic, EmbeddedFormat format)
    {
        try
        {
            using var body = JsonDocument.Parse(json);
            var fields = ReadFields(body.RootElement);
            if (fields.Records.GetArrayLength() != 1)
            {
                return null;
            }

            return await ReadAsync(fields, codecs, topic, format, CancellationToken.None);
        }
        catch (JsonException)
        {
            // Fall back to the general reader, which accepts a byte-order mark and deeper nesting, and reports errors.
            return null;
        }
    }

    private static async ValueTask<ProduceRequest> ReadAsync(
        Fields fields, RecordCodecs codecs, string topic, EmbeddedFormat format, CancellationToken cancellation)
    {
        var request = new ProduceRequest();
        var keyWriter = await FindWriterAsync(
            codecs, topic, KeyOrValue.Key, format, fields.KeySchema, fields.KeySchemaId, cancellation);
        var valueWriter = await FindWriterAsync(
            codecs, topic, KeyOrValue.Value, format, fields.ValueSchema, fields.ValueSchemaId, cancellation);
        request.KeySchemaId = keyWriter?.Schema?.Id;
        request.ValueSchemaId = valueWriter?.Schema?.Id;
        foreach (var record in fields.Records.EnumerateArray())
        {
            try
            {
                request.AddRecord(record, keyWriter, valueWriter);
            }
            catch (RejectedException e)
            {
                throw new RejectedException(e.ErrorCode, $"{e.Message} (records[{request._records.Count}])", e);
            }
        }

        return request;
    }

    private static async Task<JsonDocument> ParseBodyAsync(HttpContext context)
    {
        try
        {
            return await JsonDocument.ParseAsync(
                context.Request.Body, new JsonDocumentOptions { MaxDepth = MaxDepth }, context.RequestAborted);
        }
        catch (JsonException e)
        {
            throw new RejectedException(
                StatusCodes.Status400BadRequest, $"The request's body cannot be read: {e.Message}", e);
        }
    }

    private static Fields ReadFields(JsonElement body)
    {
        if (body.ValueKind != JsonValueKind.Object)
        {
            throw V2Errors.Malformed("The request's body must be a JSON object with the field 'records'.");
        }

        var fields = new Fields();
        foreach (var field in body.EnumerateObject())
        {
            fields = field.ReadName() switch
            {
                "records" => fields with { Records = field.Value },
                "key_schema" => fields with { KeySchema = ReadOptionalString(field) },
                "key_schema_id" => fields with { KeySchemaId = ReadOptionalInteger(field) },
                "value_schema" => fields with { ValueSchema = ReadOptionalString(field) },
                "value_schema_id" => fields with { ValueSchemaId = ReadOptionalInteger(field) },
                _ => throw V2Errors.UnknownField(field.Name),
            };
        }

        if (fields.Records.ValueKind != JsonValueKind.Array || fields.Records.GetArrayLength() <= 0)
        {
            throw V2Errors.Malformed("records must be an array with one record or more.");
        }

        return fields;
    }

    /// <returns>
    /// Null if the format needs a schema and the request has none. Records then must not have a key (or value).
    /// </returns>
    private static async ValueTask<DataWriter?> FindWriterAsync(
        RecordCodecs codecs,
        string topic,
        KeyOrValue part,
        EmbeddedFormat format,
        string? schema,
        int? id,
        CancellationToken cancellation)
    {
        if (schema is not null && id is not null)
        {
            var field = part == KeyOrValue.Key ? "key_schema" : "value_schema";
            throw V2Errors.Malformed($"Give one of {field} and {field}_id, not both.");
        }

        if (format.HasSchema && schema is null && id is null)
        {
            return null;
        }

        var choice = new SchemaChoice { Format = format, Text = schema, Id = id };
        return await codecs.FindWriterAsync(topic, part, choice, cancellation);
    }

    private void AddRecord(JsonElement record, DataWriter? keyWriter, DataWriter? valueWriter)
    {
        if (record.ValueKind != JsonValueKind.Object)
        {
            throw V2Errors.Malformed(
                "A record must be a JSON object with the fields key, value and partition, each where it is wanted.");
        }

        int? partition = null;
        JsonElement key = default, value = default;
        foreach (var field in record.EnumerateObject())
        {
            switch (field.ReadName())
            {
                case "key":
                    key = field.Value;
                    break;
                case "value":
                    value = field.Value;
                    break;
                case "partition":
                    partition = ReadOptionalInteger(field);
                    break;
                default:
                    throw V2Errors.UnknownField(field.Name);
            }
        }

        _records.Add(
            (partition, AppendKeyOrValue(key, keyWriter, KeyOrValue.Key),
                AppendKeyOrValue(value, valueWriter, KeyOrValue.Value)));
    }

    private Range? AppendKeyOrValue(JsonElement json, DataWriter? writer, KeyOrValue part)
    {
        if (writer is null)
        {
            if (json.ValueKind is JsonValueKind.Null or JsonValueKind.Undefined)
            {
                return null;
            }

            throw DataErrors.SchemaMissing(part);
        }

        var start = _bytes.WrittenCount;
        var hasData = writer.Write(json, _bytes);
        return hasData ? start.._bytes.WrittenCount : null;
    }

    // Without the cast, null would convert to empty memory, which is an empty key or value and not a missing one.
    private ReadOnlyMemory<byte>? SliceBuffer(Range? range) =>
        range is { } slice ? _bytes.WrittenMemory[slice] : (ReadOnlyMemory<byte>?)null;

    private static string? ReadOptionalString(JsonProperty field) => field.Value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.String => field.ReadText(),
        _ => throw V2Errors.Malformed($"{field.Name} must be a string."),
    };

    private static int? ReadOptionalInteger(JsonProperty field) => field.Value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.Number when field.Value.TryGetInt32(out var number) && number >= 0 => number,
        _ => throw V2Errors.Malformed($"{field.Name} must be a whole number from 0 on."),
    };

    private readonly record struct Fields(
        JsonElement Records, string? KeySchema, int? KeySchemaId, string? ValueSchema, int? ValueSchemaId);
}
