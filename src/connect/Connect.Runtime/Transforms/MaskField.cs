using System.Globalization;
using Milena.Connect.Api;
using Milena.Connect.Common;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Hides the values of fields behind an empty value of their type, or a replacement.</summary>
public abstract class MaskField(bool isKey) : DataTransform(isKey)
{
    private const string Fields = "fields";
    private const string Replacement = "replacement";
    private const string Purpose = "masking";

    private IReadOnlyList<string> _fields = [];
    private string? _replacement;

    public override ConfigDefinition Config { get; } =
    [
        new(Fields, ConfigType.List, "The fields whose values are hidden.")
        {
            IsRequired = true, Importance = ConfigImportance.High, FindProblem = NonEmpty.FindProblem
        },
        new(
            Replacement, ConfigType.String,
            "What stands in place of each hidden number or text. Without it, the empty value of the field's type: 0, false, an empty text.")
        {
            Importance = ConfigImportance.Low, FindProblem = NonEmpty.FindProblem,
        },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        _fields = config.GetList(Fields);
        _replacement = config.Find(Replacement);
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
            var map = AsMap(data, Purpose).ToDictionary();
            foreach (var field in _fields)
            {
                map[field] = MaskValue(field, map.GetValueOrDefault(field));
            }

            return ReplaceData(record, schema: null, map);
        }

        var input = AsStruct(data, Purpose);
        var result = new Struct(schema);
        for (var i = 0; i < schema.Fields.Count; i++)
        {
            var (name, type) = schema.Fields[i];
            var value = GetFieldValue(input, i);
            if (!_fields.Contains(name))
            {
                result[name] = value;
            }
            else if (LogicalTypes.IsWide(type, value))
            {
                // An out-of-range time is held as a number. Its mask, zero, is in range, so it must be converted to the
                // .NET date or time type.
                var zero = value is int ? (object)0 : 0L;
                result[name] = LogicalValues.ToLogical(type, zero);
            }
            else
            {
                result[name] = MaskValue(name, value);
            }
        }

        return ReplaceData(record, schema, result);
    }

    private object? MaskValue(string name, object? value)
    {
        try
        {
            return CreateMask(value);
        }
        catch (DataException e)
        {
            throw CreateFieldError(name, e);
        }
    }

    private object? CreateMask(object? value)
    {
        if (_replacement is not null)
        {
            return value switch
            {
                null => null,
                string => _replacement,
                sbyte or short or int or long or float or double =>
                    ValueCaster.To(PlainSchemas.Find(value)!.Type, ParseNumber(_replacement)),
                BigDecimal => ParseNumber(_replacement),
                _ => throw new DataException(
                    $"The replacement can stand for numbers and texts, and not for a {value.GetType().Name}. Remove 'replacement', or mask this "
                        + "field by itself."),
            };
        }

        return value switch
        {
            null => null,
            string => "",
            bool => false,
            sbyte or short or int or long or float or double =>
                Convert.ChangeType(0, value.GetType(), CultureInfo.InvariantCulture),
            BigDecimal number => new BigDecimal(0, number.Scale),
            byte[] => Array.Empty<byte>(),
            DateTime => DateTime.UnixEpoch,
            DateOnly => DateOnly.FromDateTime(DateTime.UnixEpoch),
            TimeOnly => TimeOnly.MinValue,
            IReadOnlyList<object?> => Array.Empty<object?>(),
            IReadOnlyDictionary<object, object?> => new Dictionary<object, object?>(),
            _ => throw new DataException($"A {value.GetType().Name} has no empty value to be masked with."),
        };
    }

    private static BigDecimal ParseNumber(string text)
    {
        if (!BigDecimal.TryParse(text, out var number))
        {
            throw new DataException($"The field is a number, and the replacement {text} is none.");
        }

        return number;
    }
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.MaskField$Key")]
public sealed class MaskFieldKey() : MaskField(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("org.apache.kafka.connect.transforms.MaskField$Value")]
public sealed class MaskFieldValue() : MaskField(isKey: false);
