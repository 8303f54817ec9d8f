using System.Buffers;
using System.Text;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Data.Tests;

/// <summary>Converts between JSON text and the binary data of a schema.</summary>
internal static class Conversions
{
    public static byte[] Write(this ParsedSchema schema, string json, params int[] messageIndexes)
    {
        using var document = JsonDocument.Parse(json, new JsonDocumentOptions { MaxDepth = 2_000 });
        var data = new ArrayBufferWriter<byte>();
        schema.CreateJsonCodec(messageIndexes).Write(document.RootElement, data);
        return data.WrittenSpan.ToArray();
    }

    public static string Read(this ParsedSchema schema, ReadOnlySpan<byte> data, params int[] messageIndexes) =>
        schema.CreateJsonCodec(messageIndexes).ReadText(data);

    public static string ReadText(this IJsonReader reader, ReadOnlySpan<byte> data)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            reader.Read(data, json);
        }

        return Encoding.UTF8.GetString(text.WrittenSpan);
    }

    /// <summary>Normalizes white space and escapes, so that JSON texts can be compared.</summary>
    public static string Normalized(string json) => JsonSerializer.Serialize(JsonDocument.Parse(json).RootElement);
}
