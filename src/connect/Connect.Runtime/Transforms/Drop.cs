using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Sets a whole key or value to null. A record without a value is a tombstone.</summary>
public abstract class Drop(bool isKey) : DataTransform(isKey)
{
    private const string Behavior = "schema.behavior";

    private string _behavior = "";

    public override ConfigDefinition Config { get; } =
    [
        new(Behavior, ConfigType.String, "Whether the schema is dropped too, is kept, must be optional, or is made optional.")
        {
            Default = "nullify",
            AllowedValues = ["nullify", "retain", "validate", "force_optional"],
        }
    ];

    public override void Start(ConfigValues config) => _behavior = config.GetString(Behavior).ToLowerInvariant();

    public override ConnectRecord Apply(ConnectRecord record)
    {
        if (_behavior == "nullify" || GetSchema(record) is not { } schema)
        {
            return ReplaceData(record, schema: null, data: null);
        }

        if (_behavior == "validate" && !schema.IsOptional)
        {
            throw new DataException($"{Behavior}=validate needs an optional schema, and this is {schema}.");
        }

        if (_behavior == "force_optional")
        {
            schema = DeriveSchema(schema, original => original.Optional());
        }

        return ReplaceData(record, schema, data: null);
    }
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("io.confluent.connect.transforms.Drop$Key")]
public sealed class DropKey() : Drop(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("io.confluent.connect.transforms.Drop$Value")]
public sealed class DropValue() : Drop(isKey: false);
