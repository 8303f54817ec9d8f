using System.Collections.ObjectModel;
using System.Text.Json;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Reads and writes schemas in the JSON form of Kafka's workers.</summary>
internal static class JsonSchemas
{
    private static readonly Dictionary<string, SchemaType> TypesByName = new()
    {
        ["boolean"] = SchemaType.Boolean,
        ["int8"] = SchemaType.Int8,
        ["int16"] = SchemaType.Int16,
        ["int32"] = SchemaType.Int32,
        ["int64"] = SchemaType.Int64,
        ["float"] = SchemaType.Float32,
        ["double"] = SchemaType.Float64,
        ["bytes"] = SchemaType.Bytes,
        ["string"] = SchemaType.String,
        ["array"] = SchemaType.Array,
        ["map"] = SchemaType.Map,
        ["struct"] = SchemaType.Struct,
    };

    private static readonly Dictionary<SchemaType, string> TypeNames = TypesByName.ToDictionary(
        pair => pair.Value, pair => pair.Key);

    /// <param name="field">The name of the field, if this is the schema of a struct's field.</param>
    public static void Write(Utf8JsonWriter json, Schema schema, ConnectJsonCodec codec, string? field = null)
    {
        json.WriteStartObject();
        json.WriteString("type", TypeNames[schema.Type]);
        switch (schema.Type)
        {
            case SchemaType.Array:
                WriteNestedSchema(json, "items", schema.ValueSchema, codec);
                break;
            case SchemaType.Map:
                WriteNestedSchema(json, "keys", schema.KeySchema, codec);
                WriteNestedSchema(json, "values", schema.ValueSchema, codec);
                break;
            case SchemaType.Struct:
                json.WriteStartArray("fields");
                foreach (var member in schema.Fields)
                {
                    Write(json, member.Schema, codec, member.Name);
                }

                json.WriteEndArray();
                break;
        }

        json.WriteBoolean("optional", schema.IsOptional);
        json.WriteUnlessNull("name", schema.Name);
        json.WriteUnlessNull("version", schema.Version);
        json.WriteUnlessNull("doc", schema.Doc);
        json.WriteUnlessEmpty("parameters", schema.Parameters);
        if (schema.Default is not null)
        {
            json.WritePropertyName("default");
            codec.Write(json, schema, schema.Default);
        }

        json.WriteUnlessNull("field", field);
        json.WriteEndObject();
    }

    /// <returns>Null for JSON null.</returns>
    /// <exception cref="DataException">The JSON is not a schema.</exception>
    public static Schema? Read(JsonElement json, ConnectJsonCodec codec)
    {
        if (json.ValueKind == JsonValueKind.Null)
        {
            return null;
        }

        if (json.ValueKind != JsonValueKind.Object || FindString(json, "type") is not { } typeName)
        {
            throw new DataException("A schema has no \"type\".");
        }

        if (!TypesByName.TryGetValue(typeName, out var type))
        {
            throw new DataException($"Unknown schema type: {typeName}");
        }

        var schema = new Schema(type)
        {
            IsOptional = json.TryGetProperty("optional", out var optional) && optional.ValueKind == JsonValueKind.True,
            Name = FindString(json, "name"),
            Version = FindInt32(json, "version"),
            Doc = FindString(json, "doc"),
            Parameters = ReadParameters(json),
        };
        schema = schema.Type switch
        {
            SchemaType.Array =>
                schema with { ValueSchema = ReadNestedSchema("items", "The schema of an array has no \"items\".") },
            SchemaType.Map => schema with
            {
                KeySchema = ReadNestedSchema("keys", "The schema of a map has no \"keys\"."),
                ValueSchema = ReadNestedSchema("values", "The schema of a map has no \"values\".")
            },
            SchemaType.Struct => schema with { Fields = ReadFields(json, codec) },
            _ => schema,
        };
        if (json.TryGetProperty("default", out var defaultValue) && defaultValue.ValueKind != JsonValueKind.Null)
        {
            return schema with { Default = codec.Read(schema, defaultValue) };
        }

        return schema;

        Schema ReadNestedSchema(string name, string problem)
        {
            if (!json.TryGetProperty(name, out var nestedJson) || Read(nestedJson, codec) is not { } nestedSchema)
            {
                throw new DataException(problem);
            }

            return nestedSchema;
        }
    }

    private static void WriteNestedSchema(Utf8JsonWriter json, string name, Schema? schema, ConnectJsonCodec codec)
    {
        json.WritePropertyName(name);
        if (schema is null)
        {
            json.WriteNullValue();
        }
        else
        {
            Write(json, schema, codec);
        }
    }

    private static List<Field> ReadFields(JsonElement json, ConnectJsonCodec codec)
    {
        if (!json.TryGetProperty("fields", out var fields) || fields.ValueKind != JsonValueKind.Array)
        {
            throw new DataException("The schema of a struct needs a list in \"fields\".");
        }

        var result = new List<Field>();
        foreach (var field in fields.EnumerateArray())
        {
            if (field.ValueKind != JsonValueKind.Object || FindString(field, "field") is not { } name)
            {
                throw new DataException("A field in the schema of a struct needs its name as a text in \"field\".");
            }

            result.Add(new Field(name, Read(field, codec)!));
        }

        return result;
    }

    private static ReadOnlyDictionary<string, string> ReadParameters(JsonElement json)
    {
        if (!json.TryGetProperty("parameters", out var parameters) || parameters.ValueKind != JsonValueKind.Object)
        {
            return ReadOnlyDictionary<string, string>.Empty;
        }

        var result = new Dictionary<string, string>();
        foreach (var property in parameters.EnumerateObject())
        {
            if (property.Value.ValueKind != JsonValueKind.String)
            {
                throw new DataException("A value in the \"parameters\" of a schema is not a text.");
            }

            result.Add(property.Name, property.Value.GetString()!);
        }

        return result.AsReadOnly();
    }

    private static int? FindInt32(JsonElement json, string name)
    {
        if (!json.TryGetProperty(name, out var member) || member.ValueKind != JsonValueKind.Number)
        {
            return null;
        }

        return member.TryGetInt32(out var number) ? number : null;
    }

    private static string? FindString(JsonElement json, string name) =>
        json.TryGetProperty(name, out var text) && text.ValueKind == JsonValueKind.String ? text.GetString() : null;
}
