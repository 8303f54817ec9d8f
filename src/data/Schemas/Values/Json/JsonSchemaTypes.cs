using System.Globalization;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>
/// Maps a JSON Schema to a <see cref="DataType"/>, with the annotations that Confluent's converter writes.
/// </summary>
/// <remarks>
/// If a property or alternative has no equivalent type, the SQL mapping omits it, while the Connect mapping rejects the
/// schema. For SQL, a field is optional if its schema allows null, and a map's key is optional if the map is written as
/// a list of entries.
/// </remarks>
internal sealed class JsonSchemaTypes(TypeRules rules)
{
    private const int MaxQuotedLength = 200;

    private static readonly DataType StringType = new(DataKind.String);
    private static readonly JsonElement JsonNull = JsonSerializer.SerializeToElement<object?>(null);

    private readonly TypeNesting<JsonSchemaNode, DataType?> _nesting = new(rules);

    /// <summary>Whether properties that the schema does not require are optional.</summary>
    public bool IsOptionalUnlessRequired { get; init; }

    /// <summary>Reads a default from its JSON; null if types have no defaults.</summary>
    public Func<DataType, JsonElement, object?>? ReadDefault { get; init; }

    /// <exception cref="FormatException">Connect or SQL has no type for the schema.</exception>
    public DataType MapType(JsonSchemaNode node) => FindDataType(node) ?? throw CreateNoTypeError(node);

    private static int? ParseInteger(string? text) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static int? ReadIntegerKeyword(JsonData schema, string keyword) =>
        schema[keyword] is { Kind: JsonKind.Number } json ? ParseInteger(json.Text) : null;

    private static string TruncateForError(string text) =>
        text.Length > MaxQuotedLength ? $"{text[..MaxQuotedLength]}…" : text;

    private FormatException CreateNoTypeError(JsonSchemaNode node) =>
        new($"{rules.User} has no type for the JSON Schema {TruncateForError(JsonSchema.ToJsonText(node.Json))}.");

    /// <returns>Null for a type that SQL does not have.</returns>
    private DataType? FindDataType(JsonSchemaNode node)
    {
        var type = _nesting.GetOrCreateType(
            node, node.Json.TextOf("title") ?? "of the schema", () => CreateDataType(node));
        if (type is null && rules.IsConnect)
        {
            throw CreateNoTypeError(node);
        }

        return type;
    }

    private DataType? CreateDataType(JsonSchemaNode node)
    {
        var connectType = node.Json.TextOf(JsonSchemaNames.Type);
        return node.Kind switch
        {
            JsonSchemaKind.Boolean => ApplyAnnotations(node, new(DataKind.Boolean)),
            JsonSchemaKind.String when connectType == JsonSchemaNames.Bytes =>
                ApplyAnnotations(node, new(DataKind.Bytes)),
            JsonSchemaKind.String => ApplyAnnotations(node, StringType),
            JsonSchemaKind.Number => ApplyAnnotations(node, MapNumber(node, connectType)),
            JsonSchemaKind.Enum or JsonSchemaKind.Const =>
                ApplyAnnotations(node, MapEnumValues(node.Json["enum"]?.Items ?? [node.Json["const"]!])),
            JsonSchemaKind.Array => ApplyAnnotations(node, MapArray(node, connectType)),
            JsonSchemaKind.Object => ApplyAnnotations(node, MapObject(node, connectType)),
            JsonSchemaKind.AllOf => MapAllOf(node),
            JsonSchemaKind.AnyOf or JsonSchemaKind.OneOf => MapAlternatives(node),
            _ => null,
        };
    }

    /// <summary>
    /// For Connect, a logical type maps to its underlying type, which <see cref="ApplyAnnotations"/> then names.
    /// </summary>
    private DataType MapNumber(JsonSchemaNode node, string? connectType)
    {
        if (!rules.IsConnect && FindLogicalType(node.Json) is { } logicalType)
        {
            return logicalType;
        }

        var kind = connectType switch
        {
            "int8" or "int16" or "int32" or "int64" or "float32" or "float64" =>
                Enum.Parse<DataKind>(connectType, ignoreCase: true),
            JsonSchemaNames.Bytes when rules.IsConnect => DataKind.Bytes,
            _ when node.IsInteger => DataKind.Int64,
            _ => DataKind.Float64,
        };
        return new DataType(kind);
    }

    private static DataType? FindLogicalType(JsonData schema) => schema.TextOf("title") switch
    {
        ConnectNames.Decimal => CreateDecimalType(schema[JsonSchemaNames.Parameters]),
        ConnectNames.Date => new(DataKind.Date),
        ConnectNames.Time => new(DataKind.Time),
        ConnectNames.Timestamp => new(DataKind.Timestamp),
        _ => null,
    };

    private static DataType CreateDecimalType(JsonData? parameters) => new(DataKind.Decimal)
    {
        Precision = DataType.GetPrecisionOrDefault(ParseInteger(parameters?.TextOf(ConnectNames.Precision))),
        Scale = ParseInteger(parameters?.TextOf(ConnectNames.Scale)) ?? 0,
    };

    private static DataType? MapEnumValues(IReadOnlyList<JsonData> values)
    {
        var nonNullValues = values.Where(value => value.Kind != JsonKind.Null).ToList();
        var kinds = nonNullValues.Select(value => value.Kind).Distinct().ToList();
        var type = kinds switch
        {
            [JsonKind.Text] => CreateStringEnumType(nonNullValues),
            [JsonKind.Number] when nonNullValues.All(IsInt64) => new(DataKind.Int64),
            [JsonKind.Number] => new(DataKind.Float64),
            [JsonKind.Boolean] => new(DataKind.Boolean),
            _ => null,
        };
        var allowsNull = nonNullValues.Count < values.Count;
        return allowsNull ? type?.Optional() : type;
    }

    private static bool IsInt64(JsonData number) => long.TryParse(number.Text, CultureInfo.InvariantCulture, out _);

    private static DataType CreateStringEnumType(List<JsonData> values)
    {
        var parameters = new Dictionary<string, string> { [JsonSchemaNames.Enum] = "" };
        foreach (var value in values)
        {
            parameters.TryAdd($"{JsonSchemaNames.Enum}.{value.Text}", value.Text);
        }

        return StringType with { Parameters = parameters };
    }

    private DataType? MapArray(JsonSchemaNode node, string? connectType)
    {
        var items = node.GetNode(node.Json["items"]);
        if (connectType == JsonSchemaNames.Map && items.Json["properties"] is { } entry)
        {
            if (FindDataType(node.GetNode(entry[JsonSchemaNames.Key])) is not { } key
                || FindDataType(node.GetNode(entry[JsonSchemaNames.Value])) is not { } value)
            {
                return null;
            }

            var keyType = rules.IsConnect ? key : key.Optional();
            return new(DataKind.Map) { Key = keyType, Item = value };
        }

        return FindDataType(items) is { } item ? new(DataKind.List) { Item = item } : null;
    }

    /// <summary>
    /// An object with only additional properties is a map, because other serializers write dictionaries that way.
    /// </summary>
    private DataType? MapObject(JsonSchemaNode node, string? connectType)
    {
        var properties = node.Json["properties"]?.Members ?? [];
        var additional = node.Json["additionalProperties"];
        var hasOnlyAdditionalProperties = properties.Count == 0 && additional?.Kind == JsonKind.Object;
        if (connectType == JsonSchemaNames.Map || hasOnlyAdditionalProperties)
        {
            var valueType = FindDataType(node.GetNode(additional));
            return valueType is null ? null : new(DataKind.Map) { Key = StringType, Item = valueType };
        }

        var required = node.Json["required"]?.Items.Select(name => name.Text).ToHashSet() ?? [];
        var fields = new List<DataField>();
        foreach (var (name, schema) in SortByConnectIndex(properties))
        {
            var property = node.GetNode(schema);
            if (FindDataType(property) is { } type)
            {
                var isOptional = IsOptionalField(property, type, required.Contains(name));
                fields.Add(new DataField(name, type with { IsOptional = isOptional }));
            }
        }

        return new(DataKind.Struct) { Fields = [.. fields] };
    }

    /// <summary>A property without <c>connect.index</c> is sorted by its position in the schema.</summary>
    private static IEnumerable<KeyValuePair<string, JsonData>> SortByConnectIndex(
        OrderedDictionary<string, JsonData> properties)
    {
        return properties.Index()
            .OrderBy(entry => ReadIntegerKeyword(entry.Item.Value, JsonSchemaNames.Index) ?? entry.Index)
            .Select(entry => entry.Item);
    }

    private bool IsOptionalField(JsonSchemaNode property, DataType type, bool isRequired)
    {
        if (!rules.IsConnect)
        {
            return new JsonValidation("null".Length).IsValid(property.Rule, JsonNull);
        }

        var canBeOmitted = IsOptionalUnlessRequired && !isRequired;
        return type.IsOptional || canBeOmitted;
    }

    /// <summary>
    /// Maps <c>allOf</c>, which usually combines a type with its bounds, or an object with the object that it extends.
    /// </summary>
    private DataType? MapAllOf(JsonSchemaNode node)
    {
        var parts = node.Parts.Where(
            part => part.Kind is not (JsonSchemaKind.Any or JsonSchemaKind.Not or JsonSchemaKind.Conditional)).ToList();
        if (parts.Find(part => part.Kind is JsonSchemaKind.Enum) is { } enumPart)
        {
            return FindDataType(enumPart);
        }

        var types = parts.Select(FindDataType).OfType<DataType>().ToList();
        var families = types.Select(GetTypeFamily).Distinct().ToList();
        if (families.Count != 1)
        {
            return null;
        }

        if (families[0] != DataKind.Struct)
        {
            return types[0];
        }

        var mergedFields = types.SelectMany(type => type.Fields).DistinctBy(field => field.Name);
        return types[^1] with { Fields = [.. mergedFields] };

        // Parts can be combined only within one family. Connect counts a choice as a struct. SQL puts all scalar
        // kinds into one family, represented by String, and then uses the first part's type.
        DataKind GetTypeFamily(DataType type) => type.Kind switch
        {
            DataKind.Choice when rules.IsConnect => DataKind.Struct,
            < DataKind.List when !rules.IsConnect => DataKind.String,
            var kind => kind,
        };
    }

    private DataType? MapAlternatives(JsonSchemaNode node)
    {
        var types = node.Parts.Where(part => part.Kind != JsonSchemaKind.Null)
            .Select(FindDataType)
            .OfType<DataType>()
            .ToList();
        var type = types.Count switch
        {
            0 when !rules.IsConnect => null,
            1 => types[0],
            _ => ApplyAnnotations(node, CreateChoiceType(types)),
        };
        var allowsNull = node.Parts.Any(part => part.Kind == JsonSchemaKind.Null);
        return allowsNull ? type?.Optional() : type;
    }

    private static DataType CreateChoiceType(List<DataType> alternatives)
    {
        var fields = alternatives.Select(
            (type, i) => new DataField($"{JsonSchemaNames.OneOf}.field.{i}", type.Optional()));
        return new DataType(DataKind.Choice) { Name = JsonSchemaNames.OneOf, Fields = [.. fields] };
    }

    private DataType? ApplyAnnotations(JsonSchemaNode node, DataType? type)
    {
        if (type is null)
        {
            return type;
        }

        var json = node.Json;
        var parameters = type.Parameters;
        if (json[JsonSchemaNames.Parameters] is { Kind: JsonKind.Object } declaredParameters)
        {
            parameters = declaredParameters.Members.ToDictionary(member => member.Key, member => member.Value.Text);
        }

        var annotated = type with
        {
            Name = type.Name ?? json.TextOf("title"),
            Version = ReadIntegerKeyword(json, JsonSchemaNames.Version),
            Doc = json.TextOf("description"),
            Parameters = parameters,
        };
        if (json["default"] is not { Kind: not JsonKind.Null } defaultJson || ReadDefault is not { } readDefault)
        {
            return annotated;
        }

        return annotated with
        {
            Default = () => readDefault(annotated, JsonElement.Parse(JsonSchema.ToJsonText(defaultJson))),
        };
    }
}
