using System.Collections;
using System.Text;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Sql.Functions;

/// <summary>Parses JSON, and writes it without spaces and with as few escapes as possible.</summary>
internal static class JsonTexts
{
    /// <summary>The first JSON value in a string; an undefined element if there is none.</summary>
    /// <exception cref="FormatException">The string is not valid JSON.</exception>
    public static JsonElement Parse(string text)
    {
        Allocations.ReserveItems(text);
        if (string.IsNullOrWhiteSpace(text))
        {
            return default;
        }

        try
        {
            var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(text));
            var json = JsonElement.ParseValue(ref reader);
            return text.Contains("\\ud", StringComparison.OrdinalIgnoreCase) ? Checked(json) : json;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException($"The text is no valid JSON: {e.Message}", e);
        }
    }

    public static string TextOf(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Array => $"[{string.Join(',', json.EnumerateArray().Select(TextOf))}]",
        JsonValueKind.Object => $"{{{string.Join(',', json.EnumerateObject().Select(field => $"{Quote(field.Name)}:{TextOf(field.Value)}"))}}}",
        JsonValueKind.String => Quote(json.GetString()!),
        _ => json.GetRawText(),
    };

    public static string TextOf(object? value, SqlType? type) => (value, type) switch
    {
        (null, _) or (_, null) => "null",
        (IList items, ArrayType array) => $"[{string.Join(',', items.Cast<object?>().Select(item => TextOf(item, array.Item)))}]",
        (IDictionary<object, object?> map, MapType of) =>
            Fields(map.Select(entry => (Values.TextOf(entry.Key, of.Key), TextOf(entry.Value, of.Value)))),
        (object?[] fields, StructType of) => Fields(of.Fields.Select((field, index) => (field.Name, TextOf(fields[index], field.Type)))),
        (bool or int or long, _) when type == SqlType.Boolean || type.IsNumber => Values.TextOf(value, type),
        (_, DecimalType) => Values.TextOf(value, type),
        (double number, _) when double.IsFinite(number) => Values.TextOf(number),
        _ => Quote(Values.TextOf(value, type)),
    };

    public static string Quote(string text)
    {
        var quoted = new StringBuilder(text.Length + 2);
        JsonText.WriteString(quoted, text);
        return quoted.ToString();
    }

    /// <summary>The names and indexes of a path such as <c>$.items[0]["first name"]</c>.</summary>
    /// <exception cref="FormatException">The path is invalid.</exception>
    public static IReadOnlyList<string> PathOf(string path)
    {
        var wrong = new FormatException($"Invalid JSON path: '{path}'. It looks like $.items[0].name.");
        var names = new List<string>();
        if (!path.StartsWith('$'))
        {
            throw wrong;
        }

        var at = 1;
        while (at < path.Length)
        {
            var isSubscript = path[at] == '[';
            if (!isSubscript && path[at] != '.')
            {
                throw wrong;
            }

            at++;
            var name = new StringBuilder();
            if (isSubscript && at < path.Length && path[at] == '"')
            {
                for (at++; at < path.Length && path[at] != '"'; at++)
                {
                    at += path[at] == '\\' ? 1 : 0;
                    name.Append(at < path.Length ? path[at] : throw wrong);
                }

                at++;
            }
            else
            {
                while (at < path.Length && (char.IsLetterOrDigit(path[at]) || path[at] == '_' || (!isSubscript && path[at] is ':' or '@')))
                {
                    name.Append(path[at++]);
                }

                if (name.Length == 0)
                {
                    throw wrong;
                }
            }

            names.Add(name.ToString());
            if (isSubscript && (at >= path.Length || path[at++] != ']'))
            {
                throw wrong;
            }
        }

        return names;
    }

    /// <summary>Checks for escaped unpaired surrogates. The parser accepts them, and they fail only when the string is read.</summary>
    /// <exception cref="InvalidOperationException">The JSON contains an unpaired surrogate.</exception>
    private static JsonElement Checked(JsonElement json)
    {
        _ = TextOf(json);
        return json;
    }

    private static string Fields(IEnumerable<(string Name, string Value)> fields) =>
        $"{{{string.Join(',', fields.OrderBy(field => field.Name, StringComparer.Ordinal).Select(field => $"{Quote(field.Name)}:{field.Value}"))}}}";
}
