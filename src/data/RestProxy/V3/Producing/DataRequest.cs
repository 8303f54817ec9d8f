using System.Buffers;
using System.Text.Json;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V3.Producing;

/// <summary>The key or value of a record in a request: its data, format and schema. Reused for each record.</summary>
internal sealed class DataRequest
{
    private static readonly SchemaChoice Binary = new() { Format = EmbeddedFormat.Binary };

    public SchemaChoice Choice { get; private set; }

    /// <summary>The JSON of the data; empty where there is none.</summary>
    public ReadOnlyMemory<byte> Data { get; private set; }

    /// <summary>Whether the request has an object for this key or value. Its data may still be null.</summary>
    public bool IsGiven { get; private set; }

    public bool HasData => !Data.IsEmpty;

    /// <summary>Whether the part has neither data nor a schema.</summary>
    public bool IsNull => !HasData && Choice == default;

    public bool NeedsSchema => Choice.Format is null or { HasSchema: true } && !IsNull;

    public void Clear()
    {
        Choice = default;
        Data = default;
        IsGiven = false;
    }

    /// <param name="reader">Positioned just before the key or value.</param>
    /// <param name="json">The reader's underlying buffer.</param>
    /// <exception cref="RejectedException">A property is unknown, or its value is of the wrong kind.</exception>
    public void Read(ref Utf8JsonReader reader, ReadOnlyMemory<byte> json)
    {
        reader.Read();
        if (reader.TokenType == JsonTokenType.Null)
        {
            return;
        }

        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw V3Errors.BadRequest(
                """Bad Request: a key or value is an object, such as {"type":"STRING","data":"hello"}.""");
        }

        IsGiven = true;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals("data"u8))
            {
                reader.Read();
                var start = (int)reader.TokenStartIndex;
                var isNull = reader.TokenType == JsonTokenType.Null;
                reader.Skip();
                Data = isNull ? default : json[start..(int)reader.BytesConsumed];
            }
            else if (reader.ValueTextEquals("type"u8))
            {
                reader.Read();
                Choice = Choice with { Format = ReadFormat(ref reader) };
            }
            else
            {
                ReadSchemaProperty(ref reader);
            }
        }
    }

    /// <returns>Null if the record has no such part.</returns>
    public ValueTask<DataWriter?> FindWriterAsync(
        RecordCodecs codecs, string topic, KeyOrValue part, CancellationToken cancellation)
    {
        if (!IsGiven)
        {
            return default;
        }

        // Treat a null part as binary, so that no schema is looked up.
        var choice = IsNull ? Binary : Choice;
        var lookup = codecs.FindWriterAsync(topic, part, choice, cancellation);
        if (lookup.IsCompletedSuccessfully)
        {
            return new ValueTask<DataWriter?>(lookup.Result);
        }

        return AwaitWriterAsync(lookup);

        static async ValueTask<DataWriter?> AwaitWriterAsync(ValueTask<DataWriter> lookup) => await lookup;
    }

    /// <returns>False if the key or value is null. Nothing is written then.</returns>
    public bool Write(DataWriter? writer, IBufferWriter<byte> destination)
    {
        if (writer is null || !HasData)
        {
            return false;
        }

        if (!writer.Format.HasSchema)
        {
            PlainWriter.Write(writer.Format, Data.Span, destination);
            return true;
        }

        using var document = JsonDocument.Parse(Data, new JsonDocumentOptions { MaxDepth = RecordRequest.MaxDepth });
        return writer.Write(document.RootElement, destination);
    }

    private static EmbeddedFormat? ReadFormat(ref Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.String)
        {
            // Compare the common names as UTF-8, to avoid allocating a string for each record.
            if (reader.ValueTextEquals("BINARY"u8))
            {
                return EmbeddedFormat.Binary;
            }

            if (reader.ValueTextEquals("JSON"u8))
            {
                return EmbeddedFormat.Json;
            }

            if (reader.ValueTextEquals("STRING"u8))
            {
                return EmbeddedFormat.String;
            }
        }

        var name = Scalars.ReadText(ref reader, "type");
        if (name is null)
        {
            return null;
        }

        return EmbeddedFormats.Find(name)
            ?? throw V3Errors.BadRequest(
                $"Bad Request: there is no type {name}. Use BINARY, JSON, STRING, AVRO, JSONSCHEMA or PROTOBUF.");
    }

    private void ReadSchemaProperty(ref Utf8JsonReader reader)
    {
        var name = reader.GetString()!;
        reader.Read();
        Choice = name switch
        {
            "schema_id" => Choice with { Id = Scalars.ReadNumber(ref reader, name) },
            "schema_version" => Choice with { Version = Scalars.ReadNumber(ref reader, name) },
            "schema" => Choice with { Text = Scalars.ReadText(ref reader, name) },
            "subject" => Choice with { Subject = Scalars.ReadText(ref reader, name) },
            "subject_name_strategy" => Choice with { Strategy = ParseStrategy(Scalars.ReadText(ref reader, name)) },
            _ => throw V3Errors.BadRequest($"Bad Request: a key or value has no property {name}."),
        };
    }

    private static SubjectNameStrategy ParseStrategy(string? name) => name?.ToUpperInvariant() switch
    {
        null or "TOPIC_NAME" => SubjectNameStrategy.TopicName,
        "RECORD_NAME" => SubjectNameStrategy.RecordName,
        "TOPIC_RECORD_NAME" => SubjectNameStrategy.TopicRecordName,
        _ => throw V3Errors.BadRequest(
            "Bad Request: the subject_name_strategy is TOPIC_NAME, RECORD_NAME or TOPIC_RECORD_NAME."),
    };
}
