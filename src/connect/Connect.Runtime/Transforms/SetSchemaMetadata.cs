using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Sets the name and the version of a schema.</summary>
public abstract class SetSchemaMetadata(bool isKey) : DataTransform(isKey)
{
    private const string Name = "schema.name";
    private const string Version = "schema.version";

    private string? _name;
    private int? _version;

    public override ConfigDefinition Config { get; } =
    [
        new(Name, ConfigType.String, "The name that the schema gets.") { Importance = ConfigImportance.High },
        new(Version, ConfigType.Int, "Schema version to set.") { Importance = ConfigImportance.High },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        _name = config.Find(Name);
        _version = config.Find(Version) is null ? null : config.GetInt(Version);
        if (_name is null && _version is null)
        {
            throw new ConfigException("There is nothing to change. Set schema.name, schema.version or both.");
        }
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var schema = GetSchema(record);
        var data = GetData(record);
        if (schema is null)
        {
            if (data is not null)
            {
                throw new DataException(
                    "The data has no schema whose name or version could be set. Use a converter that reads schemas.");
            }

            return record;
        }

        var outputSchema = DeriveSchema(
            schema, old => old with { Name = _name ?? old.Name, Version = _version ?? old.Version });
        if (data is not Struct input)
        {
            return ReplaceData(record, outputSchema, data);
        }

        var result = new Struct(outputSchema);
        for (var i = 0; i < schema.Fields.Count; i++)
        {
            result[schema.Fields[i].Name] = GetFieldValue(input, i);
        }

        return ReplaceData(record, outputSchema, result);
    }
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.SetSchemaMetadata$Key")]
public sealed class SetSchemaMetadataKey() : SetSchemaMetadata(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("org.apache.kafka.connect.transforms.SetSchemaMetadata$Value")]
public sealed class SetSchemaMetadataValue() : SetSchemaMetadata(isKey: false);
