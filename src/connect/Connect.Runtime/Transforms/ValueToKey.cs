using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Builds a record's key from selected fields of its value.</summary>
[Plugin("org.apache.kafka.connect.transforms.ValueToKey")]
public sealed class ValueToKey() : DataTransform(isKey: false)
{
    private const string Fields = "fields";
    private const string Purpose = "making a key";

    private IReadOnlyList<string> _fields = [];

    public override ConfigDefinition Config { get; } =
    [
        new(Fields, ConfigType.List, "The fields of the value that make up the new key.")
        {
            IsRequired = true, Importance = ConfigImportance.High, FindProblem = NonEmpty.FindProblem
        },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        _fields = [.. config.GetList(Fields).Distinct()];
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        if (record.ValueSchema is not { } schema)
        {
            var map = AsMap(record.Value, Purpose);
            return record with
            {
                KeySchema = null,
                Key = _fields.ToDictionary(field => (object)field, map.GetValueOrDefault),
            };
        }

        var value = AsStruct(record.Value, Purpose);
        var key = new Struct(DeriveSchema(schema, CreateKeySchema));
        foreach (var field in _fields)
        {
            key[field] = GetFieldValue(value, schema.IndexOf(field));
        }

        return record with { KeySchema = key.Schema, Key = key };
    }

    private Schema CreateKeySchema(Schema valueSchema)
    {
        var keyFields = _fields.Select(
            field => valueSchema.FieldOf(field) ?? throw new DataException($"The value has no field '{field}'."));
        return Schema.OfStruct(name: null, [.. keyFields]);
    }
}
