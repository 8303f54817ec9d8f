using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Wraps a whole key or value in a struct or map with one field.</summary>
public abstract class HoistField(bool isKey) : DataTransform(isKey)
{
    private const string Name = "field";

    private string _name = "";

    public override ConfigDefinition Config { get; } =
    [
        new(Name, ConfigType.String, "The key or value is wrapped in a struct or map, as a field with this name.")
        {
            IsRequired = true,
            FindProblem = NonEmpty.FindProblem
        }
    ];

    public override void Start(ConfigValues config) => _name = config.GetString(Name);

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var data = GetData(record);
        if (GetSchema(record) is not { } schema)
        {
            return ReplaceData(record, schema: null, new Dictionary<object, object?> { [_name] = data });
        }

        var wrapperSchema = DeriveSchema(schema, CreateWrapperSchema);
        return ReplaceData(record, wrapperSchema, new Struct(wrapperSchema) { [_name] = data });
    }

    private Schema CreateWrapperSchema(Schema schema) => Schema.OfStruct(name: null, new Field(_name, schema));
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.HoistField$Key")]
public sealed class HoistFieldKey() : HoistField(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("org.apache.kafka.connect.transforms.HoistField$Value")]
public sealed class HoistFieldValue() : HoistField(isKey: false);
