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
    private bool _moves;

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
        (_fields, _headers, _moves) =
            (config.GetList(Fields), config.GetList(Headers), config.GetString(Operation).Equals(Move, StringComparison.OrdinalIgnoreCase));
        if (_fields.Count != _headers.Count || _fields.Count == 0)
        {
            throw new ConfigException($"'{Fields}' and '{Headers}' are read in pairs. Give at least one field, and one header for each.");
        }
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var schema = SchemaOf(record);
        var data = DataOf(record);
        if (schema is null)
        {
            var map = AsMap(data, Purpose);
            var headers = _fields.Select((field, index) => new Header(_headers[index], null, map.GetValueOrDefault(field)));
            record = record with { Headers = [.. record.Headers, .. headers] };
            return _moves ? With(record, null, map.Where(pair => pair.Key is not string name || !_fields.Contains(name)).ToDictionary()) : record;
        }

        var from = AsStruct(data, Purpose);
        record = record with
        {
            Headers =
            [
                .. record.Headers,
                .. _fields.Select((field, index) => schema.IndexOf(field) is var at and >= 0
                    ? new Header(_headers[index], schema.Fields[at].Schema, ValueOf(from, at))
                    : throw new DataException($"{schema} has no field '{field}'.")),
            ],
        };
        if (!_moves)
        {
            return record;
        }

        var rest = new Struct(Derive(schema, old => old with { Fields = [.. old.Fields.Where(field => !_fields.Contains(field.Name))] }));
        foreach (var field in rest.Schema.Fields)
        {
            rest[field.Name] = ValueOf(from, schema.IndexOf(field.Name));
        }

        return With(record, rest.Schema, rest);
    }
}

/// <summary>For keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.HeaderFrom$Key")]
public sealed class HeaderFromKey() : HeaderFrom(isKey: true);

/// <summary>For values.</summary>
[Plugin("org.apache.kafka.connect.transforms.HeaderFrom$Value")]
public sealed class HeaderFromValue() : HeaderFrom(isKey: false);
