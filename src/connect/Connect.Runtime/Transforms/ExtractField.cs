using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Replaces the whole key or value with one of its fields.</summary>
public abstract class ExtractField(bool isKey) : DataTransform(isKey)
{
    private const string Name = "field";
    private const string Syntax = "field.syntax.version";
    private const string Purpose = "field extraction";

    private IReadOnlyList<string> _path = [];

    public override ConfigDefinition Config { get; } =
    [
        new(Name, ConfigType.String, "Field name to extract.") { IsRequired = true },
        new(
            Syntax,
            ConfigType.String,
            "How the name of the field is read. V1 takes it as one name at the top level. V2 takes it as a path: dots separate names, and backticks "
                + "keep dots within one.")
        {
            Default = "V1", Importance = ConfigImportance.High, AllowedValues = ["V1", "V2"],
        },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        var isPath = config.GetString(Syntax).Equals("V2", StringComparison.OrdinalIgnoreCase);
        var field = config.GetString(Name);
        _path = isPath ? FieldPath.Parse(field) : [field];
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var schema = GetSchema(record);
        var data = GetData(record);
        if (schema is null)
        {
            foreach (var step in _path)
            {
                data = data is null ? null : AsMap(data, Purpose).GetValueOrDefault(step);
            }

            return ReplaceData(record, schema: null, data);
        }

        foreach (var step in _path)
        {
            var index = schema.IndexOf(step);
            if (index < 0)
            {
                throw new DataException($"The record has no field '{string.Join('.', _path)}' to extract.");
            }

            data = data is null ? null : GetFieldValue(AsStruct(data, Purpose), index);
            schema = schema.Fields[index].Schema;
        }

        return ReplaceData(record, schema, data);
    }
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.ExtractField$Key")]
public sealed class ExtractFieldKey() : ExtractField(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("org.apache.kafka.connect.transforms.ExtractField$Value")]
public sealed class ExtractFieldValue() : ExtractField(isKey: false);
