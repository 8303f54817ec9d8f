using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// Values of Connect in the JSON of Confluent's converter. It differs from Kafka's JSON for maps with non-string keys, and supports alternatives.
/// </summary>
internal sealed class JsonSchemaValues(bool isDecimalNumber)
{
    private readonly JsonValues _single = new(isDecimalNumber, replaceNull: true);

    /// <exception cref="DataException">The value does not fit its schema.</exception>
    public void Write(Utf8JsonWriter json, Schema schema, object? value)
    {
        switch (schema.Type, value ?? schema.Default)
        {
            case (SchemaType.Struct, Struct choice) when schema.Name == JsonSchemaNames.OneOf:
                var chosen = choice.Schema.Fields.FirstOrDefault(field => choice[field.Name] is not null)
                    ?? throw new DataException("None of the alternatives has a value.");
                Write(json, chosen.Schema, choice[chosen.Name]);
                break;
            case (SchemaType.Struct, Struct fields):
                json.WriteStartObject();
                for (var i = 0; i < fields.Schema.Fields.Count; i++)
                {
                    json.WritePropertyName(fields.Schema.Fields[i].Name);
                    Write(json, fields.Schema.Fields[i].Schema, fields[i]);
                }

                json.WriteEndObject();
                break;
            case (SchemaType.Array, IReadOnlyList<object?> list):
                json.WriteStartArray();
                foreach (var item in list)
                {
                    Write(json, schema.ValueSchema!, item);
                }

                json.WriteEndArray();
                break;
            case (SchemaType.Map, IReadOnlyDictionary<object, object?> map) when HasTexts(schema):
                json.WriteStartObject();
                foreach (var (key, item) in map)
                {
                    json.WritePropertyName(key as string ?? throw new DataException($"A key of the map is no text, but {key.GetType().Name}."));
                    Write(json, schema.ValueSchema!, item);
                }

                json.WriteEndObject();
                break;
            case (SchemaType.Map, IReadOnlyDictionary<object, object?> map):
                json.WriteStartArray();
                foreach (var (key, item) in map)
                {
                    json.WriteStartObject();
                    json.WritePropertyName(JsonSchemaNames.Key);
                    Write(json, schema.KeySchema!, key);
                    json.WritePropertyName(JsonSchemaNames.Value);
                    Write(json, schema.ValueSchema!, item);
                    json.WriteEndObject();
                }

                json.WriteEndArray();
                break;
            case var (_, other):
                _single.Write(json, schema, other);
                break;
        }
    }

    /// <param name="json">Null where an object has no such member.</param>
    /// <exception cref="DataException">The JSON does not fit the schema.</exception>
    public object? Read(Schema schema, JsonElement? json)
    {
        switch (schema.Type, json?.ValueKind)
        {
            case (SchemaType.Struct, not (null or JsonValueKind.Null)) when schema.Name == JsonSchemaNames.OneOf:
                var chosen = schema.Fields.FirstOrDefault(field => Fits(field.Schema, json.Value))
                    ?? throw new DataException($"{json} is none of the alternatives.");
                return new Struct(schema) { [chosen.Name] = Read(chosen.Schema, json) };
            case (SchemaType.Struct, JsonValueKind.Object):
                var fields = new Struct(schema);
                foreach (var field in schema.Fields)
                {
                    fields[field.Name] = InField(field.Name, field.Schema, json.Value.TryGetProperty(field.Name, out var member) ? member : null);
                }

                return fields;
            case (SchemaType.Array, JsonValueKind.Array):
                return json.Value.EnumerateArray().Select(item => Read(schema.ValueSchema!, item)).ToList();
            case (SchemaType.Map, JsonValueKind.Object) when HasTexts(schema):
                var map = new Dictionary<object, object?>();
                foreach (var member in json.Value.EnumerateObject())
                {
                    map[member.Name] = Read(schema.ValueSchema!, member.Value);
                }

                return map;
            case (SchemaType.Map, JsonValueKind.Array) when !HasTexts(schema):
                return ReadPairs(schema, json.Value);
            default:
                return _single.Read(schema, json);
        }
    }

    private static bool HasTexts(Schema map) => map.KeySchema is { Type: SchemaType.String, IsOptional: false };

    private static bool Fits(Schema schema, JsonElement json) => (schema.Type, json.ValueKind) switch
    {
        (SchemaType.Int8 or SchemaType.Int16 or SchemaType.Int32 or SchemaType.Int64, JsonValueKind.Number) => json.TryGetInt64(out _),
        (SchemaType.Float32 or SchemaType.Float64, JsonValueKind.Number) => true,
        (SchemaType.Boolean, JsonValueKind.True or JsonValueKind.False) => true,
        (SchemaType.String, JsonValueKind.String) =>
            !schema.Parameters.ContainsKey(JsonSchemaNames.Enum) || schema.Parameters.ContainsKey($"{JsonSchemaNames.Enum}.{json.GetString()}"),
        (SchemaType.Bytes, JsonValueKind.String) => json.TryGetBytesFromBase64(out _),
        (SchemaType.Bytes, JsonValueKind.Number) => schema.Name == LogicalTypes.Decimal,
        (SchemaType.Array, JsonValueKind.Array) => true,
        (SchemaType.Map, var kind) => kind == (HasTexts(schema) ? JsonValueKind.Object : JsonValueKind.Array),
        (SchemaType.Struct, JsonValueKind.Object) => json.EnumerateObject().All(member => schema.IndexOf(member.Name) >= 0),
        _ => false,
    };

    private object? InField(string name, Schema schema, JsonElement? json)
    {
        try
        {
            return Read(schema, json);
        }
        catch (DataException e) when (e.InnerException is null)
        {
            throw new DataException($"{name}: {e.Message}");
        }
    }

    private Dictionary<object, object?> ReadPairs(Schema schema, JsonElement json)
    {
        var map = new Dictionary<object, object?>();
        foreach (var pair in json.EnumerateArray())
        {
            if (pair.ValueKind != JsonValueKind.Object || !pair.TryGetProperty(JsonSchemaNames.Key, out var key))
            {
                throw new DataException($"A map's entry has to be an object with '{JsonSchemaNames.Key}' and '{JsonSchemaNames.Value}'.");
            }

            map[Read(schema.KeySchema!, key) ?? throw new DataException("A map has null for a key.")] =
                Read(schema.ValueSchema!, pair.TryGetProperty(JsonSchemaNames.Value, out var value) ? value : null);
        }

        return map;
    }
}
