using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Derives the mapping of an index, which is its schema, from the schema of records.</summary>
/// <param name="formatsTimes">Whether times of day get a format that reads every number as milliseconds.</param>
internal sealed class MappingWriter(bool compactsMaps, bool formatsTimes)
{
    private const int LongestKeyword = 256;

    /// <summary>
    /// The engines' default reads 1999, a time in the second second of a day, as a year. The first format is also the one that they print.
    /// </summary>
    private const string TimeFormat = "strict_date_time||epoch_millis||strict_date_optional_time";

    public byte[] Write(Schema schema)
    {
        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream))
        {
            Write(json, schema);
        }

        return stream.ToArray();
    }

    private void Write(Utf8JsonWriter json, Schema schema)
    {
        // Arrays need no mapping of their own: any field in these engines may have several values.
        while (schema is { Type: SchemaType.Array, ValueSchema: { } element })
        {
            schema = element;
        }

        json.WriteStartObject();
        switch (schema.Type)
        {
            case SchemaType.Struct:
                WriteFields(json, schema.Fields);
                break;
            case SchemaType.Map when compactsMaps && schema.KeySchema?.Type == SchemaType.String:
                json.WriteString("type", "object");
                break;
            case SchemaType.Map:
                WriteFields(json, [new Field("key", schema.KeySchema!), new Field("value", schema.ValueSchema!)]);
                break;
            default:
                WriteType(json, schema);
                break;
        }

        json.WriteEndObject();
    }

    private void WriteFields(Utf8JsonWriter json, IReadOnlyList<Field> fields)
    {
        json.WriteStartObject("properties");
        foreach (var field in fields)
        {
            json.WritePropertyName(field.Name);
            Write(json, field.Schema);
        }

        json.WriteEndObject();
    }

    private void WriteType(Utf8JsonWriter json, Schema schema)
    {
        var type = (schema.Name, schema.Type) switch
        {
            (LogicalTypes.Decimal, _) => "double",
            (LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp, _) => "date",
            (_, SchemaType.Int8) => "byte",
            (_, SchemaType.Int16) => "short",
            (_, SchemaType.Int32) => "integer",
            (_, SchemaType.Int64) => "long",
            (_, SchemaType.Float32) => "float",
            (_, SchemaType.Float64) => "double",
            (_, SchemaType.Boolean) => "boolean",
            (_, SchemaType.Bytes) => "binary",
            _ => "text",
        };
        json.WriteString("type", type);
        if (schema.Name == LogicalTypes.Time && formatsTimes)
        {
            json.WriteString("format", TimeFormat);
        }

        if (type == "text")
        {
            // Map a string both ways: as text to search by words, and as a keyword to sort and aggregate.
            json.WriteStartObject("fields");
            json.WriteStartObject("keyword");
            json.WriteString("type", "keyword");
            json.WriteNumber("ignore_above", LongestKeyword);
            json.WriteEndObject();
            json.WriteEndObject();
        }
        else if (type != "binary" && schema.Default is { } value)
        {
            json.WritePropertyName("null_value");
            DocumentValues.Json(compactsMaps: true).Write(json, schema, value);
        }
    }
}
