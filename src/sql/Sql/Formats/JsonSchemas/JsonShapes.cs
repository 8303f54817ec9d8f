using System.Globalization;
using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Types;

namespace Milena.Sql.Formats;

/// <summary>How a value is represented in JSON.</summary>
internal enum JsonForm
{
    Value,
    List,

    /// <summary>A map as an object.</summary>
    Members,

    /// <summary>A map as a list of objects with a key and a value. In this form, keys may be null.</summary>
    Pairs,
    Fields,

    /// <summary>One of several types, without a tag. In SQL it is a STRUCT with one field per type.</summary>
    Choice,
}

/// <param name="Parts">The item shape of a list, the key and value shapes of a map, or the field shapes of a struct.</param>
internal sealed record JsonShape(SqlType Type, JsonForm Form = JsonForm.Value, params IReadOnlyList<JsonShape> Parts)
{
    /// <summary>Whether the schema allows null for the field. If not, a field without a value is omitted.</summary>
    public bool TakesNull { get; init; } = true;
}

/// <summary>Maps a JSON Schema to SQL types, using the annotations that Confluent's converters put in schemas.</summary>
internal sealed class JsonShapes
{
    public const string Index = "connect.index";
    public const string ConnectType = "connect.type";
    public const string Parameters = "connect.parameters";
    public const string Map = "map";
    public const string Bytes = "bytes";
    public const string Key = "key";
    public const string Value = "value";

    private const string OneOf = "io.confluent.connect.json.OneOf";

    private static readonly JsonElement Null = JsonSerializer.SerializeToElement<object?>(null);

    private readonly TypeNesting<JsonSchemaNode, JsonShape?> _parts = new(SqlForm.Instance.Rules);

    /// <exception cref="FormatException">SQL has no such type.</exception>
    public JsonShape Of(JsonSchemaNode node) =>
        Find(node) ?? throw new FormatException($"SQL has no type for the JSON Schema {Short(JsonSchema.TextOf(node.Json))}.");

    private static string Short(string text) => text.Length > 200 ? $"{text[..200]}…" : text;

    /// <summary>Null for a type that SQL does not have.</summary>
    private JsonShape? Find(JsonSchemaNode node) => _parts.Find(node, node.Json.TextOf("title") ?? "of the schema", () => Make(node));

    private JsonShape? Make(JsonSchemaNode node)
    {
        var mark = node.Json.TextOf(ConnectType);
        switch (node.Kind)
        {
            case JsonSchemaKind.Boolean:
                return new JsonShape(SqlType.Boolean);
            case JsonSchemaKind.String:
                return new JsonShape(mark == Bytes ? SqlType.Bytes : SqlType.String);
            case JsonSchemaKind.Number:
                return new JsonShape(OfNumber(node, mark));
            case JsonSchemaKind.Enum or JsonSchemaKind.Const:
                return OfValues(node.Json["enum"]?.Items ?? [node.Json["const"]!]);
            case JsonSchemaKind.Array:
                return OfArray(node, mark);
            case JsonSchemaKind.Object:
                return OfObject(node, mark);
            case JsonSchemaKind.AllOf:
                return OfAll(node);
            case JsonSchemaKind.AnyOf or JsonSchemaKind.OneOf:
                return OfAlternatives(node);
            default:
                return null;
        }
    }

    private static SqlType OfNumber(JsonSchemaNode node, string? mark) => (node.Json.TextOf("title"), mark) switch
    {
        (ConnectNames.Decimal, _) =>
            new DecimalType(DataType.PrecisionOf(NumberOf(node, ConnectNames.Precision)), NumberOf(node, ConnectNames.Scale) ?? 0),
        (ConnectNames.Date, _) => SqlType.Date,
        (ConnectNames.Time, _) => SqlType.Time,
        (ConnectNames.Timestamp, _) => SqlType.Timestamp,
        (_, "int8" or "int16" or "int32") => SqlType.Integer,
        (_, "int64") => SqlType.Bigint,
        (_, "float32") => FloatType.Instance,
        (_, "float64") => SqlType.Double,
        _ => node.IsInteger ? SqlType.Bigint : SqlType.Double,
    };

    private static int? NumberOf(JsonSchemaNode node, string parameter) =>
        int.TryParse(node.Json[Parameters]?.TextOf(parameter), CultureInfo.InvariantCulture, out var number) ? number : null;

    private static JsonShape? OfValues(IReadOnlyList<JsonData> allowed)
    {
        var kinds = allowed.Where(value => value.Kind != JsonKind.Null).Select(value => value.Kind).Distinct().ToList();
        return kinds switch
        {
            [JsonKind.Text] => new JsonShape(SqlType.String),
            [JsonKind.Boolean] => new JsonShape(SqlType.Boolean),
            [JsonKind.Number] => new JsonShape(
                allowed.All(value => value.Kind == JsonKind.Null || long.TryParse(value.Text, CultureInfo.InvariantCulture, out _))
                    ? SqlType.Bigint
                    : SqlType.Double),
            _ => null,
        };
    }

    private JsonShape? OfArray(JsonSchemaNode node, string? mark)
    {
        var items = node.At(node.Json["items"]);
        if (mark == Map && items.Json["properties"] is { } pair)
        {
            return Find(node.At(pair[Key])) is { } key && Find(node.At(pair[Value])) is { } value
                ? new JsonShape(new MapType(key.Type, value.Type), JsonForm.Pairs, key, value)
                : null;
        }

        return Find(items) is { } item ? new JsonShape(new ArrayType(item.Type), JsonForm.List, item) : null;
    }

    /// <summary>An object with only additional properties is a map, because other serializers write dictionaries in this way.</summary>
    private JsonShape? OfObject(JsonSchemaNode node, string? mark)
    {
        var properties = node.Json["properties"]?.Members;
        if (mark == Map || (properties is null or { Count: 0 } && node.Json["additionalProperties"]?.Kind == JsonKind.Object))
        {
            return Find(node.At(node.Json["additionalProperties"])) is { } value
                ? new JsonShape(new MapType(SqlType.String, value.Type), JsonForm.Members, new JsonShape(SqlType.String), value)
                : null;
        }

        // The members of a JSON object are unordered, but STRUCT fields are ordered. Use `connect.index` if it is present.
        var fields = (properties ?? []).Select((one, place) => (Place: PlaceOf(one.Value) ?? place, Name: one.Key, Shape: Find(node.At(one.Value))))
            .Where(field => field.Shape is not null).OrderBy(field => field.Place).ToList();
        return new JsonShape(
            new StructType([.. fields.Select(field => (field.Name, field.Shape!.Type))]),
            JsonForm.Fields,
            [.. fields.Select(field => field.Shape! with { TakesNull = TakesNull(properties![field.Name]) })]);

        bool TakesNull(JsonData property) => new JsonValidation(length: 4).IsValid(node.At(property).Rule, Null);
    }

    private static int? PlaceOf(JsonData schema) =>
        schema[Index] is { Kind: JsonKind.Number } index && int.TryParse(index.Text, CultureInfo.InvariantCulture, out var place) ? place : null;

    /// <summary>Maps <c>allOf</c>, which is usually a type with its bounds, or an object with the object that it extends.</summary>
    private JsonShape? OfAll(JsonSchemaNode node)
    {
        var parts = node.Parts.Where(part => part.Kind is not (JsonSchemaKind.Any or JsonSchemaKind.Not or JsonSchemaKind.Conditional)).ToList();
        if (parts.Find(part => part.Kind is JsonSchemaKind.Enum) is { } values)
        {
            return Find(values);
        }

        var shapes = parts.Select(Find).OfType<JsonShape>().ToList();
        if (shapes.Count == 0 || shapes.Exists(shape => shape.Form != shapes[0].Form))
        {
            return null;
        }

        if (shapes[0].Form != JsonForm.Fields)
        {
            return shapes[0];
        }

        var fields = shapes.SelectMany(shape => ((StructType)shape.Type).Fields.Zip(shape.Parts)).DistinctBy(field => field.First.Name).ToList();
        return new JsonShape(new StructType([.. fields.Select(field => field.First)]), JsonForm.Fields, [.. fields.Select(field => field.Second)]);
    }

    private JsonShape? OfAlternatives(JsonSchemaNode node)
    {
        var alternatives = node.Parts.Where(part => part.Kind != JsonSchemaKind.Null).Select(Find).OfType<JsonShape>().ToList();
        return alternatives.Count <= 1
            ? alternatives.FirstOrDefault()
            : new JsonShape(new StructType([.. alternatives.Select((one, i) => ($"{OneOf}.field.{i}", one.Type))]), JsonForm.Choice, alternatives);
    }
}
