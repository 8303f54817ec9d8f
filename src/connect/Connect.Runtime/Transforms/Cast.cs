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
            else
            {
                _fields[pair[0]] = pair.Length == 2
                    ? TypeOf(pair[1])
                    : throw new ConfigException(Spec, part, "Invalid mapping: it has the form field:type");
            }
        }

        if (_whole.HasValue == (_fields.Count > 0))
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
            return With(record, schema is null ? null : Derive(schema, old => Renamed(old, Retyped(old, type))), To(type, schema, data));
        }

        if (schema is null)
        {
            var map = AsMap(data, Purpose).ToDictionary();
            foreach (var (name, to) in _fields)
            {
                map[name] = CastField(name, to, null, map.GetValueOrDefault(name));
            }

            return With(record, null, map);
        }

        var casted = Derive(schema, old => old with { Fields = [.. old.Fields.Select(RetypeIfListed)] });
        var from = AsStruct(data, Purpose);
        var result = new Struct(casted);
        for (var i = 0; i < schema.Fields.Count; i++)
        {
            var name = schema.Fields[i].Name;
            result[name] = _fields.TryGetValue(name, out var to) ? CastField(name, to, schema.Fields[i].Schema, ValueOf(from, i)) : ValueOf(from, i);
        }

        return With(record, casted, result);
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
    private static object? To(SchemaType type, Schema? schema, object? value) => type == SchemaType.String && LogicalTypes.IsWide(schema, value)
        ? WideTime.Of(schema, value)?.ToString(value is int ? "" : $"'T'{JavaText.TimeFormat}") ?? "24:00:00.000Z"
        : ValueCaster.To(type, value);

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
    private static Schema Renamed(Schema old, Schema schema) =>
        old.Name is LogicalTypes.Decimal or LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp
            ? schema
            : schema with { Name = old.Name, Version = old.Version, Doc = old.Doc, Parameters = old.Parameters };

    private static Schema Retyped(Schema old, SchemaType type) =>
        new(type) { IsOptional = old.IsOptional, Default = old.Default is null ? null : ValueCaster.To(type, old.Default) };
}

/// <summary>For keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.Cast$Key")]
public sealed class CastKey() : Cast(isKey: true);

/// <summary>For values.</summary>
[Plugin("org.apache.kafka.connect.transforms.Cast$Value")]
public sealed class CastValue() : Cast(isKey: false);
