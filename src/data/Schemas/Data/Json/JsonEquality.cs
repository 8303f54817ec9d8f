using System.Text;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Gives equal JSON values one text, so that many are compared at once: numbers by their value, objects without the order of their members.</summary>
internal static class JsonEquality
{
    public static string KeyOf(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.String)
        {
            return $"\"{JsonValues.TextOf(value)}";
        }

        var key = new StringBuilder();
        Append(key, value);
        return key.ToString();
    }

    private static void Append(StringBuilder key, JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.String:
                AppendText(key, JsonValues.TextOf(value));
                break;
            case JsonValueKind.Number:
                key.Append(JsonNumber.Of(value));
                break;
            case JsonValueKind.Array:
                key.Append('[');
                foreach (var item in value.EnumerateArray())
                {
                    Append(key, item);
                    key.Append(',');
                }

                key.Append(']');
                break;
            case JsonValueKind.Object:
                key.Append('{');
                foreach (var member in value.EnumerateObject().OrderBy(JsonValues.NameOf, StringComparer.Ordinal))
                {
                    AppendText(key, JsonValues.NameOf(member));
                    Append(key, member.Value);
                }

                key.Append('}');
                break;
            default:
                key.Append(value.ValueKind);
                break;
        }
    }

    // With its length, so that no text holds another.
    private static void AppendText(StringBuilder key, string text) => key.Append('"').Append(text.Length).Append(':').Append(text);
}
