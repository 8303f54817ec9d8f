using System.Collections.ObjectModel;
using System.Data.Common;
using System.Globalization;
using System.Numerics;
using Milena.Connect.Api;

namespace Milena.Connectors.Jdbc;

/// <summary>Turns one column's values into those of a record's field.</summary>
internal sealed class ColumnReader
{
    private const int LongDigits = 18;

    private readonly Dialect _dialect;
    private readonly Column _column;
    private readonly int _ordinal;
    private readonly SourceSettings _settings;
    private readonly Func<DbDataReader, object?> _read;

    public ColumnReader(Dialect dialect, Column column, int ordinal, SourceSettings settings)
    {
        (_dialect, _column, _ordinal, _settings) = (dialect, column, ordinal, settings);
        var name = TypeName.Parse(column.Type);
        var type = name is { Word: "bigint", IsUnsigned: true } && settings.Config.GetString(SourceConfig.UnsignedLongs).Equals("decimal", StringComparison.OrdinalIgnoreCase)
            ? new ColumnType(ColumnKind.Decimal, 20)
            : dialect.Classify(name);
        (var schema, _read) = Map(type);
        Field = new Field(column.Name, column.IsNullable ? schema.Optional() : schema);
    }

    public Field Field { get; }

    /// <exception cref="DataException">The value has no counterpart in the field's schema.</exception>
    public object? Read(DbDataReader row)
    {
        if (row.IsDBNull(_ordinal))
        {
            return null;
        }

        try
        {
            return _read(row);
        }
        catch (Exception e) when (e is FormatException or OverflowException or InvalidCastException or ArgumentException or DataException)
        {
            throw new DataException($"The column '{_column.Name}' ({_column.Type}) holds a value that is no {Field.Schema}: {e.Message} A {SourceConfig.Query} with CAST can change its type.", e);
        }
    }

    private (Schema Schema, Func<DbDataReader, object?> Read) Map(ColumnType type) => type.Kind switch
    {
        ColumnKind.Boolean => (Schema.Boolean, row => Convert.ToBoolean(Value(row), CultureInfo.InvariantCulture)),
        ColumnKind.Int8 => (Schema.Int8, row => Value(row) is bool flag ? (sbyte)(flag ? 1 : 0) : Convert.ToSByte(Value(row), CultureInfo.InvariantCulture)),
        ColumnKind.Int16 => (Schema.Int16, row => Convert.ToInt16(Value(row), CultureInfo.InvariantCulture)),
        ColumnKind.Int32 => (Schema.Int32, row => Convert.ToInt32(Value(row), CultureInfo.InvariantCulture)),
        ColumnKind.Int64 => (Schema.Int64, row => Convert.ToInt64(Value(row), CultureInfo.InvariantCulture)),
        ColumnKind.Float32 => (Schema.Float32, row => Convert.ToSingle(Value(row), CultureInfo.InvariantCulture)),
        ColumnKind.Float64 => (Schema.Float64, row => Convert.ToDouble(Value(row), CultureInfo.InvariantCulture)),
        ColumnKind.Decimal => MapNumber(type),
        ColumnKind.Bytes => (Schema.Bytes, ReadBytes),
        ColumnKind.Date => (LogicalTypes.DateSchema, row => DateOnly.FromDateTime(_dialect.ReadTime(row, _ordinal) ?? WithoutDate())),
        ColumnKind.Time => (LogicalTypes.TimeSchema, ReadTimeOfDay),
        ColumnKind.Timestamp => MapTime(row => _dialect.ReadTime(row, _ordinal) is { } time ? _settings.Clock.ToUtc(time) : null),
        ColumnKind.Moment => MapTime(row => _dialect.ReadTime(row, _ordinal) is { } time ? DateTime.SpecifyKind(time, DateTimeKind.Utc) : null),
        _ => (Schema.String, row => Value(row) is string text ? text : Convert.ToString(Value(row), CultureInfo.InvariantCulture)),
    };

    private object Value(DbDataReader row) => row.GetValue(_ordinal);

    private (Schema Schema, Func<DbDataReader, object?> Read) MapNumber(ColumnType type)
    {
        var (precision, scale) = (type.Precision, type.Scale);
        var isShort = precision is > 0 and <= LongDigits;
        var mapping = _settings.Numbers;
        if (isShort && (mapping == NumberMapping.PrecisionOnly ? scale == 0 : mapping != NumberMapping.None && scale < 1))
        {
            return precision switch
            {
                > 9 => (Schema.Int64, row => (long)Whole(row)),
                > 4 => (Schema.Int32, row => (int)Whole(row)),
                > 2 => (Schema.Int16, row => (short)Whole(row)),
                _ => (Schema.Int8, row => (sbyte)Whole(row)),
            };
        }

        if (scale > 0 && (mapping == NumberMapping.BestFitEagerDouble || (mapping == NumberMapping.BestFit && (isShort || precision == 0))))
        {
            return (Schema.Float64, row => double.Parse(_dialect.ReadNumber(row, _ordinal), CultureInfo.InvariantCulture));
        }

        var schema = LogicalTypes.DecimalSchema(scale);
        schema = schema with
        {
            Parameters = new ReadOnlyDictionary<string, string>(new Dictionary<string, string>(schema.Parameters) { ["connect.decimal.precision"] = precision.ToString(CultureInfo.InvariantCulture) }),
        };
        return (schema, row => BigDecimal.Parse(_dialect.ReadNumber(row, _ordinal)).WithScale(scale));

        BigInteger Whole(DbDataReader row) => BigDecimal.Parse(_dialect.ReadNumber(row, _ordinal)).WithScale(0).Unscaled;
    }

    private (Schema Schema, Func<DbDataReader, object?> Read) MapTime(Func<DbDataReader, DateTime?> read)
    {
        return _settings.Granularity switch
        {
            "micros_long" => (Schema.Int64, row => Ticks(row) / TimeSpan.TicksPerMicrosecond),
            "micros_string" => (Schema.String, row => (Ticks(row) / TimeSpan.TicksPerMicrosecond).ToString(CultureInfo.InvariantCulture)),
            "nanos_long" => (Schema.Int64, row => checked(Ticks(row) * TimeSpan.NanosecondsPerTick)),
            "nanos_string" => (Schema.String, row => ((BigInteger)Ticks(row) * TimeSpan.NanosecondsPerTick).ToString(CultureInfo.InvariantCulture)),
            "micros_iso_datetime_string" => (Schema.String, row => Local(row).ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff", CultureInfo.InvariantCulture)),
            "nanos_iso_datetime_string" => (Schema.String, row => Local(row).ToString("yyyy-MM-dd'T'HH:mm:ss.fffffff", CultureInfo.InvariantCulture) + "00"),
            _ => (LogicalTypes.TimestampSchema, row => read(row) ?? (_column.IsNullable ? null : DateTime.UnixEpoch)),
        };

        long Ticks(DbDataReader row) => ((read(row) ?? WithoutDate()) - DateTime.UnixEpoch).Ticks;

        DateTimeOffset Local(DbDataReader row) => _settings.Clock.FromUtc(read(row) ?? WithoutDate());
    }

    /// <summary>MySQL's 0000-00-00, where a value is needed.</summary>
    private static DateTime WithoutDate() => DateTime.UnixEpoch;

    private object ReadTimeOfDay(DbDataReader row) => Value(row) switch
    {
        TimeOnly time => time,
        TimeSpan time when time >= TimeSpan.Zero && time < TimeSpan.FromDays(1) => TimeOnly.FromTimeSpan(time),
        TimeSpan time => throw new DataException($"{time} is a duration and no time of day."),
        DateTime time => TimeOnly.FromDateTime(time),
        var value => TimeOnly.Parse(Convert.ToString(value, CultureInfo.InvariantCulture)!, CultureInfo.InvariantCulture),
    };

    private object ReadBytes(DbDataReader row) => Value(row) switch
    {
        byte[] bytes => bytes,
        string text => System.Text.Encoding.UTF8.GetBytes(text),

        // MySQL's BIT(n), the first bit first.
        ulong bits => new BigInteger(bits).ToByteArray(isUnsigned: true, isBigEndian: true),
        var value => throw new InvalidCastException($"{value.GetType().Name} are no bytes."),
    };
}
