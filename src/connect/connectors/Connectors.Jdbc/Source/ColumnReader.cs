using System.Collections.ObjectModel;
using System.Data.Common;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Unicode;

namespace Milena.Connectors.Jdbc;

/// <summary>Converts one column's values to the values of a record's field.</summary>
internal sealed class ColumnReader
{
    private const int LongDigits = 18;
    private const int UnsignedLongDigits = 20;

    /// <summary>A double preserves every decimal number of up to this many digits.</summary>
    private const int DoubleDigits = 15;

    private readonly Dialect _dialect;
    private readonly Column _column;
    private readonly int _ordinal;
    private readonly SourceSettings _settings;
    private readonly Func<DbDataReader, object?> _read;
    private readonly ValueNotices? _notices;

    public ColumnReader(
        Dialect dialect, Column column, int ordinal, SourceSettings settings, ValueNotices? notices = null)
    {
        _notices = notices;
        _dialect = dialect;
        _column = column;
        _ordinal = ordinal;
        _settings = settings;
        var name = TypeName.Parse(column.Type);
        var readsAsDecimal = name is { Word: "bigint", IsUnsigned: true }
            && settings.Config.GetString(SourceConfig.UnsignedLongs)
                .Equals("decimal", StringComparison.OrdinalIgnoreCase);
        var type = readsAsDecimal ? new ColumnType(ColumnKind.Decimal, UnsignedLongDigits) : dialect.Classify(name);
        var (schema, read) = MapType(type);
        _read = read;
        Field = new Field(column.Name, column.IsNullable ? schema.Optional() : schema);
    }

    public Field Field { get; }

    /// <summary>The value that replaces an invalid date in the record.</summary>
    private WideTime? SubstituteInvalidDate() => _column.IsNullable ? default(WideTime?) : SubstituteEpoch();

    /// <exception cref="DataException">The value does not fit the field's schema.</exception>
    public object? Read(DbDataReader row)
    {
        if (row.IsDBNull(_ordinal))
        {
            return null;
        }

        try
        {
            var value = _read(row);
            CheckTimePrecision(value);
            return value;
        }
        catch (Exception e)
            when (e is FormatException or OverflowException or InvalidCastException or ArgumentException
                or DataException)
        {
            var advice = TypeName.Parse(_column.Type) switch
            {
                { Word: "bigint", IsUnsigned: true } => $"{SourceConfig.UnsignedLongs}=decimal holds it.",
                { Word: "time" } when Field.Schema.Name is not null =>
                    $"{SourceConfig.Types}={SourceSettings.Plain} makes texts of durations.",
                _ => $"A {SourceConfig.Query} with CAST can change its type.",
            };
            throw new DataException(
                $"The column '{_column.Name}' ({_column.Type}) holds a value that is no {Field.Schema}: {e.Message} {advice}",
                e);
        }
    }

    private (Schema Schema, Func<DbDataReader, object?> Read) MapType(ColumnType type) => type.Kind switch
    {
        ColumnKind.Boolean => (Schema.Boolean, row => Convert.ToBoolean(ReadValue(row), CultureInfo.InvariantCulture)),
        ColumnKind.Int8 => (Schema.Int8, ReadCheckedInteger<sbyte>),
        ColumnKind.Int16 => (Schema.Int16, ReadCheckedInteger<short>),
        ColumnKind.Int32 => (Schema.Int32, ReadCheckedInteger<int>),
        ColumnKind.Int64 => (Schema.Int64, ReadCheckedInteger<long>),
        ColumnKind.Float32 => (Schema.Float32, row => Convert.ToSingle(ReadValue(row), CultureInfo.InvariantCulture)),
        ColumnKind.Float64 => (Schema.Float64, row => Convert.ToDouble(ReadValue(row), CultureInfo.InvariantCulture)),
        ColumnKind.Decimal => MapNumber(type),
        ColumnKind.Bytes => (Schema.Bytes, ReadBytes),
        ColumnKind.Date when SourceSettings.IsPlain(_settings.Config) =>
            (Schema.String, row => ReadTimeOrSubstitute(row)?.ToString("")),
        ColumnKind.Date =>
            (LogicalTypes.DateSchema, row => ReadTimeOrSubstitute(row) is { } day ? ClampInfinity(day).ToDate() : null),
        ColumnKind.Time when SourceSettings.IsPlain(_settings.Config) =>
            (Schema.String, row => FormatDuration(_dialect.ReadTimeOfDay(row, _ordinal))),
        ColumnKind.Time => (LogicalTypes.TimeSchema, ReadTimeOfDay),
        ColumnKind.Timestamp or ColumnKind.Moment => MapTime(isMoment: type.Kind == ColumnKind.Moment),
        _ => (Schema.String, ReadText),
    };

    /// <summary>Converters write Connect's times in milliseconds.</summary>
    private void CheckTimePrecision(object? value)
    {
        var ticks = value switch
        {
            DateTime time => time.Ticks,
            TimeOnly time => time.Ticks,
            _ => 0,
        };
        if (ticks % TimeSpan.TicksPerMillisecond != 0)
        {
            _notices?.ReportCutTime(_column);
        }
    }

    private double ConvertToDouble(string text)
    {
        var number = double.Parse(text, CultureInfo.InvariantCulture);
        if (text.Length > DoubleDigits && BigDecimal.TryParse(text, out var exact) && IsRounded(exact, number))
        {
            _notices?.ReportChange(_column, $"is rounded. {SourceConfig.NumericMapping}=none keeps all digits");
        }

        return number;
    }

    private static bool IsRounded(BigDecimal exact, double number)
    {
        if (!BigDecimal.TryParse(number.ToString(CultureInfo.InvariantCulture), out var rounded))
        {
            return true;
        }

        var scale = Math.Max(exact.Scale, rounded.Scale);
        return exact.WithScale(scale) != rounded.WithScale(scale);
    }

    private object ReadValue(DbDataReader row) => _dialect.ReadValue(row, _ordinal);

    private (Schema Schema, Func<DbDataReader, object?> Read) MapNumber(ColumnType type)
    {
        var precision = type.Precision;
        var scale = type.Scale;
        var fitsInt64 = precision is > 0 and <= LongDigits;
        var mapping = _settings.Numbers;
        var prefersInteger = mapping switch
        {
            NumberMapping.None => false,
            NumberMapping.PrecisionOnly => scale == 0,
            _ => scale <= 0,
        };
        if (fitsInt64 && prefersInteger)
        {
            // Choose the smallest integer type that can store every number with this many digits.
            return precision switch
            {
                > 9 => (Schema.Int64, row => (long)ReadInteger(row)),
                > 4 => (Schema.Int32, row => (int)ReadInteger(row)),
                > 2 => (Schema.Int16, row => (short)ReadInteger(row)),
                _ => (Schema.Int8, row => (sbyte)ReadInteger(row)),
            };
        }

        // Oracle's plain NUMBER stays a decimal, as in Confluent's connector. It is the usual type of keys, which a
        // double would round.
        var isPlainOracleNumber = precision == 0 && scale > ColumnType.ScaleWithoutLimit;
        var hasFraction = scale > 0 && !isPlainOracleNumber;
        var mapsToDouble = mapping switch
        {
            NumberMapping.BestFitEagerDouble => hasFraction,
            NumberMapping.BestFit when hasFraction => fitsInt64 || precision == 0,
            NumberMapping.Plain => precision is > 0 and <= DoubleDigits,
            _ => false,
        };
        if (mapsToDouble)
        {
            return (Schema.Float64, row => ConvertToDouble(_dialect.ReadNumber(row, _ordinal)));
        }

        if (mapping == NumberMapping.Plain)
        {
            return (Schema.String, row => _dialect.ReadNumber(row, _ordinal));
        }

        var schema = LogicalTypes.DecimalSchema(scale);
        schema = schema with
        {
            Parameters = new ReadOnlyDictionary<string, string>(
                new Dictionary<string, string>(schema.Parameters)
                {
                    ["connect.decimal.precision"] = precision.ToString(CultureInfo.InvariantCulture)
                }),
        };
        return (schema, row => BigDecimal.Parse(_dialect.ReadNumber(row, _ordinal)).WithScale(scale));

        BigInteger ReadInteger(DbDataReader row) =>
            BigDecimal.Parse(_dialect.ReadNumber(row, _ordinal)).WithScale(0).Unscaled;
    }

    private (Schema Schema, Func<DbDataReader, object?> Read) MapTime(bool isMoment)
    {
        var plainFormat = isMoment ? "'T'HH:mm:ss.FFFFFFF'Z'" : "'T'HH:mm:ss.FFFFFFF";
        return _settings.Granularity switch
        {
            "micros_long" => (Schema.Int64, row => ToInt64(ReadInstant(row).Ticks / TimeSpan.TicksPerMicrosecond)),
            "micros_string" => (Schema.String,
                row => (ReadInstant(row).Ticks / TimeSpan.TicksPerMicrosecond).ToString(CultureInfo.InvariantCulture)),
            "nanos_long" => (Schema.Int64, row => ToInt64(ReadInstant(row).Ticks * TimeSpan.NanosecondsPerTick)),
            "nanos_string" => (Schema.String,
                row => (ReadInstant(row).Ticks * TimeSpan.NanosecondsPerTick).ToString(CultureInfo.InvariantCulture)),
            "micros_iso_datetime_string" =>
                (Schema.String, row => _settings.Clock.FromUtc(ReadInstant(row)).ToString("'T'HH:mm:ss.ffffff")),
            "nanos_iso_datetime_string" =>
                (Schema.String, row => _settings.Clock.FromUtc(ReadInstant(row)).ToString("'T'HH:mm:ss.fffffff'00'")),
            SourceSettings.Plain => (Schema.String, row => ReadTimeOrSubstitute(row)?.ToString(plainFormat)),
            _ => (LogicalTypes.TimestampSchema, row => (FindInstant(row) ?? SubstituteInvalidDate())?.ToTimestamp()),
        };

        WideTime? FindInstant(DbDataReader row) => ReadTime(row) switch
        {
            null => default(WideTime?),
            { } time when isMoment => ClampInfinity(time),
            { IsInfinite: true } time => (WideTime)_settings.Clock.ToUtc(ClampInfinity(time)).Clamped,
            { } time => _settings.Clock.ToUtc(time),
        };

        WideTime ReadInstant(DbDataReader row) => FindInstant(row) ?? SubstituteEpoch();

        static long ToInt64(Int128 count)
        {
            if (count != (long)count)
            {
                throw new DataException($"{count} has too many digits.");
            }

            return (long)count;
        }
    }

    /// <summary>Returns 1970-01-01, which replaces MySQL's 0000-00-00 in a field that cannot be null.</summary>
    private WideTime SubstituteEpoch()
    {
        _notices?.ReportChange(_column, "has invalid dates, which arrive as 1970-01-01");
        return default;
    }

    /// <summary>
    /// Clamps PostgreSQL's infinite times to the years 1 and 9999, which nearly every sink can store.
    /// </summary>
    private WideTime ClampInfinity(WideTime time)
    {
        if (!time.IsInfinite)
        {
            return time;
        }

        _notices?.ReportChange(_column, "has infinite times, which arrive as the year 9999 or 1");
        return time.Clamped;
    }

    private static string FormatDuration(TimeSpan time)
    {
        if (time < TimeSpan.Zero)
        {
            return $"-{FormatDuration(-time)}";
        }

        var withinHour = new TimeOnly(time.Ticks % TimeSpan.TicksPerHour);
        return string.Create(CultureInfo.InvariantCulture, $"{(long)time.TotalHours:00}:{withinHour:mm:ss.FFFFFFF}");
    }

    private WideTime? ReadTimeOrSubstitute(DbDataReader row) => ReadTime(row) ?? SubstituteInvalidDate();

    private WideTime? ReadTime(DbDataReader row)
    {
        var time = _dialect.ReadTime(row, _ordinal);
        if (time is null && _dialect.ReadInvalidTime(row, _ordinal)?.Split(' ')[0] is { } date and not "0000-00-00")
        {
            _notices?.ReportInvalidDate(_column, date);
        }

        return time;
    }

    private object ReadTimeOfDay(DbDataReader row) => _dialect.ReadTimeOfDay(row, _ordinal) switch
    {
        { Ticks: TimeSpan.TicksPerDay } => LogicalTypes.EndOfDay,
        { Ticks: >= 0 and < TimeSpan.TicksPerDay } time => TimeOnly.FromTimeSpan(time),
        var time => throw new DataException($"{FormatDuration(time)} is a duration and no time of day."),
    };

    /// <remarks>The value is checked, because SQLite can store fractions and strings in integer columns.</remarks>
    private object ReadCheckedInteger<T>(DbDataReader row)
        where T : IBinaryInteger<T>
    {
        var value = ReadValue(row);
        if (value is T)
        {
            return value;
        }

        if (value is bool or byte or ushort or uint or (ulong and <= long.MaxValue))
        {
            return T.CreateChecked(Convert.ToInt64(value, CultureInfo.InvariantCulture));
        }

        var text = Convert.ToString(value, CultureInfo.InvariantCulture);
        if (!T.TryParse(text, CultureInfo.InvariantCulture, out var number))
        {
            throw new DataException($"{Reasons.FormatValue(value)} is no whole number in its range.");
        }

        return number;
    }

    private object? ReadText(DbDataReader row) => ReadValue(row) switch
    {
        byte[] bytes when Utf8.IsValid(bytes) => Encoding.UTF8.GetString(bytes),
        byte[] bytes => throw new DataException($"The bytes {Reasons.FormatValue(bytes)} are no text."),
        var value => Convert.ToString(value, CultureInfo.InvariantCulture),
    };

    private object ReadBytes(DbDataReader row) => ReadValue(row) switch
    {
        byte[] bytes => bytes,
        string text => Encoding.UTF8.GetBytes(text),

        // MySQL's BIT(n), with the most significant bit first.
        ulong bits => new BigInteger(bits).ToByteArray(isUnsigned: true, isBigEndian: true),
        var value => throw new InvalidCastException($"{value.GetType().Name} are no bytes."),
    };
}
