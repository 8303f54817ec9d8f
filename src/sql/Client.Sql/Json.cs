using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>Builds JSON request bodies.</summary>
internal static class Json
{
    /// <summary>Escapes only what JSON requires, because nothing here is embedded in HTML.</summary>
    public static readonly JsonWriterOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <returns>A JSON object with the members that the callback writes.</returns>
    public static ReadOnlyMemory<byte> Write(Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(buffer, Plain))
        {
            writer.WriteStartObject();
            write(writer);
            writer.WriteEndObject();
        }

        return buffer.WrittenMemory;
    }
}
