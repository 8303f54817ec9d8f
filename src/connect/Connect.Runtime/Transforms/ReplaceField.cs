using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Removes fields, keeps only some, or renames them.</summary>
public abstract class ReplaceField(bool isKey) : DataTransform(isKey)
{
    private const string Exclude = "exclude";
    private const string Include = "include";
    private const string Renames = "renames";
    private const string Purpose = "field replacement";

    private readonly Dictionary<string, string> _renames = [];
    private IReadOnlyList<string> _excluded = [];
    private IReadOnlyList<string> _included = [];

    public override ConfigDefinition Config { get; } =
    [
        new(Exclude, ConfigType.List, "The fields that are dropped, even if 'include' names them.") { Default = "" },
        new(Include, ConfigType.List, "The fields that are kept. Left empty, all are.") { Default = "" },
        new(Renames, ConfigType.List, "New names for fields, as old:new with commas in between.") { Default = "" },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        _excluded = config.GetList(Exclude);
        _included = config.GetList(Include);
        foreach (var pair in config.GetList(Renames))
        {
            if (pair.Split(':', StringSplitOptions.TrimEntries) is not [var oldName, { Length: > 0 } newName])
            {
                throw new ConfigException(Renames, pair, "A renaming has the form old:new");
            }

            _renames[oldName] = newName;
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

        if (schema is null)
        {
            var map = new Dictionary<object, object?>();
            foreach (var (key, value) in AsMap(data, Purpose))
            {
                if (key is not string name)
                {
                    map[key] = value;
                }
                else if (IsKept(name))
                {
                    map[GetOutputName(name)] = value;
                }
            }

            return ReplaceData(record, schema: null, map);
        }

        var input = AsStruct(data, Purpose);
        var result = new Struct(DeriveSchema(schema, CreateOutputSchema));
        for (var i = 0; i < schema.Fields.Count; i++)
        {
            if (IsKept(schema.Fields[i].Name))
            {
                result[GetOutputName(schema.Fields[i].Name)] = GetFieldValue(input, i);
            }
        }

        return ReplaceData(record, result.Schema, result);
    }

    private Schema CreateOutputSchema(Schema input)
    {
        var fields = input.Fields
            .Where(field => IsKept(field.Name))
            .Select(field => field with { Name = GetOutputName(field.Name) });
        return input with { Fields = [.. fields] };
    }

    private bool IsKept(string name)
    {
        var isIncluded = _included.Count == 0 || _included.Contains(name);
        return isIncluded && !_excluded.Contains(name);
    }

    private string GetOutputName(string name) => _renames.GetValueOrDefault(name, name);
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.ReplaceField$Key")]
public sealed class ReplaceFieldKey() : ReplaceField(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("org.apache.kafka.connect.transforms.ReplaceField$Value")]
public sealed class ReplaceFieldValue() : ReplaceField(isKey: false);
