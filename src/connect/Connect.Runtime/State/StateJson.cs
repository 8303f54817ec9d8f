using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.Connect.Runtime;

/// <summary>The JSON of the workers' topics.</summary>
internal static class StateJson
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <param name="write">Writes the members of an object.</param>
    public static byte[] Write(Action<Utf8JsonWriter> write) => WriteValue(json =>
    {
        json.WriteStartObject();
        write(json);
        json.WriteEndObject();
    });

    public static byte[] WriteValue(Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, Options))
        {
            write(json);
        }

        return buffer.WrittenSpan.ToArray();
    }
}
