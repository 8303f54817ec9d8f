using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Changes the type of fields, or of a whole key or value.</summary>
public abstract class Cast(bool isKey) : DataTransform(isKey)
{
    private const string Spec = "spec";
    private const string Purpose = "casting";

    private static readonly SchemaType[] TargetTypes =
        [
            SchemaType.Int8, SchemaType.Int16, SchemaType.Int32, SchemaType.Int64, SchemaType.Float32,
            SchemaType.Float64, SchemaType.Boolean,
            SchemaType.String
        ];

    private readonly Dictionary<string, SchemaType> _fieldTypes = [];
    private SchemaType? _wholeValueType;

    public override ConfigDefinition Config { get; } =
    [
        new(
            Spec,
            ConfigType.List,
            "What to cast: one type for the whole key or value, or pairs such as age:int32,price:float64 for its fields. A type is boolean, string, "
                + "float32, float64, or int8 to int64. Bytes can become only a string.")
        {
            IsRequired = true, Importance = ConfigImportance.High,
        },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        foreach (var part in config.GetList(Spec))
        {
            var pair = part.Split(':', StringSplitOptions.TrimEntries);
            if (pair.Length == 1)
            {
                if (_wholeValueType is not null)
                {
                    throw new ConfigException(
                        Spec, part,
                        "A type without a field casts the whole value, so it has to be the only entry");
                }

                _wholeValueType = ParseTargetType(part);
            }
            else if (pair.Length == 2)
            {
                _fieldTypes[pair[0]] = ParseTargetType(pair[1]);
            }
            else
            {
                throw new ConfigException(Spec, part, "Invalid mapping: it has the form field:type");
            }
        }

        var hasExactlyOneForm = _wholeValueType.HasValue != (_fieldTypes.Count > 0);
        if (!hasExactlyOneForm)
        {
            throw new ConfigException(
                Spec,
                config.Find(Spec),
                "It must name either one type for the whole value, or fields with their types");
        }
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var schema = GetSchema(record);
        var data = GetData(record);
        if (data is null)
        {
            return record;
        }

        if (_wholeValueType is { } type)
        {
            var castSchema = schema is null
                ? null
                : DeriveSchema(schema, old => CopyMetadata(old, ChangeSchemaType(old, type)));
            return ReplaceData(record, castSchema, CastToType(type, schema, data));
        }

        if (schema is null)
        {
            var map = AsMap(data, Purpose).ToDictionary();
            foreach (var (name, fieldType) in _fieldTypes)
            {
                map[name] = CastField(name, fieldType, schema: null, map.GetValueOrDefault(name));
            }

            return ReplaceData(record, schema: null, map);
        }

        var outputSchema = DeriveSchema(schema, old => old with { Fields = [.. old.Fields.Select(RetypeIfListed)] });
        var input = AsStruct(data, Purpose);
        var result = new Struct(outputSchema);
        for (var i = 0; i < schema.Fields.Count; i++)
        {
            var field = schema.Fields[i];
            var value = GetFieldValue(input, i);
            if (_fieldTypes.TryGetValue(field.Name, out var fieldType))
            {
                value = CastField(field.Name, fieldType, field.Schema, value);
            }

            result[field.Name] = value;
        }

        return ReplaceData(record, outputSchema, result);
    }

    private Field RetypeIfListed(Field field) =>
        _fieldTypes.TryGetValue(field.Name, out var type)
            ? field with { Schema = ChangeSchemaType(field.Schema, type) }
            : field;

    private static object? CastField(string name, SchemaType type, Schema? schema, object? value)
    {
        try
        {
            return CastToType(type, schema, value);
        }
        catch (DataException e)
        {
            throw CreateFieldError(name, e);
        }
    }

    /// <summary>
    /// Casts a value. A date or time outside .NET's range is held as a number, so a cast to string uses the schema to
    /// recognize it and format it as a time.
    /// </summary>
    private static object? CastToType(SchemaType type, Schema? schema, object? value)
    {
        if (type != SchemaType.String || !LogicalTypes.IsWide(schema, value))
        {
            return ValueCaster.To(type, value);
        }

        if (WideTime.Of(schema, value) is not { } time)
        {
            // The end of the day is the only time of day that is held as a number.
            return "24:00:00.000Z";
        }

        var isDate = value is int;
        return time.ToString(isDate ? "" : $"'T'{JavaText.TimeFormat}");
    }

    private static SchemaType ParseTargetType(string text)
    {
        if (!Enum.TryParse<SchemaType>(text.Trim(), ignoreCase: true, out var type) || !TargetTypes.Contains(type))
        {
            throw new ConfigException(
                Spec, text.Trim(),
                $"The types to cast to are {string.Join(", ", TargetTypes.Select(target => target.ToString().ToLowerInvariant()))}");
        }

        return type;
    }

    /// <summary>
    /// Keeps the old schema's metadata, except for a logical type, whose name would no longer be true.
    /// </summary>
    private static Schema CopyMetadata(Schema old, Schema schema)
    {
        if (old.Name is LogicalTypes.Decimal or LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp)
        {
            return schema;
        }

        return schema with { Name = old.Name, Version = old.Version, Doc = old.Doc, Parameters = old.Parameters };
    }

    private static Schema ChangeSchemaType(Schema old, SchemaType type) =>
        new(type) { IsOptional = old.IsOptional, Default = ValueCaster.To(type, old.Default) };
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.Cast$Key")]
public sealed class CastKey() : Cast(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("org.apache.kafka.connect.transforms.Cast$Value")]
public sealed class CastValue() : Cast(isKey: false);
