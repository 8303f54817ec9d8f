using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Connect.Api;

namespace Milena.Connectors.Jdbc;

/// <summary>Values for which columns have no type.</summary>
internal static class JsonText
{
    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static string Of(object? value) => NodeOf(value)?.ToJsonString(Readable) ?? "null";

    /// <summary>Gives a map without a schema, as JSON without one brings it, the fields that it has.</summary>
    public static object? WithFields(object? value)
    {
        if (value is not IReadOnlyDictionary<object, object?> map)
        {
            return value;
        }

        var fields = map.Select(one => (Name: Convert.ToString(one.Key, CultureInfo.InvariantCulture)!, Value: one.Value is Struct or IReadOnlyDictionary<object, object?> or IReadOnlyList<object?> ? Of(one.Value) : one.Value)).ToList();
        var result = new Struct(Schema.OfStruct(null, [.. fields.Select(field => new Field(field.Name, SchemaOf(field.Value).Optional()))]));
        foreach (var (name, one) in fields)
        {
            result[name] = one;
        }

        return result;
    }

    public static Schema SchemaOf(object? value) => value switch
    {
        bool => Schema.Boolean,
        sbyte => Schema.Int8,
        short => Schema.Int16,
        int => Schema.Int32,
        long => Schema.Int64,
        float => Schema.Float32,
        double => Schema.Float64,
        byte[] => Schema.Bytes,
        BigDecimal number => LogicalTypes.DecimalSchema(number.Scale),
        DateTime => LogicalTypes.TimestampSchema,
        DateOnly => LogicalTypes.DateSchema,
        TimeOnly => LogicalTypes.TimeSchema,
        _ => Schema.String,
    };

    private static JsonNode? NodeOf(object? value) => value switch
    {
        null => null,
        string text => JsonValue.Create(text),
        bool flag => JsonValue.Create(flag),
        byte[] bytes => JsonValue.Create(Convert.ToBase64String(bytes)),
        BigDecimal number => JsonNode.Parse(number.ToString()),
        DateTime time => JsonValue.Create(time.ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture)),
        DateOnly date => JsonValue.Create(date.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)),
        TimeOnly time => JsonValue.Create(time.ToString("HH:mm:ss.FFFFFFF", CultureInfo.InvariantCulture)),
        float number when !float.IsFinite(number) => JsonValue.Create(number.ToString(CultureInfo.InvariantCulture)),
        double number when !double.IsFinite(number) => JsonValue.Create(number.ToString(CultureInfo.InvariantCulture)),
        Struct one => new JsonObject(one.Schema.Fields.Select((field, index) => KeyValuePair.Create(field.Name, NodeOf(one[index])))),
        IReadOnlyDictionary<object, object?> map => new JsonObject(map.Select(one => KeyValuePair.Create(Convert.ToString(one.Key, CultureInfo.InvariantCulture)!, NodeOf(one.Value)))),
        IReadOnlyList<object?> list => new JsonArray([.. list.Select(NodeOf)]),
        _ => JsonNode.Parse(Convert.ToString(value, CultureInfo.InvariantCulture)!),
    };
}
