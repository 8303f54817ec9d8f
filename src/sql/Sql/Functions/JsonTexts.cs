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
            var mayHaveSurrogates = text.Contains("\\ud", StringComparison.OrdinalIgnoreCase);
            if (mayHaveSurrogates)
            {
                CheckSurrogates(json);
            }

            return json;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException($"The text is no valid JSON: {e.Message}", e);
        }
    }

    public static string Serialize(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Array => $"[{string.Join(',', json.EnumerateArray().Select(Serialize))}]",
        JsonValueKind.Object => $"{{{string.Join(',', json.EnumerateObject().Select(FormatProperty))}}}",
        JsonValueKind.String => Quote(json.GetString()!),
        _ => json.GetRawText(),
    };

    public static string TextOf(object? value, SqlType? type) => (value, type) switch
    {
        (null, _) or (_, null) => "null",
        (IList items, ArrayType array) =>
            $"[{string.Join(',', items.Cast<object?>().Select(item => TextOf(item, array.Item)))}]",
        (IDictionary<object, object?> map, MapType mapType) =>
            FormatSortedObject(
                map.Select(entry => (Values.TextOf(entry.Key, mapType.Key), TextOf(entry.Value, mapType.Value)))),
        (object?[] fields, StructType structType) =>
            FormatSortedObject(
                structType.Fields.Select((field, index) => (field.Name, TextOf(fields[index], field.Type)))),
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
    public static IReadOnlyList<string> ParsePath(string path)
    {
        if (!path.StartsWith('$'))
        {
            throw CreateInvalidPathError(path);
        }

        var names = new List<string>();
        var position = 1;
        while (position < path.Length)
        {
            var separator = path[position];
            position++;
            var name = separator switch
            {
                '.' => ReadUnquotedName(path, ref position, allowedSymbols: "_:@"),
                '[' => ReadSubscript(path, ref position),
                _ => throw CreateInvalidPathError(path),
            };
            names.Add(name);
        }

        return names;
    }

    private static string ReadSubscript(string path, ref int position)
    {
        string name;
        if (position < path.Length && path[position] == '"')
        {
            name = ReadQuotedName(path, ref position);
        }
        else
        {
            name = ReadUnquotedName(path, ref position, allowedSymbols: "_");
        }

        if (position >= path.Length || path[position] != ']')
        {
            throw CreateInvalidPathError(path);
        }

        position++;
        return name;
    }

    /// <param name="position">Moves from the opening quote to the character after the closing quote.</param>
    private static string ReadQuotedName(string path, ref int position)
    {
        var name = new StringBuilder();
        position++;
        while (position < path.Length && path[position] != '"')
        {
            if (path[position] == '\\')
            {
                position++;
            }

            if (position >= path.Length)
            {
                throw CreateInvalidPathError(path);
            }

            name.Append(path[position]);
            position++;
        }

        position++;
        return name.ToString();
    }

    private static string ReadUnquotedName(string path, ref int position, ReadOnlySpan<char> allowedSymbols)
    {
        var start = position;
        while (position < path.Length
            && (char.IsLetterOrDigit(path[position]) || allowedSymbols.Contains(path[position])))
        {
            position++;
        }

        if (position == start)
        {
            throw CreateInvalidPathError(path);
        }

        return path[start..position];
    }

    private static FormatException CreateInvalidPathError(string path) =>
        new($"Invalid JSON path: '{path}'. It looks like $.items[0].name.");

    /// <summary>
    /// Checks for escaped unpaired surrogates. The parser accepts them, and they fail only when the string is read.
    /// </summary>
    /// <exception cref="InvalidOperationException">The JSON contains an unpaired surrogate.</exception>
    private static void CheckSurrogates(JsonElement json) => _ = Serialize(json);

    private static string FormatProperty(JsonProperty property) =>
        $"{Quote(property.Name)}:{Serialize(property.Value)}";

    private static string FormatSortedObject(IEnumerable<(string Name, string Value)> fields)
    {
        var members = fields.OrderBy(field => field.Name, StringComparer.Ordinal)
            .Select(field => $"{Quote(field.Name)}:{field.Value}");
        return $"{{{string.Join(',', members)}}}";
    }
}
