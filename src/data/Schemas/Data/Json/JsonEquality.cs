using System.Text;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>
/// Maps equal JSON values to the same string, for use as keys in a set. Numbers are compared by value, and objects
/// regardless of the order of their members.
/// </summary>
internal static class JsonEquality
{
    public static string CreateKey(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.String)
        {
            return $"\"{JsonValues.GetString(value)}";
        }

        var key = new StringBuilder();
        AppendValue(key, value);
        return key.ToString();
    }

    private static void AppendValue(StringBuilder key, JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.String:
                AppendText(key, JsonValues.GetString(value));
                break;
            case JsonValueKind.Number:
                key.Append(JsonNumber.Of(value));
                break;
            case JsonValueKind.Array:
                key.Append('[');
                foreach (var item in value.EnumerateArray())
                {
                    AppendValue(key, item);
                    key.Append(',');
                }

                key.Append(']');
                break;
            case JsonValueKind.Object:
                key.Append('{');
                foreach (var member in value.EnumerateObject()
                    .OrderBy(JsonValues.GetMemberName, StringComparer.Ordinal))
                {
                    AppendText(key, JsonValues.GetMemberName(member));
                    AppendValue(key, member.Value);
                }

                key.Append('}');
                break;
            default:
                key.Append(value.ValueKind);
                break;
        }
    }

    // The length prefix keeps the characters of a string from being mistaken for the structure around it.
    private static void AppendText(StringBuilder key, string text) =>
        key.Append('"').Append(text.Length).Append(':').Append(text);
}
