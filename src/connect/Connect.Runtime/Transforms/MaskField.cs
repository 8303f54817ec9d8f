using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Hides the values of fields behind an empty value of their type, or a replacement.</summary>
public abstract class MaskField(bool isKey) : DataTransform(isKey)
{
    private const string Fields = "fields";
    private const string Replacement = "replacement";
    private const string Purpose = "mask fields";

    private IReadOnlyList<string> _fields = [];
    private string? _replacement;

    public override ConfigDefinition Config { get; } =
    [
        new(Fields, ConfigType.List, "Names of fields to mask.")
        {
            IsRequired = true, Importance = ConfigImportance.High, FindProblem = NonEmpty.FindProblem
        },
        new(
            Replacement, ConfigType.String,
            "Custom value replacement, that will be applied to all 'fields' values (numeric or non-empty string values only).")
        {
            Importance = ConfigImportance.Low, FindProblem = NonEmpty.FindProblem,
        },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        (_fields, _replacement) = (config.GetList(Fields), config.Find(Replacement));
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var (schema, data) = (SchemaOf(record), DataOf(record));
        if (data is null)
        {
            return record;
        }

        if (schema is null)
        {
            var map = AsMap(data, Purpose).ToDictionary();
            foreach (var field in _fields)
            {
                map[field] = Masked(map.GetValueOrDefault(field));
            }

            return With(record, null, map);
        }

        var (from, result) = (AsStruct(data, Purpose), new Struct(schema));
        for (var i = 0; i < schema.Fields.Count; i++)
        {
            var ((name, type), value) = (schema.Fields[i], ValueOf(from, i));
            result[name] = !_fields.Contains(name) ? value
                : LogicalTypes.IsWide(type, value) ? LogicalValues.ToLogical(type, value is int ? (object)0 : 0L)
                : Masked(value);
        }

        return With(record, schema, result);
    }

    private object? Masked(object? value)
    {
        if (_replacement is not null)
        {
            return value switch
            {
                null => null,
                string => _replacement,
                sbyte or short or int or long or float or double => Casting.To(TypeOf(value), Number(_replacement)),
                BigDecimal => Number(_replacement),
                _ => throw new DataException($"Cannot mask value of type {value.GetType().Name} with custom replacement."),
            };
        }

        return value switch
        {
            null => null,
            string => "",
            bool => false,
            sbyte or short or int or long or float or double => Convert.ChangeType(0, value.GetType(), CultureInfo.InvariantCulture),
            BigDecimal number => new BigDecimal(0, number.Scale),
            byte[] => Array.Empty<byte>(),
            DateTime => DateTime.UnixEpoch,
            DateOnly => DateOnly.FromDateTime(DateTime.UnixEpoch),
            TimeOnly => TimeOnly.MinValue,
            IReadOnlyList<object?> => Array.Empty<object?>(),
            IReadOnlyDictionary<object, object?> => new Dictionary<object, object?>(),
            _ => throw new DataException($"Cannot mask value of type: {value.GetType().Name}"),
        };
    }

    private static BigDecimal Number(string text) =>
        BigDecimal.TryParse(text, out var number) ? number : throw new DataException($"Unable to convert {text} to a number");

    private static SchemaType TypeOf(object number) => number switch
    {
        sbyte => SchemaType.Int8,
        short => SchemaType.Int16,
        int => SchemaType.Int32,
        long => SchemaType.Int64,
        float => SchemaType.Float32,
        _ => SchemaType.Float64,
    };
}

/// <summary>For keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.MaskField$Key")]
public sealed class MaskFieldKey() : MaskField(isKey: true);

/// <summary>For values.</summary>
[Plugin("org.apache.kafka.connect.transforms.MaskField$Value")]
public sealed class MaskFieldValue() : MaskField(isKey: false);
