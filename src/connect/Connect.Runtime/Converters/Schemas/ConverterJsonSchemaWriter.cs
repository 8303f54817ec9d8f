using System.Text.Json;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>
/// Writes one of Connect's schemas as a JSON Schema, with the keywords that Confluent's converter gives it.
/// </summary>
internal sealed class ConverterJsonSchemaWriter(ConnectJsonCodec codec)
{
    public string Write(Schema schema) => JsonWriting.ToText(json => Write(json, schema, index: null));

    /// <param name="index">The position of the field, if this is the schema of a struct's field.</param>
    private void Write(Utf8JsonWriter json, Schema schema, int? index)
    {
        json.WriteStartObject();
        var isChoice = schema.Name == JsonSchemaNames.OneOf;
        if (schema.IsOptional || isChoice)
        {
            json.WriteStartArray("oneOf");
            if (schema.IsOptional)
            {
                json.WriteStartObject();
                json.WriteString("type", "null");
                json.WriteEndObject();
            }

            if (isChoice)
            {
                for (var i = 0; i < schema.Fields.Count; i++)
                {
                    Write(json, schema.Fields[i].Schema with { IsOptional = false }, i);
                }
            }
            else
            {
                Write(json, schema with { IsOptional = false }, index: null);
            }

            json.WriteEndArray();
        }
        else
        {
            WriteType(json, schema);
            WriteMetaData(json, schema);
        }

        json.WriteUnlessNull(JsonSchemaNames.Index, index);
        json.WriteEndObject();
    }

    private void WriteType(Utf8JsonWriter json, Schema schema)
    {
        switch (schema.Type)
        {
            case SchemaType.Boolean:
                json.WriteString("type", "boolean");
                break;
            case SchemaType.String when schema.Parameters.ContainsKey(JsonSchemaNames.Enum):
                json.WriteStartArray("enum");
                foreach (var (name, value) in schema.Parameters)
                {
                    if (name.StartsWith($"{JsonSchemaNames.Enum}.", StringComparison.Ordinal))
                    {
                        json.WriteStringValue(value);
                    }
                }

                json.WriteEndArray();
                break;
            case SchemaType.String:
                json.WriteString("type", "string");
                break;
            case SchemaType.Bytes:
                json.WriteString("type", schema.Name == LogicalTypes.Decimal ? "number" : "string");
                json.WriteString(JsonSchemaNames.Type, JsonSchemaNames.Bytes);
                break;
            case SchemaType.Array:
                json.WriteString("type", "array");
                json.WritePropertyName("items");
                var itemSchema = schema.ValueSchema
                    ?? throw new DataException("An array's schema does not say of what.");
                Write(json, itemSchema, index: null);
                break;
            case SchemaType.Map:
                var keySchema = schema.KeySchema ?? throw new DataException("A map's schema does not say of what.");
                WriteMap(json, keySchema, schema.ValueSchema!);
                break;
            case SchemaType.Struct:
                json.WriteString("type", "object");
                WriteProperties(json, schema.Fields);
                break;
            default:
                var isFloat = schema.Type is SchemaType.Float32 or SchemaType.Float64;
                json.WriteString("type", isFloat ? "number" : "integer");
                json.WriteString(JsonSchemaNames.Type, schema.Type.ToString().ToLowerInvariant());
                break;
        }
    }

    private void WriteMap(Utf8JsonWriter json, Schema key, Schema value)
    {
        if (key is { Type: SchemaType.String, IsOptional: false })
        {
            json.WriteString("type", "object");
            json.WritePropertyName("additionalProperties");
            Write(json, value, index: null);
        }
        else
        {
            json.WriteString("type", "array");
            json.WriteStartObject("items");
            json.WriteString("type", "object");
            WriteProperties(json, [new Field(JsonSchemaNames.Key, key), new Field(JsonSchemaNames.Value, value)]);
            json.WriteEndObject();
        }

        json.WriteString(JsonSchemaNames.Type, JsonSchemaNames.Map);
    }

    private void WriteProperties(Utf8JsonWriter json, IReadOnlyList<Field> fields)
    {
        json.WriteStartObject("properties");
        for (var i = 0; i < fields.Count; i++)
        {
            json.WritePropertyName(fields[i].Name);
            Write(json, fields[i].Schema, i);
        }

        json.WriteEndObject();
    }

    private void WriteMetaData(Utf8JsonWriter json, Schema schema)
    {
        json.WriteUnlessNull("title", schema.Name);
        json.WriteUnlessNull(JsonSchemaNames.Version, schema.Version);
        json.WriteUnlessNull("description", schema.Doc);
        var parameters = schema.Parameters.Where(
            parameter => !parameter.Key.StartsWith(JsonSchemaNames.Enum, StringComparison.Ordinal)).ToList();
        json.WriteUnlessEmpty(JsonSchemaNames.Parameters, parameters);
        if (schema.Default is not null)
        {
            json.WritePropertyName("default");
            codec.Write(json, schema, schema.Default);
        }
    }
}
