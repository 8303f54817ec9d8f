using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Converts times to strings, numbers or other time types, and back.</summary>
public abstract class TimestampConverter(bool isKey) : DataTransform(isKey)
{
    private const string Name = "field";
    private const string Target = "target.type";
    private const string TextFormat = "format";
    private const string Precision = "unix.precision";
    private const string Purpose = "converting a time";

    /// <summary>A sentinel for nanoseconds, which cannot be expressed as a whole number of ticks.</summary>
    private const long NanosecondUnit = 0;

    private static readonly Dictionary<string, long> TicksByUnit = new(StringComparer.OrdinalIgnoreCase)
    {
        ["seconds"] = TimeSpan.TicksPerSecond,
        ["milliseconds"] = TimeSpan.TicksPerMillisecond,
        ["microseconds"] = TimeSpan.TicksPerMicrosecond,
        ["nanoseconds"] = NanosecondUnit,
    };

    private string _field = "";
    private string _target = "";
    private long _ticksPerUnit;
    private TimeFormat? _format;

    public override ConfigDefinition Config { get; } =
    [
        new(Name, ConfigType.String, "The field to convert. Left empty, the whole key or value is converted.")
        {
            Default = "", Importance = ConfigImportance.High
        },
        new(Target, ConfigType.String, "What the time becomes: a text (string), a number (unix), or Connect's Date, Time or Timestamp.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
            AllowedValues = ["string", "unix", "Date", "Time", "Timestamp"]
        },
        new(
            TextFormat,
            ConfigType.String,
            "How times are read from texts and written as texts, in the letters of Java's SimpleDateFormat.")
        {
            Default = ""
        },
        new(
            Precision,
            ConfigType.String,
            "The unit in which times are read from numbers and written as numbers, counted from 1970.")
        {
            Default = "milliseconds", Importance = ConfigImportance.Low, AllowedValues = [.. TicksByUnit.Keys],
        },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        _field = config.GetString(Name);
        _target = config.GetString(Target).ToLowerInvariant();
        _ticksPerUnit = TicksByUnit[config.GetString(Precision)];
        _format = config.Find(TextFormat) is { Length: > 0 } format ? new TimeFormat(format) : null;
        if (_target == "string" && _format is null)
        {
            throw new ConfigException($"target.type=string needs '{TextFormat}', such as yyyy-MM-dd.");
        }
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var schema = GetSchema(record);
        var data = GetData(record);
        if (schema is null && data is null)
        {
            return record;
        }

        if (_field.Length == 0)
        {
            var targetSchema = schema is null ? null : DeriveSchema(schema, GetTargetSchema);
            return ReplaceData(record, targetSchema, ConvertValue(schema, data));
        }

        if (schema is null)
        {
            var map = AsMap(data, Purpose).ToDictionary();
            map[_field] = ConvertField(null, map.GetValueOrDefault(_field));
            return ReplaceData(record, schema: null, map);
        }

        var outputSchema = DeriveSchema(schema, old => old with { Fields = [.. old.Fields.Select(RetypeIfSelected)] });
        if (data is null)
        {
            return ReplaceData(record, outputSchema, null);
        }

        var input = AsStruct(data, Purpose);
        var result = new Struct(outputSchema);
        for (var i = 0; i < schema.Fields.Count; i++)
        {
            var field = schema.Fields[i];
            var value = GetFieldValue(input, i);
            result[field.Name] = field.Name == _field ? ConvertField(field.Schema, value) : value;
        }

        return ReplaceData(record, outputSchema, result);
    }

    private Field RetypeIfSelected(Field field) =>
        field.Name == _field ? field with { Schema = GetTargetSchema(field.Schema) } : field;

    private object? ConvertField(Schema? schema, object? value)
    {
        try
        {
            return ConvertValue(schema, value);
        }
        catch (DataException e)
        {
            throw CreateFieldError(_field, e);
        }
    }

    private Schema GetTargetSchema(Schema old)
    {
        var holdsTime = old.Name is LogicalTypes.Timestamp or LogicalTypes.Date or LogicalTypes.Time
            || old.Type is SchemaType.String or SchemaType.Int64;
        if (!holdsTime)
        {
            throw new DataException(
                $"A value of the schema {old} holds no time. It has to be a string, an int64, a Date, a Time or a Timestamp.");
        }

        var schema = _target switch
        {
            "string" => Schema.String,
            "unix" => Schema.Int64,
            "date" => LogicalTypes.DateSchema,
            "time" => LogicalTypes.TimeSchema,
            _ => LogicalTypes.TimestampSchema,
        };
        return old.IsOptional ? schema.Optional() : schema;
    }

    /// <summary>Truncates to milliseconds, the precision of Connect's times.</summary>
    private DateTime FromUnixTime(long number)
    {
        try
        {
            var isNanoseconds = _ticksPerUnit == NanosecondUnit;
            var ticks = isNanoseconds ? number / TimeSpan.NanosecondsPerTick : checked(number * _ticksPerUnit);
            var milliseconds = ticks / TimeSpan.TicksPerMillisecond;
            return DateTime.UnixEpoch.AddTicks(milliseconds * TimeSpan.TicksPerMillisecond);
        }
        catch (Exception e) when (e is OverflowException or ArgumentOutOfRangeException)
        {
            throw new DataException(
                $"{number} is no time between the years 1 and 9999. The setting '{Precision}' tells its unit.", e);
        }
    }

    /// <summary>An int64 of nanoseconds ends in the year 2262. Later times are clamped to it, as in Java.</summary>
    private long ToUnixTime(Int128 ticks)
    {
        var units = _ticksPerUnit == NanosecondUnit ? ticks * TimeSpan.NanosecondsPerTick : ticks / _ticksPerUnit;
        return long.CreateSaturating(units);
    }

    private static bool FitsDate(WideTime time)
    {
        var days = time.Count(TimeSpan.TicksPerDay);
        return time.IsInfinite || days == (int)days;
    }

    /// <summary>Converts a time that no <see cref="DateTime"/> holds.</summary>
    private object ConvertWideTime(WideTime time) => _target switch
    {
        "string" => throw new DataException(
            $"A format writes only the years 1 to 9999, and not {time}. The transform Cast writes all."),
        "unix" => ToUnixTime(time.Ticks),
        "date" when FitsDate(time) => time.ToDate(),
        "date" => throw new DataException($"{time} is too far away for a Date. The type Timestamp holds it."),
        "time" => TimeOnly.FromDateTime(time.Folded),
        _ => time.ToTimestamp(),
    };

    private object? ConvertValue(Schema? schema, object? value)
    {
        if (value is null)
        {
            return null;
        }

        if (WideTime.Of(schema, value) is { FitsDateTime: false } wide)
        {
            return ConvertWideTime(wide);
        }

        var time = value switch
        {
            DateTime timestamp => timestamp,
            DateOnly date => date.ToDateTime(TimeOnly.MinValue, DateTimeKind.Utc),
            TimeOnly timeOfDay => DateTime.UnixEpoch.Add(timeOfDay.ToTimeSpan()),
            LogicalTypes.EndOfDay when schema?.Name == LogicalTypes.Time => DateTime.UnixEpoch.AddDays(1),
            long number => FromUnixTime(number),
            string text when _format is not null => _format.Parse(text),
            string => throw new DataException("A text is read with the setting 'format', which is missing."),
            _ => throw new DataException($"A {value.GetType().Name} cannot be read as a time."),
        };
        var ticks = (time - DateTime.UnixEpoch).Ticks;
        return _target switch
        {
            "string" => _format!.Format(time),
            "unix" => ToUnixTime(ticks),
            "date" => DateOnly.FromDateTime(time),
            "time" => TimeOnly.FromDateTime(time),
            _ => time,
        };
    }
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.TimestampConverter$Key")]
public sealed class TimestampConverterKey() : TimestampConverter(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("org.apache.kafka.connect.transforms.TimestampConverter$Value")]
public sealed class TimestampConverterValue() : TimestampConverter(isKey: false);
