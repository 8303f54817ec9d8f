using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>Bodies of requests.</summary>
internal static class Json
{
    /// <summary>Nothing here stands within HTML, so only what JSON demands is escaped.</summary>
    public static readonly JsonWriterOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <returns>An object with what is written in it.</returns>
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
