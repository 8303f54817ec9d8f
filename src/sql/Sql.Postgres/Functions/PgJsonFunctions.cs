using System.Collections;
using System.Globalization;
using System.Text.Json;

namespace Milena.Sql.Postgres.Functions;

/// <summary>
/// PostgreSQL's json and jsonb functions and operators. The jsonb versions also accept a STRUCT or MAP.
/// </summary>
internal static class PgJsonFunctions
{
    public static void AddTo(PgFunctions functions)
    {
        AddSharedFunctions(functions, "jsonb", isBinary: true);
        AddSharedFunctions(functions, "json", isBinary: false);
        functions.Define(
            "row_to_json|array_to_json(any) json",
            (call, values) => PgJson.Serialize(values[0], call.Types[0], call.Context, isBinary: false));
        functions.Add(
            "@>(jsonb, jsonb) bool",
            (string whole, string part) => Contains(PgJson.Parse(whole), PgJson.Parse(part), isTop: true));
        functions.Add(
            "<@(jsonb, jsonb) bool",
            (string part, string whole) => Contains(PgJson.Parse(whole), PgJson.Parse(part), isTop: true));
        functions.Add("?(jsonb, text) bool", (string json, string key) => ParseKeys(json).Contains(key));
        functions.Add("jsonb_exists(jsonb, text) bool", (string json, string key) => ParseKeys(json).Contains(key));
        functions.Add(
            "?|(jsonb, text[]) bool", (string json, IList keys) => ParseKeys(json).Overlaps(keys.OfType<string>()));
        functions.Add(
            "?&(jsonb, text[]) bool", (string json, IList keys) => ParseKeys(json).IsSupersetOf(keys.OfType<string>()));
        functions.Add("||(jsonb, jsonb) jsonb", (string left, string right) =>
        {
            PgText.CheckLength((long)left.Length + right.Length);
            return ConcatenateJson(PgJson.Parse(left), PgJson.Parse(right));
        });
        functions.Add<string, string>("-(jsonb, text) jsonb", RemoveKey);
        functions.Add<string, int>("-(jsonb, int4) jsonb", RemoveItem);
        functions.Add("jsonb_strip_nulls(jsonb) jsonb", (string json) => StripNulls(PgJson.Parse(json)));
        functions.Add("jsonb_pretty(jsonb) text", (string json) => FormatIndented(PgJson.Parse(json), "\n"));
    }

    /// <summary>Adds the functions that exist for both json and jsonb.</summary>
    private static void AddSharedFunctions(PgFunctions functions, string type, bool isBinary)
    {
        // Each accessor has two variants: one returns JSON (->, #>), and the other returns text (->>, #>>, …_text).
        var readers = new (string Arrow, string Suffix, SqlType Result, Func<JsonElement, string?> Read)[]
        {
            (">", "", PgTypes.Find(type)!, value => value.GetRawText()),
            (">>", "_text", SqlType.String, PgJson.GetText),
        };
        foreach (var (arrow, suffix, resultType, read) in readers)
        {
            var result = PgTypes.NameOf(resultType);
            string? ReadIfFound(JsonElement? found) => found is { } value ? read(value) : null;
            functions.Add(
                $"-{arrow}({type}, text) {result}",
                (string json, string key) => ReadIfFound(FindField(PgJson.Parse(json), key)));
            functions.Add(
                $"-{arrow}({type}, int4) {result}",
                (string json, int index) => ReadIfFound(FindItem(PgJson.Parse(json), index)));
            functions.Add(
                $"#{arrow}({type}, text[]) {result}", (string json, IList path) => ReadIfFound(FollowPath(json, path)));
            functions.Define(
                $"{type}_extract_path{suffix}({type}, text...) {result}",
                (_, values) => ReadIfFound(FollowPath((string)values[0]!, values[1..])));
            functions.Add($"{type}_array_elements{suffix}({type}) setof {result}", (string json) =>
                ParseArrayItems(json).Select(object? (item) => read(item)).ToList());
            functions.Define(
                $"{type}_each{suffix}({type}) setof any",
                (_, values) => ParseObjectFields((string)values[0]!)
                    .ConvertAll(object? (field) => new object?[] { field.Name, read(field.Value) }),
                result: _ => new StructType([("key", SqlType.String), ("value", resultType)]));
        }

        functions.Add(
            $"{type}_object_keys({type}) setof text",
            (string json) => ParseObjectFields(json).ConvertAll(object? (field) => field.Name));
        functions.Add($"{type}_array_length({type}) int4", (string json) => ParseArrayItems(json).Count());
        functions.Add($"{type}_typeof({type}) text", (string json) => PgJson.Parse(json).ValueKind switch
        {
            JsonValueKind.True or JsonValueKind.False => "boolean",
            var kind => kind.ToString().ToLowerInvariant(),
        });
        functions.Define(
            $"to_{type}(any) {type}",
            (call, values) => PgJson.Serialize(values[0], call.Types[0], call.Context, isBinary));
        functions.Define(
            $"{type}_build_array(any...) {type}",
            (call, values) => BuildArray(call, values, isBinary),
            takesNull: true);
        functions.Define(
            $"{type}_build_object(any...) {type}",
            (call, values) => BuildObject(call, values, isBinary),
            takesNull: true);
    }

    /// <summary>
    /// Removes the field with this key from an object, or all strings equal to the key from an array.
    /// </summary>
    private static string RemoveKey(string json, string key)
    {
        if (PgJson.Parse(json) is { ValueKind: JsonValueKind.Object } value)
        {
            return FormatObject(PgJson.GetFields(value).Where(field => field.Name != key));
        }

        var items = ParseArrayItems(json).Select(item => item.GetRawText());
        return PgJson.FormatArray(items.Where(item => item != PgJson.QuoteString(key)), isBinary: true);
    }

    private static string RemoveItem(string json, int index)
    {
        var items = ParseArrayItems(json).Select(item => item.GetRawText()).ToList();
        var indexFromStart = index < 0 ? items.Count + index : index;
        return PgJson.FormatArray(items.Where((_, at) => at != indexFromStart), isBinary: true);
    }

    private static string BuildArray(PgCall call, object?[] values, bool isBinary)
    {
        var items = values.Select((value, index) => PgJson.Serialize(value, call.Types[index], call.Context, isBinary));
        return $"[{PgTextFunctions.Join(", ", [.. items])}]";
    }

    private static string BuildObject(PgCall call, object?[] values, bool isBinary)
    {
        if (values.Length % 2 == 1)
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue,
                "the arguments are pairs of a key and a value, and the last key has no value");
        }

        var fields = new List<(string Name, string Value)>(values.Length / 2);
        for (var i = 0; i < values.Length; i += 2)
        {
            var name = values[i] switch
            {
                null => throw SqlError.Of(SqlError.InvalidParameterValue, "object keys must not be null"),
                true => "true",
                false => "false",
                var key => PgText.Format(key, call.Types[i], call.Context),
            };
            fields.Add((name, PgJson.Serialize(values[i + 1], call.Types[i + 1], call.Context, isBinary)));
        }

        PgText.CheckLength(fields.Sum(field => (long)field.Name.Length + field.Value.Length));
        if (isBinary)
        {
            return PgJson.FormatObject(fields, isBinary);
        }

        var members = fields.Select(field => $"{PgJson.QuoteString(field.Name)} : {field.Value}");
        return $"{{{string.Join(", ", members)}}}";
    }

    private static JsonElement? FindField(JsonElement value, string key) =>
        value.ValueKind == JsonValueKind.Object && value.TryGetProperty(key, out var field) ? field : null;

    /// <summary>Finds an array item by its zero-based index. A negative index counts from the end.</summary>
    private static JsonElement? FindItem(JsonElement value, int index)
    {
        if (value.ValueKind != JsonValueKind.Array)
        {
            return null;
        }

        var count = value.GetArrayLength();
        if (index >= count || index < -count)
        {
            return null;
        }

        return value[index < 0 ? count + index : index];
    }

    private static JsonElement? FollowPath(string json, IList path)
    {
        JsonElement? current = PgJson.Parse(json);
        foreach (string? step in path)
        {
            if (current is not { } parent || step is null)
            {
                return null;
            }

            current = FindField(parent, step);
            if (current is null && int.TryParse(step, CultureInfo.InvariantCulture, out var index))
            {
                current = FindItem(parent, index);
            }
        }

        return current;
    }

    private static IEnumerable<JsonElement> ParseArrayItems(string json)
    {
        if (PgJson.Parse(json) is not { ValueKind: JsonValueKind.Array } array)
        {
            throw SqlError.Of(SqlError.InvalidParameterValue, "the function needs a JSON array");
        }

        return array.EnumerateArray();
    }

    private static List<(string Name, JsonElement Value)> ParseObjectFields(string json)
    {
        if (PgJson.Parse(json) is not { ValueKind: JsonValueKind.Object } value)
        {
            throw SqlError.Of(SqlError.InvalidParameterValue, "the function needs a JSON object");
        }

        return PgJson.GetFields(value);
    }

    private static IEnumerable<JsonElement> AsItems(JsonElement value) =>
        value.ValueKind == JsonValueKind.Array ? value.EnumerateArray() : [value];

    /// <summary>The keys of an object, or the strings in an array.</summary>
    private static HashSet<string> ParseKeys(string json)
    {
        var value = PgJson.Parse(json);
        if (value.ValueKind == JsonValueKind.Object)
        {
            return [.. PgJson.GetFields(value).Select(field => field.Name)];
        }

        return
        [
            .. AsItems(value)
                .Where(item => item.ValueKind == JsonValueKind.String)
                .Select(item => PgJson.GetText(item)!),
        ];
    }

    private static string FormatObject(IEnumerable<(string Name, JsonElement Value)> fields) =>
        PgJson.FormatObject(fields.Select(field => (field.Name, field.Value.GetRawText())), isBinary: true);

    private static string ConcatenateJson(JsonElement left, JsonElement right)
    {
        if (left.ValueKind == JsonValueKind.Object && right.ValueKind == JsonValueKind.Object)
        {
            return FormatObject([.. PgJson.GetFields(left), .. PgJson.GetFields(right)]);
        }

        return PgJson.FormatArray(
            AsItems(left).Concat(AsItems(right)).Select(item => item.GetRawText()), isBinary: true);
    }

    /// <param name="isTop">
    /// Whether these are the top-level values. Only at the top level does an array count as containing a bare scalar,
    /// as in <c>'[1, 2]' @> '1'</c>.
    /// </param>
    private static bool Contains(JsonElement whole, JsonElement part, bool isTop = false) =>
        (whole.ValueKind, part.ValueKind) switch
        {
            (JsonValueKind.Object, JsonValueKind.Object) =>
                PgJson.GetFields(part)
                    .TrueForAll(
                        field => FindField(whole, field.Name) is { } wholeField && Contains(wholeField, field.Value)),
            (JsonValueKind.Array, not JsonValueKind.Object) when isTop || part.ValueKind == JsonValueKind.Array =>
                AsItems(part).All(wanted => whole.EnumerateArray().Any(item => Contains(item, wanted))),
            _ => JsonElement.DeepEquals(whole, part),
        };

    private static string StripNulls(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => PgJson.FormatObject(
            PgJson.GetFields(value).Where(field => field.Value.ValueKind != JsonValueKind.Null)
                .Select(field => (field.Name, StripNulls(field.Value))),
            isBinary: true),
        JsonValueKind.Array => PgJson.FormatArray(AsItems(value).Select(StripNulls), isBinary: true),
        _ => value.GetRawText(),
    };

    /// <param name="line">A line break, and the indentation of the value.</param>
    private static string FormatIndented(JsonElement value, string line)
    {
        var inner = line + "    ";
        CallGuard.Reserve((int)Growth.Usual * Sizes.Of(inner));
        string JoinLines(IEnumerable<string> parts) =>
            PgTextFunctions.Join(",", [.. parts.Select(part => inner + part)]) + line;
        string FormatField((string Name, JsonElement Value) field) =>
            $"{PgJson.QuoteString(field.Name)}: {FormatIndented(field.Value, inner)}";

        return value.ValueKind switch
        {
            JsonValueKind.Object => $"{{{JoinLines(PgJson.GetFields(value).Select(FormatField))}}}",
            JsonValueKind.Array => $"[{JoinLines(AsItems(value).Select(item => FormatIndented(item, inner)))}]",
            _ => value.GetRawText(),
        };
    }
}
