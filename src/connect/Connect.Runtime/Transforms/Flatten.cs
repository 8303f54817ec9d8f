using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>
/// Brings the fields of inner structs or maps up to the highest level, with names like <c>address.city</c>.
/// </summary>
public abstract class Flatten(bool isKey) : DataTransform(isKey)
{
    private const string Delimiter = "delimiter";
    private const string Purpose = "flattening";

    private string _delimiter = ".";

    public override ConfigDefinition Config { get; } =
    [
        new(
            Delimiter, ConfigType.String,
            "What stands between the parts of a flat name: with '.', the field city of address becomes address.city.")
        {
            Default = "."
        }
    ];

    public override void Start(ConfigValues config) => _delimiter = config.GetString(Delimiter);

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
            FlattenMap(AsMap(data, Purpose), "", map);
            return ReplaceData(record, schema: null, map);
        }

        var input = AsStruct(data, Purpose);
        var flat = new Struct(
            DeriveSchema(schema, old => old with { Fields = [.. FlattenFields(old, "", isOptional: false)] }));
        FlattenStruct(input, "", flat);
        return ReplaceData(record, flat.Schema, flat);
    }

    private string JoinNames(string parent, string name) => parent.Length == 0 ? name : parent + _delimiter + name;

    private void FlattenMap(
        IReadOnlyDictionary<object, object?> input, string parent, Dictionary<object, object?> output)
    {
        foreach (var (key, value) in input)
        {
            if (key is not string keyName)
            {
                throw new DataException($"Only maps with names can be flattened, and one has the key {key}.");
            }

            var name = JoinNames(parent, keyName);
            if (value is IReadOnlyDictionary<object, object?> inner)
            {
                FlattenMap(inner, name, output);
            }
            else
            {
                output[name] = value;
            }
        }
    }

    private IEnumerable<Field> FlattenFields(Schema schema, string parent, bool isOptional)
    {
        foreach (var field in schema.Fields)
        {
            var name = JoinNames(parent, field.Name);
            if (field.Schema.Type == SchemaType.Struct)
            {
                foreach (var inner in FlattenFields(field.Schema, name, isOptional || field.Schema.IsOptional))
                {
                    yield return inner;
                }
            }
            else if (field.Schema.Type == SchemaType.Map)
            {
                throw new DataException(
                    $"The field {name} is a MAP, whose keys no schema lists, so it cannot be flattened. Remove it first with ReplaceField.");
            }
            else
            {
                yield return new Field(name, isOptional ? field.Schema.Optional() : field.Schema);
            }
        }
    }

    private void FlattenStruct(Struct? input, string parent, Struct output)
    {
        if (input is null)
        {
            return;
        }

        for (var i = 0; i < input.Schema.Fields.Count; i++)
        {
            var field = input.Schema.Fields[i];
            var name = JoinNames(parent, field.Name);
            if (field.Schema.Type == SchemaType.Struct)
            {
                FlattenStruct(input[i] as Struct, name, output);
            }
            else
            {
                output[name] = input[i];
            }
        }
    }
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.Flatten$Key")]
public sealed class FlattenKey() : Flatten(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("org.apache.kafka.connect.transforms.Flatten$Value")]
public sealed class FlattenValue() : Flatten(isKey: false);
