using System.Globalization;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Reads and writes the schemas that Connect's <c>JsonConverter</c> puts into each record.</summary>
internal static class ConnectJsonSchema
{
    private static readonly Dictionary<DataKind, (string Type, string? Name)> Spellings = new()
    {
        [DataKind.Boolean] = ("boolean", null),
        [DataKind.Int8] = ("int8", null),
        [DataKind.Int16] = ("int16", null),
        [DataKind.Int32] = ("int32", null),
        [DataKind.Int64] = ("int64", null),
        [DataKind.Float32] = ("float", null),
        [DataKind.Float64] = ("double", null),
        [DataKind.String] = ("string", null),
        [DataKind.Bytes] = ("bytes", null),
        [DataKind.Decimal] = ("bytes", ConnectNames.Decimal),
        [DataKind.Date] = ("int32", ConnectNames.Date),
        [DataKind.Time] = ("int32", ConnectNames.Time),
        [DataKind.Timestamp] = ("int64", ConnectNames.Timestamp),
        [DataKind.List] = ("array", null),
        [DataKind.Map] = ("map", null),
        [DataKind.Struct] = ("struct", null),
    };

    private static readonly Dictionary<(string? Type, string? Name), DataKind> Kinds =
        Spellings.ToDictionary(entry => ((string?)entry.Value.Type, entry.Value.Name), entry => entry.Key);

    /// <returns>Null if the JSON is not such a schema.</returns>
    public static DataType? TryRead(JsonElement json)
    {
        var typeName = FindText(json, "type");
        var name = FindText(json, "name");
        if (!Kinds.TryGetValue((typeName, name), out var kind) && !Kinds.TryGetValue((typeName, null), out kind))
        {
            return null;
        }

        var parameters = ReadParameters(json);
        var type = new DataType(kind)
        {
            Name = name,
            Parameters = parameters,
            Precision = DataType.GetPrecisionOrDefault(FindInteger(parameters, ConnectNames.Precision)),
            Scale = FindInteger(parameters, ConnectNames.Scale) ?? 0,
        };
        return kind switch
        {
            DataKind.List => TryReadMember(json, "items") is { } item ? type with { Item = item } : null,
            DataKind.Map => TryAddEntryTypes(type, json),
            DataKind.Struct => TryAddFields(type, json),
            _ => type,
        };
    }

    /// <summary>Writes what is needed to read values of the type. Maps and unions are not supported.</summary>
    public static string Write(DataType type) => JsonWriting.ToText(json => Write(json, type, field: null));

    private static void Write(Utf8JsonWriter json, DataType type, string? field)
    {
        var spelling = Spellings[type.Kind];
        json.WriteStartObject();
        json.WriteUnlessNull("field", field);
        json.WriteString("type", spelling.Type);
        json.WriteUnlessNull("name", spelling.Name ?? type.Name);
        var scale = type.Kind == DataKind.Decimal ? type.Scale : (LogicalTypes.Find(type) as UnscaledDecimal)?.Scale;
        if (scale is { } places)
        {
            json.WriteStartObject("parameters");
            json.WriteString(ConnectNames.Scale, places.ToString(CultureInfo.InvariantCulture));
            json.WriteEndObject();
        }

        if (type.Kind == DataKind.List)
        {
            json.WritePropertyName("items");
            Write(json, type.Item!, field: null);
        }

        if (type.Kind == DataKind.Struct)
        {
            json.WriteStartArray("fields");
            foreach (var member in type.Fields)
            {
                Write(json, member.Type, member.Name);
            }

            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    private static DataType? TryReadMember(JsonElement json, string name) =>
        json.TryGetProperty(name, out var member) ? TryRead(member) : null;

    /// <remarks>A map with other keys is written as a list of pairs, which no CDC source does.</remarks>
    private static DataType? TryAddEntryTypes(DataType map, JsonElement json)
    {
        var key = TryReadMember(json, "keys");
        var value = TryReadMember(json, "values");
        return key?.Kind == DataKind.String && value is not null ? map with { Key = key, Item = value } : null;
    }

    private static DataType? TryAddFields(DataType type, JsonElement json)
    {
        if (!json.TryGetProperty("fields", out var members) || members.ValueKind != JsonValueKind.Array)
        {
            return null;
        }

        var fields = new List<DataField>();
        foreach (var member in members.EnumerateArray())
        {
            if (FindText(member, "field") is not { } name || TryRead(member) is not { } fieldType)
            {
                return null;
            }

            fields.Add(new DataField(name, fieldType));
        }

        return type with { Fields = fields };
    }

    private static Dictionary<string, string> ReadParameters(JsonElement json)
    {
        var parameters = new Dictionary<string, string>();
        if (json.TryGetProperty("parameters", out var members) && members.ValueKind == JsonValueKind.Object)
        {
            foreach (var member in members.EnumerateObject())
            {
                parameters[member.Name] = member.Value.ToString();
            }
        }

        return parameters;
    }

    private static int? FindInteger(Dictionary<string, string> parameters, string name) =>
        int.TryParse(parameters.GetValueOrDefault(name), CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string? FindText(JsonElement json, string name)
    {
        if (json.ValueKind != JsonValueKind.Object || !json.TryGetProperty(name, out var member))
        {
            return null;
        }

        return member.ValueKind == JsonValueKind.String ? member.GetString() : null;
    }
}
