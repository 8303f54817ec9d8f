using System.Buffers;
using System.Text;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Common steps of writing JSON with <see cref="Utf8JsonWriter"/>.</summary>
internal static class JsonWriting
{
    public static ReadOnlySpan<byte> ToUtf8(Action<Utf8JsonWriter> write, JsonWriterOptions options = default)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(bytes, options);
        write(json);
        json.Flush();
        return bytes.WrittenSpan;
    }

    public static string ToText(Action<Utf8JsonWriter> write, JsonWriterOptions options = default) =>
        Encoding.UTF8.GetString(ToUtf8(write, options));

    public static void WriteUnlessNull(this Utf8JsonWriter json, string name, string? value)
    {
        if (value is not null)
        {
            json.WriteString(name, value);
        }
    }

    public static void WriteUnlessNull(this Utf8JsonWriter json, string name, long? value)
    {
        if (value is { } number)
        {
            json.WriteNumber(name, number);
        }
    }

    /// <summary>Writes the pairs as an object, unless there are none.</summary>
    public static void WriteUnlessEmpty(
        this Utf8JsonWriter json, string name, IReadOnlyCollection<KeyValuePair<string, string>> pairs)
    {
        if (pairs.Count == 0)
        {
            return;
        }

        json.WriteStartObject(name);
        foreach (var (key, value) in pairs)
        {
            json.WriteString(key, value);
        }

        json.WriteEndObject();
    }
}
