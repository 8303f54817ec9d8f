using System.Text;

namespace Milena.Connectors.Http;

/// <summary>Keys and values as strings and JSON, in the forms of Kafka's JSON converter without schemas.</summary>
internal static class RecordText
{
    private static readonly PlainJson Numeric = new() { Floats = JsonFloats.Shortest, Maps = JsonMaps.Objects };
    private static readonly PlainJson Base64 = Numeric with { HasBase64Decimals = true };

    public static bool IsStringOrBytes(object value) => value is string or byte[];

    /// <summary>Strings and bytes as they are, everything else as JSON.</summary>
    public static string? Format(object? value) => value switch
    {
        null => null,
        string text => text,
        byte[] bytes => Encoding.UTF8.GetString(bytes),
        _ => Numeric.ToText(null, value),
    };

    /// <param name="isNumeric">True to write decimals as JSON numbers, false to write them as Base64 bytes.</param>
    /// <exception cref="DataException">The value cannot be represented in JSON.</exception>
    public static ReadOnlyMemory<byte> ToJson(object? value, bool isNumeric) =>
        (isNumeric ? Numeric : Base64).ToUtf8(null, value);

    /// <summary>Finds a field by its path: <c>address.city</c>.</summary>
    /// <returns>The field's value, or null if the field does not exist.</returns>
    public static object? FindField(object? value, string path)
    {
        foreach (var name in path.Split('.'))
        {
            value = value switch
            {
                Struct structValue when structValue.Schema.IndexOf(name) >= 0 => structValue[name],
                IReadOnlyDictionary<object, object?> map => map.GetValueOrDefault(name),
                _ => null,
            };
        }

        return value;
    }
}
