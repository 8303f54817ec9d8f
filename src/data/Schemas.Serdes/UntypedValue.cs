using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Milena.Schemas.Serdes;

/// <summary>A value with all its fields, including those that the application's type lacks.</summary>
/// <param name="TypeName">The name of the record or message; null if its schema has none.</param>
internal sealed record UntypedValue(string? TypeName, JsonNode? Data)
{
    public static UntypedValue Read(ParsedSchema schema, IReadOnlyList<int>? messageIndexes, ReadOnlySpan<byte> data)
    {
        if (schema.Format == SchemaFormat.Json)
        {
            // The codec would validate the data, which its writer need not have done.
            return new UntypedValue(schema.Name, JsonNode.Parse(data));
        }

        var json = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(json);
        schema.CreateJsonCodec(messageIndexes).Read(data, writer);
        writer.Flush();
        var name = schema is ProtobufSchema file ? file.GetMessageShape(messageIndexes).Name : schema.Name;
        return new UntypedValue(name, JsonNode.Parse(json.WrittenSpan));
    }

    /// <summary>Whether this value has the other's type and data. A newer schema may have added fields.</summary>
    public bool Includes(UntypedValue other) => TypeName == other.TypeName && Includes(Data, other.Data);

    private static bool Includes(JsonNode? whole, JsonNode? part) => (whole, part) switch
    {
        (JsonObject all, JsonObject some) => some.All(field => Includes(all[field.Key], field.Value)),
        (JsonArray all, JsonArray some) =>
            all.Count == some.Count && all.Zip(some).All(pair => Includes(pair.First, pair.Second)),
        _ => JsonNode.DeepEquals(whole, part),
    };
}
