using System.Text.Json;

namespace Milena.Sql.Functions;

/// <summary>Functions on JSON strings.</summary>
internal static class JsonFunctions
{
    private static readonly Cache<IReadOnlyList<string>> Paths = new(JsonTexts.ParsePath);

    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define(
            "EXTRACTJSONFIELD",
            "What is at a path such as $.items[0].name of a JSON text, as a text; null where there is nothing.")
            .AddOverload(
                "json STRING, path STRING -> STRING",
                arguments => ExtractField(JsonTexts.Parse((string)arguments[0]!), Paths.Get((string)arguments[1]!)));
        catalog.Define("IS_JSON_STRING", "Whether a text is JSON.")
            .AddOverload(
                "text STRING -> BOOLEAN", arguments => arguments[0] is string text && IsJson(text), takesNull: true);
        catalog.Define("JSON_ARRAY_CONTAINS", "Whether the array of a JSON text has a value of the same type.")
            .AddOverload(
                "json STRING, value T -> BOOLEAN",
                arguments => arguments[0] is string text && ArrayContains(text, arguments[1]),
                takesNull: true);
        catalog.Define(
            "JSON_ARRAY_LENGTH", "The number of items in the array of a JSON text; null where it is no array.")
            .AddOverload("json STRING -> INTEGER", arguments => GetArrayLength((string)arguments[0]!));
        catalog.Define(
            "JSON_CONCAT",
            "Joins JSON texts: objects into one object, where the last value of a name counts, and all else into one array.")
            .AddOverload(
                "first STRING, texts STRING... -> STRING",
                arguments => ConcatDocuments([.. arguments.Select(text => JsonTexts.Parse((string)text!))]));
        catalog.Define("JSON_ITEMS", "The items in the array of a JSON text, each as JSON.")
            .AddOverload("json STRING -> ARRAY<STRING>", arguments => GetItems((string)arguments[0]!));
        catalog.Define("JSON_KEYS", "The names in the object of a JSON text; null where it is no object.")
            .AddOverload("json STRING -> ARRAY<STRING>", arguments => GetKeys((string)arguments[0]!));
        catalog.Define(
            "JSON_RECORDS",
            "The names and values in the object of a JSON text as a map of texts; null where it is no object.")
            .AddOverload("json STRING -> MAP<STRING, STRING>", arguments => GetRecords((string)arguments[0]!));
        catalog.Define(
            "TO_JSON_STRING", "Any value as JSON. Names are sorted; dates and times are texts, and bytes base64.")
            .AddOverloadFactory(
                "value T -> STRING", types => arguments => ToJson(arguments[0], types[0]), takesNull: true);
    }

    private static int? GetArrayLength(string text)
    {
        var json = JsonTexts.Parse(text);
        return json.ValueKind == JsonValueKind.Array ? json.GetArrayLength() : null;
    }

    private static List<object?> GetItems(string text)
    {
        var json = JsonTexts.Parse(text);
        if (json.ValueKind != JsonValueKind.Array)
        {
            throw new FormatException("JSON_ITEMS needs a JSON array.");
        }

        return json.EnumerateArray().Select(item => (object?)JsonTexts.Serialize(item)).ToList();
    }

    private static List<object?>? GetKeys(string text)
    {
        var json = JsonTexts.Parse(text);
        if (json.ValueKind != JsonValueKind.Object)
        {
            return null;
        }

        return json.EnumerateObject().Select(field => (object?)field.Name).Distinct().ToList();
    }

    private static string ToJson(object? value, SqlType? type)
    {
        Allocations.ReserveEncoding(value, type);
        return JsonTexts.TextOf(value, type);
    }

    private static string? ExtractField(JsonElement json, IReadOnlyList<string> path)
    {
        foreach (var name in path)
        {
            if (json.ValueKind == JsonValueKind.Array && int.TryParse(name, out var index))
            {
                if (index < 0 || index >= json.GetArrayLength())
                {
                    return null;
                }

                json = json[index];
            }
            else if (json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var field))
            {
                json = field;
            }
            else
            {
                return null;
            }
        }

        return ToUnquotedText(json);
    }

    private static string? ToUnquotedText(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Undefined => null,
        JsonValueKind.String => json.GetString(),
        _ => JsonTexts.Serialize(json),
    };

    private static bool IsJson(string text)
    {
        try
        {
            return JsonTexts.Parse(text).ValueKind != JsonValueKind.Undefined;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private static bool ArrayContains(string text, object? value)
    {
        try
        {
            return JsonTexts.Parse(text) is { ValueKind: JsonValueKind.Array } array
                && array.EnumerateArray().Any(item => IsEqualToValue(item, value));
        }
        catch (FormatException)
        {
            return false;
        }
    }

    /// <summary>
    /// Compares a JSON value with an SQL value. A number with a decimal point never equals an integer.
    /// </summary>
    private static bool IsEqualToValue(JsonElement json, object? value) => value switch
    {
        null => json.ValueKind == JsonValueKind.Null,
        true => json.ValueKind == JsonValueKind.True,
        false => json.ValueKind == JsonValueKind.False,
        string text => json.ValueKind == JsonValueKind.String && json.GetString() == text,
        int or long when json.ValueKind == JsonValueKind.Number =>
            json.TryGetInt64(out var number) && !IsFraction(json) && number == Convert.ToInt64(value, null),
        double number => json.ValueKind == JsonValueKind.Number && IsFraction(json) && json.GetDouble().Equals(number),
        _ => false,
    };

    private static bool IsFraction(JsonElement number) => number.GetRawText().AsSpan().ContainsAny('.', 'e', 'E');

    private static string? ConcatDocuments(IReadOnlyList<JsonElement> documents)
    {
        if (documents.Any(json => json.ValueKind == JsonValueKind.Undefined))
        {
            return null;
        }

        if (documents.Any(json => json.ValueKind != JsonValueKind.Object))
        {
            var items = documents.SelectMany(FlattenArray).Select(JsonTexts.Serialize);
            return $"[{string.Join(',', items)}]";
        }

        // The dictionary keeps the names in the order of their first occurrence.
        var fields = new Dictionary<string, JsonElement>();
        foreach (var field in documents.SelectMany(json => json.EnumerateObject()))
        {
            fields[field.Name] = field.Value;
        }

        var members = fields.Select(field => $"{JsonTexts.Quote(field.Key)}:{JsonTexts.Serialize(field.Value)}");
        return $"{{{string.Join(',', members)}}}";
    }

    private static IEnumerable<JsonElement> FlattenArray(JsonElement json) =>
        json.ValueKind == JsonValueKind.Array ? json.EnumerateArray().AsEnumerable() : [json];

    private static Dictionary<object, object?>? GetRecords(string text)
    {
        var json = JsonTexts.Parse(text);
        if (json.ValueKind != JsonValueKind.Object)
        {
            return null;
        }

        var records = new Dictionary<object, object?>();
        foreach (var field in json.EnumerateObject())
        {
            records[field.Name] = ToUnquotedText(field.Value);
        }

        return records;
    }
}
