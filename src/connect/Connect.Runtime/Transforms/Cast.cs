using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Changes the type of fields, or of a whole key or value.</summary>
public abstract class Cast(bool isKey) : DataTransform(isKey)
{
    private const string Spec = "spec";
    private const string Purpose = "casting";

    private static readonly SchemaType[] Targets =
        [
            SchemaType.Int8, SchemaType.Int16, SchemaType.Int32, SchemaType.Int64, SchemaType.Float32, SchemaType.Float64, SchemaType.Boolean,
            SchemaType.String
        ];

    private readonly Dictionary<string, SchemaType> _fields = [];
    private SchemaType? _whole;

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
                if (_whole is not null)
                {
                    throw new ConfigException(
                        Spec, part,
                        "A type without a field casts the whole value, so it has to be the only entry");
                }

                _whole = TypeOf(part);
            }
            else if (pair.Length == 2)
            {
                _fields[pair[0]] = TypeOf(pair[1]);
            }
            else
            {
                throw new ConfigException(Spec, part, "Invalid mapping: it has the form field:type");
            }
        }

        var hasExactlyOneForm = _whole.HasValue != (_fields.Count > 0);
        if (!hasExactlyOneForm)
        {
            throw new ConfigException(Spec, config.Find(Spec), "It must name either one type for the whole value, or fields with their types");
        }
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var schema = SchemaOf(record);
        var data = DataOf(record);
        if (data is null)
        {
            return record;
        }

        if (_whole is { } type)
        {
            var castSchema = schema is null ? null : Derive(schema, old => Renamed(old, Retyped(old, type)));
            return With(record, castSchema, To(type, schema, data));
        }

        if (schema is null)
        {
            var map = AsMap(data, Purpose).ToDictionary();
            foreach (var (name, fieldType) in _fields)
            {
                map[name] = CastField(name, fieldType, null, map.GetValueOrDefault(name));
            }

            return With(record, null, map);
        }

        var outputSchema = Derive(schema, old => old with { Fields = [.. old.Fields.Select(RetypeIfListed)] });
        var input = AsStruct(data, Purpose);
        var result = new Struct(outputSchema);
        for (var i = 0; i < schema.Fields.Count; i++)
        {
            var field = schema.Fields[i];
            var value = ValueOf(input, i);
            if (_fields.TryGetValue(field.Name, out var fieldType))
            {
                value = CastField(field.Name, fieldType, field.Schema, value);
            }

            result[field.Name] = value;
        }

        return With(record, outputSchema, result);
    }

    private Field RetypeIfListed(Field field) =>
        _fields.TryGetValue(field.Name, out var type) ? field with { Schema = Retyped(field.Schema, type) } : field;

    private static object? CastField(string name, SchemaType type, Schema? schema, object? value)
    {
        try
        {
            return To(type, schema, value);
        }
        catch (DataException e)
        {
            throw InField(name, e);
        }
    }

    /// <summary>A time outside .NET's range is held as a number, so the schema decides whether it is written as a time.</summary>
    private static object? To(SchemaType type, Schema? schema, object? value)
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

    private static SchemaType TypeOf(string text)
    {
        if (!Enum.TryParse<SchemaType>(text.Trim(), ignoreCase: true, out var type) || !Targets.Contains(type))
        {
            throw new ConfigException(
                Spec, text.Trim(),
                $"The types to cast to are {string.Join(", ", Targets.Select(target => target.ToString().ToLowerInvariant()))}");
        }

        return type;
    }

    /// <summary>Keeps the old schema's metadata, except for a logical type, whose name would no longer be true.</summary>
    private static Schema Renamed(Schema old, Schema schema)
    {
        if (old.Name is LogicalTypes.Decimal or LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp)
        {
            return schema;
        }

        return schema with { Name = old.Name, Version = old.Version, Doc = old.Doc, Parameters = old.Parameters };
    }

    private static Schema Retyped(Schema old, SchemaType type) =>
        new(type) { IsOptional = old.IsOptional, Default = ValueCaster.To(type, old.Default) };
}

/// <summary>For keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.Cast$Key")]
public sealed class CastKey() : Cast(isKey: true);

/// <summary>For values.</summary>
[Plugin("org.apache.kafka.connect.transforms.Cast$Value")]
public sealed class CastValue() : Cast(isKey: false);
