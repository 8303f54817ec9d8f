using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Copies or moves fields into headers.</summary>
public abstract class HeaderFrom(bool isKey) : DataTransform(isKey)
{
    private const string Fields = "fields";
    private const string Headers = "headers";
    private const string Operation = "operation";
    private const string Move = "move";
    private const string Purpose = "making headers";

    private IReadOnlyList<string> _fields = [];
    private IReadOnlyList<string> _headers = [];
    private bool _removesFields;

    public override ConfigDefinition Config { get; } =
    [
        new(Fields, ConfigType.List, "The fields that become headers.")
        {
            IsRequired = true, Importance = ConfigImportance.High
        },
        new(Headers, ConfigType.List, "The header for each entry of 'fields': the first for the first, and so on.")
        {
            IsRequired = true, Importance = ConfigImportance.High
        },
        new(
            Operation,
            ConfigType.String,
            "Whether the fields also stay in the data (copy) or leave it (move).")
        {
            IsRequired = true, Importance = ConfigImportance.High, AllowedValues = [Move, "copy"],
        },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        _fields = config.GetList(Fields);
        _headers = config.GetList(Headers);
        _removesFields = config.GetString(Operation).Equals(Move, StringComparison.OrdinalIgnoreCase);
        if (_fields.Count != _headers.Count || _fields.Count == 0)
        {
            throw new ConfigException(
                $"'{Fields}' and '{Headers}' are read in pairs. Give at least one field, and one header for each.");
        }
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var schema = GetSchema(record);
        var data = GetData(record);
        if (schema is null)
        {
            return ApplyToMap(record, AsMap(data, Purpose));
        }

        return ApplyToStruct(record, schema, AsStruct(data, Purpose));
    }

    private ConnectRecord ApplyToMap(ConnectRecord record, IReadOnlyDictionary<object, object?> map)
    {
        var headers = _fields.Select((field, index) => new Header(_headers[index], null, map.GetValueOrDefault(field)));
        record = record with { Headers = [.. record.Headers, .. headers] };
        if (!_removesFields)
        {
            return record;
        }

        var remainder = map.Where(pair => pair.Key is not string name || !_fields.Contains(name)).ToDictionary();
        return ReplaceData(record, schema: null, remainder);
    }

    private ConnectRecord ApplyToStruct(ConnectRecord record, Schema schema, Struct input)
    {
        List<Header> headers = [.. record.Headers];
        for (var i = 0; i < _fields.Count; i++)
        {
            var fieldIndex = schema.IndexOf(_fields[i]);
            if (fieldIndex < 0)
            {
                throw new DataException($"{schema} has no field '{_fields[i]}'.");
            }

            headers.Add(new Header(_headers[i], schema.Fields[fieldIndex].Schema, GetFieldValue(input, fieldIndex)));
        }

        record = record with { Headers = headers.AsReadOnly() };
        if (!_removesFields)
        {
            return record;
        }

        var remainder = new Struct(
            DeriveSchema(
                schema, old => old with { Fields = [.. old.Fields.Where(field => !_fields.Contains(field.Name))] }));
        foreach (var field in remainder.Schema.Fields)
        {
            remainder[field.Name] = GetFieldValue(input, schema.IndexOf(field.Name));
        }

        return ReplaceData(record, remainder.Schema, remainder);
    }
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.HeaderFrom$Key")]
public sealed class HeaderFromKey() : HeaderFrom(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("org.apache.kafka.connect.transforms.HeaderFrom$Value")]
public sealed class HeaderFromValue() : HeaderFrom(isKey: false);
