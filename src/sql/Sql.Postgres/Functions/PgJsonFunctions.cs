using System.Collections;
using System.Globalization;
using System.Text.Json;

namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's functions and operators of json and jsonb. Those of jsonb also take a STRUCT or MAP.</summary>
internal static class PgJsonFunctions
{
    public static void AddTo(PgFunctions all)
    {
        AddTo(all, "jsonb", isBinary: true);
        AddTo(all, "json", isBinary: false);
        all.Define("row_to_json|array_to_json(any) json", (call, values) => PgJson.Of(values[0], call.Types[0], call.Context, isBinary: false));
        all.Add("@>(jsonb, jsonb) bool", (string whole, string part) => Contains(PgJson.Parse(whole), PgJson.Parse(part), isTop: true));
        all.Add("<@(jsonb, jsonb) bool", (string part, string whole) => Contains(PgJson.Parse(whole), PgJson.Parse(part), isTop: true));
        all.Add("?(jsonb, text) bool", (string json, string key) => KeysOf(json).Contains(key));
        all.Add("jsonb_exists(jsonb, text) bool", (string json, string key) => KeysOf(json).Contains(key));
        all.Add("?|(jsonb, text[]) bool", (string json, IList keys) => KeysOf(json).Overlaps(keys.OfType<string>()));
        all.Add("?&(jsonb, text[]) bool", (string json, IList keys) => KeysOf(json).IsSupersetOf(keys.OfType<string>()));
        all.Add("||(jsonb, jsonb) jsonb", (string left, string right) =>
        {
            PgText.CheckLength((long)left.Length + right.Length);
            return Join(PgJson.Parse(left), PgJson.Parse(right));
        });
        all.Add("-(jsonb, text) jsonb", (string json, string key) => PgJson.Parse(json) is { ValueKind: JsonValueKind.Object } value
            ? ObjectOf(PgJson.FieldsOf(value).Where(field => field.Name != key))
            : PgJson.Array(ItemsOf(json).Select(item => item.GetRawText()).Where(item => item != PgJson.Quoted(key)), isBinary: true));
        all.Add("-(jsonb, int4) jsonb", (string json, int index) =>
        {
            var items = ItemsOf(json).Select(item => item.GetRawText()).ToList();
            return PgJson.Array(items.Where((_, at) => at != (index < 0 ? items.Count + index : index)), isBinary: true);
        });
        all.Add("jsonb_strip_nulls(jsonb) jsonb", (string json) => WithoutNulls(PgJson.Parse(json)));
        all.Add("jsonb_pretty(jsonb) text", (string json) => Pretty(PgJson.Parse(json), "\n"));
    }

    private static void AddTo(PgFunctions all, string type, bool isBinary)
    {
        var readers = new (string Arrow, string Suffix, SqlType Result, Func<JsonElement, string?> Read)[]
        {
            (">", "", PgTypes.Find(type)!, value => value.GetRawText()),
            (">>", "_text", SqlType.String, PgJson.TextOf),
        };
        foreach (var (arrow, suffix, resultType, read) in readers)
        {
            var result = PgTypes.NameOf(resultType);
            string? Read(JsonElement? found) => found is { } value ? read(value) : null;
            all.Add($"-{arrow}({type}, text) {result}", (string json, string key) => Read(Field(PgJson.Parse(json), key)));
            all.Add($"-{arrow}({type}, int4) {result}", (string json, int index) => Read(Item(PgJson.Parse(json), index)));
            all.Add($"#{arrow}({type}, text[]) {result}", (string json, IList path) => Read(Follow(json, path)));
            all.Define($"{type}_extract_path{suffix}({type}, text...) {result}", (_, values) => Read(Follow((string)values[0]!, values[1..])));
            all.Add($"{type}_array_elements{suffix}({type}) setof {result}", (string json) =>
                ItemsOf(json).Select(object? (item) => read(item)).ToList());
            all.Define(
                $"{type}_each{suffix}({type}) setof any",
                (_, values) => FieldsOf((string)values[0]!).ConvertAll(object? (field) => new object?[] { field.Name, read(field.Value) }),
                result: _ => new StructType([("key", SqlType.String), ("value", resultType)]));
        }

        all.Add($"{type}_object_keys({type}) setof text", (string json) => FieldsOf(json).ConvertAll(object? (field) => field.Name));
        all.Add($"{type}_array_length({type}) int4", (string json) => ItemsOf(json).Count());
        all.Add($"{type}_typeof({type}) text", (string json) => PgJson.Parse(json).ValueKind switch
        {
            JsonValueKind.True or JsonValueKind.False => "boolean",
            var kind => kind.ToString().ToLowerInvariant(),
        });
        all.Define($"to_{type}(any) {type}", (call, values) => PgJson.Of(values[0], call.Types[0], call.Context, isBinary));
        all.Define(
            $"{type}_build_array(any...) {type}",
            (call, values) =>
                $"[{PgTextFunctions.Join(", ", [.. values.Select((value, at) => PgJson.Of(value, call.Types[at], call.Context, isBinary))])}]",
            takesNull: true);
        all.Define($"{type}_build_object(any...) {type}", (call, values) => Build(call, values, isBinary), takesNull: true);
    }

    private static string Build(PgCall call, object?[] values, bool isBinary)
    {
        if (values.Length % 2 == 1)
        {
            throw SqlError.Of(SqlError.InvalidParameterValue, "the arguments are pairs of a key and a value, and the last key has no value");
        }

        var fields = Enumerable.Range(0, values.Length / 2).Select(pair => (
            Name: values[2 * pair] switch
            {
                null => throw SqlError.Of(SqlError.InvalidParameterValue, "object keys must not be null"),
                bool flag => flag ? "true" : "false",
                var key => PgText.Format(key, call.Types[2 * pair], call.Context),
            },
            Value: PgJson.Of(values[(2 * pair) + 1], call.Types[(2 * pair) + 1], call.Context, isBinary))).ToList();
        PgText.CheckLength(fields.Sum(field => (long)field.Name.Length + field.Value.Length));
        return isBinary
            ? PgJson.Object(fields, isBinary)
            : $"{{{string.Join(", ", fields.Select(field => $"{PgJson.Quoted(field.Name)} : {field.Value}"))}}}";
    }

    private static JsonElement? Field(JsonElement value, string key) =>
        value.ValueKind == JsonValueKind.Object && value.TryGetProperty(key, out var field) ? field : null;

    /// <summary>Counts from 0, and from the end where the index is negative.</summary>
    private static JsonElement? Item(JsonElement value, int index) =>
        value.ValueKind == JsonValueKind.Array && value.GetArrayLength() is var count && index < count && index >= -count
            ? value[index < 0 ? count + index : index]
            : null;

    private static JsonElement? Follow(string json, IList path) => path.Cast<string?>().Aggregate(
        (JsonElement?)PgJson.Parse(json),
        (found, step) => found is not { } value || step is null ? null
            : Field(value, step) ?? (int.TryParse(step, CultureInfo.InvariantCulture, out var index) ? Item(value, index) : null));

    private static IEnumerable<JsonElement> ItemsOf(string json)
    {
        if (PgJson.Parse(json) is not { ValueKind: JsonValueKind.Array } array)
        {
            throw SqlError.Of(SqlError.InvalidParameterValue, "the function needs a JSON array");
        }

        return array.EnumerateArray();
    }

    private static List<(string Name, JsonElement Value)> FieldsOf(string json)
    {
        if (PgJson.Parse(json) is not { ValueKind: JsonValueKind.Object } value)
        {
            throw SqlError.Of(SqlError.InvalidParameterValue, "the function needs a JSON object");
        }

        return PgJson.FieldsOf(value);
    }

    private static IEnumerable<JsonElement> AsItems(JsonElement value) => value.ValueKind == JsonValueKind.Array ? value.EnumerateArray() : [value];

    /// <summary>The keys of an object, or the strings in an array.</summary>
    private static HashSet<string> KeysOf(string json)
    {
        var value = PgJson.Parse(json);
        return value.ValueKind == JsonValueKind.Object
            ? [.. PgJson.FieldsOf(value).Select(field => field.Name)]
            : [.. AsItems(value).Where(item => item.ValueKind == JsonValueKind.String).Select(item => PgJson.TextOf(item)!)];
    }

    private static string ObjectOf(IEnumerable<(string Name, JsonElement Value)> fields) =>
        PgJson.Object(fields.Select(field => (field.Name, field.Value.GetRawText())), isBinary: true);

    private static string Join(JsonElement left, JsonElement right) =>
        (left.ValueKind, right.ValueKind) is (JsonValueKind.Object, JsonValueKind.Object)
            ? ObjectOf([.. PgJson.FieldsOf(left), .. PgJson.FieldsOf(right)])
            : PgJson.Array(AsItems(left).Concat(AsItems(right)).Select(item => item.GetRawText()), isBinary: true);

    /// <param name="isTop">Whether these are the whole values. Only there, an array contains a simple value that is not in an array.</param>
    private static bool Contains(JsonElement whole, JsonElement part, bool isTop = false) => (whole.ValueKind, part.ValueKind) switch
    {
        (JsonValueKind.Object, JsonValueKind.Object) =>
            PgJson.FieldsOf(part).TrueForAll(field => Field(whole, field.Name) is { } own && Contains(own, field.Value)),
        (JsonValueKind.Array, not JsonValueKind.Object) when isTop || part.ValueKind == JsonValueKind.Array =>
            AsItems(part).All(wanted => whole.EnumerateArray().Any(item => Contains(item, wanted))),
        _ => JsonElement.DeepEquals(whole, part),
    };

    private static string WithoutNulls(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => PgJson.Object(
            PgJson.FieldsOf(value).Where(field => field.Value.ValueKind != JsonValueKind.Null)
                .Select(field => (field.Name, WithoutNulls(field.Value))),
            isBinary: true),
        JsonValueKind.Array => PgJson.Array(AsItems(value).Select(WithoutNulls), isBinary: true),
        _ => value.GetRawText(),
    };

    /// <param name="line">A line break, and the indentation of the value.</param>
    private static string Pretty(JsonElement value, string line)
    {
        var inner = line + "    ";
        CallGuard.Reserve((int)Growth.Usual * Sizes.Of(inner));
        string Lines(IEnumerable<string> parts) => PgTextFunctions.Join(",", [.. parts.Select(part => inner + part)]) + line;
        return value.ValueKind switch
        {
            JsonValueKind.Object =>
                $"{{{Lines(PgJson.FieldsOf(value).Select(field => $"{PgJson.Quoted(field.Name)}: {Pretty(field.Value, inner)}"))}}}",
            JsonValueKind.Array => $"[{Lines(AsItems(value).Select(item => Pretty(item, inner)))}]",
            _ => value.GetRawText(),
        };
    }
}
