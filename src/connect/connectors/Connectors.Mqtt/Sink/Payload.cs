using System.Text;

namespace Milena.Connectors.Mqtt;

/// <summary>Converts values to payloads: bytes and strings as they are, everything else as JSON.</summary>
internal static class Payload
{
    private static readonly PlainJson Json = new()
    {
        Times = JsonTimes.PaddedText,
        Floats = JsonFloats.Shortest,
        Maps = JsonMaps.Objects,
    };

    /// <exception cref="DataException">The value cannot be represented in JSON.</exception>
    public static byte[] ToBytes(Schema? schema, object? value) => value switch
    {
        null => [],
        byte[] bytes => bytes,
        string text => Encoding.UTF8.GetBytes(text),
        _ => Json.ToUtf8(schema, value).ToArray(),
    };

    public static string ToText(Schema? schema, object value) => Encoding.UTF8.GetString(ToBytes(schema, value));
}
