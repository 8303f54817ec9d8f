using Milena.Schemas;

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

    /// <summary>A struct as an object.</summary>
    Fields,

    /// <summary>One of several types, without a tag. In SQL it is a STRUCT with one field per type.</summary>
    Choice,
}

/// <param name="Parts">
/// The item shape of a list, the key and value shapes of a map, or the field shapes of a struct.
/// </param>
internal sealed record JsonShape(SqlType Type, JsonForm Form = JsonForm.Value, params IReadOnlyList<JsonShape> Parts)
{
    /// <summary>Whether the schema allows null for the field. If not, a field without a value is omitted.</summary>
    public bool AcceptsNull { get; init; } = true;

    /// <summary>How a decimal is read if it is written as Base64, as Connect's converters do by default.</summary>
    public UnscaledDecimal? Base64 { get; init; }
}

/// <summary>Creates and caches the <see cref="JsonShape"/> of each type in one schema.</summary>
internal sealed class JsonShapes
{
    /// <summary>
    /// A type with fields is keyed by its field list, so that its optional and required variants share one entry. Other
    /// types are keyed by the type itself.
    /// </summary>
    private readonly Dictionary<object, JsonShape> _shapeCache = new(ReferenceEqualityComparer.Instance);

    public JsonShape GetOrCreateShape(DataType type)
    {
        var key = type.Fields.Count > 0 ? type.Fields : (object)type;
        if (!_shapeCache.TryGetValue(key, out var shape))
        {
            shape = CreateShape(type);
            _shapeCache[key] = shape;
        }

        return shape;
    }

    private JsonShape CreateShape(DataType type)
    {
        switch (type.Kind)
        {
            case DataKind.List:
                var item = GetOrCreateShape(type.Item!);
                return new JsonShape(new ArrayType(item.Type), JsonForm.List, item);
            case DataKind.Map:
                var key = GetOrCreateShape(type.Key!);
                var value = GetOrCreateShape(type.Item!);
                var mapForm = type.Key!.IsOptional ? JsonForm.Pairs : JsonForm.Members;
                return new JsonShape(new MapType(key.Type, value.Type), mapForm, key, value);
            case DataKind.Struct or DataKind.Choice:
                var fieldTypes = type.Fields.Select(field => (field.Name, GetOrCreateShape(field.Type).Type));
                var fieldShapes = type.Fields.Select(
                    field => GetOrCreateShape(field.Type) with { AcceptsNull = field.Type.IsOptional });
                var structForm = type.Kind == DataKind.Struct ? JsonForm.Fields : JsonForm.Choice;
                return new JsonShape(new StructType([.. fieldTypes]), structForm, [.. fieldShapes]);
            case DataKind.Decimal:
                var digits = LogicalTypes.ToDecimalType(type.Precision, type.Scale);
                return new JsonShape(digits) { Base64 = new UnscaledDecimal(type.Scale) };
            default:
                return new JsonShape(SqlForm.ToSqlType(type));
        }
    }
}
