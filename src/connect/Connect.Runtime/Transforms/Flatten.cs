using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Brings the fields of inner structs or maps up to the highest level, with names like <c>address.city</c>.</summary>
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
        var schema = SchemaOf(record);
        var data = DataOf(record);
        if (data is null)
        {
            return record;
        }

        if (schema is null)
        {
            var map = new Dictionary<object, object?>();
            Collect(AsMap(data, Purpose), "", map);
            return With(record, null, map);
        }

        var from = AsStruct(data, Purpose);
        var flat = new Struct(Derive(schema, old => old with { Fields = [.. FieldsOf(old, "", isOptional: false)] }));
        Collect(from, "", flat);
        return With(record, flat.Schema, flat);
    }

    private string NameOf(string parent, string name) => parent.Length == 0 ? name : parent + _delimiter + name;

    private void Collect(IReadOnlyDictionary<object, object?> from, string parent, Dictionary<object, object?> to)
    {
        foreach (var (key, value) in from)
        {
            var name = NameOf(parent, key as string ?? throw new DataException($"Only maps with names can be flattened, and one has the key {key}."));
            if (value is IReadOnlyDictionary<object, object?> inner)
            {
                Collect(inner, name, to);
            }
            else
            {
                to[name] = value;
            }
        }
    }

    private IEnumerable<Field> FieldsOf(Schema schema, string parent, bool isOptional)
    {
        foreach (var field in schema.Fields)
        {
            var name = NameOf(parent, field.Name);
            if (field.Schema.Type == SchemaType.Struct)
            {
                foreach (var inner in FieldsOf(field.Schema, name, isOptional || field.Schema.IsOptional))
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

    private void Collect(Struct? from, string parent, Struct to)
    {
        for (var i = 0; i < from?.Schema.Fields.Count; i++)
        {
            var field = from.Schema.Fields[i];
            var name = NameOf(parent, field.Name);
            if (field.Schema.Type == SchemaType.Struct)
            {
                Collect(from[i] as Struct, name, to);
            }
            else
            {
                to[name] = from[i];
            }
        }
    }
}

/// <summary>For keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.Flatten$Key")]
public sealed class FlattenKey() : Flatten(isKey: true);

/// <summary>For values.</summary>
[Plugin("org.apache.kafka.connect.transforms.Flatten$Value")]
public sealed class FlattenValue() : Flatten(isKey: false);
