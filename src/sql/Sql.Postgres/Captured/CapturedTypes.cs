using System.Collections;
using Milena.Schemas;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres.Captured;

/// <summary>Restores the types and values of a database from the fields that a CDC source has made of them.</summary>
internal static class CapturedTypes
{
    private const string Duration = "io.debezium.time.MicroDuration";

    private static readonly Dictionary<string, TypeReader> TextReaders = new()
    {
        ["io.debezium.time.ZonedTimestamp"] = new(PgTypes.TimestampTz, ReadIsoTimestamp),
        ["io.debezium.time.IsoTimestamp"] = new(SqlType.Timestamp, ReadIsoTimestamp),
        ["io.debezium.time.IsoDate"] = new(SqlType.Date, value => IsoTimes.Read((string)value, SqlType.Date)),
        ["io.debezium.time.IsoTime"] =
            new(SqlType.Time, value => PgTimes.BoxTime(IsoTimes.ReadTimeMicros((string)value))),
        ["io.debezium.time.Interval"] = new(PgTypes.Interval, value => Interval.Parse((string)value)),
        ["io.debezium.data.Uuid"] = new(PgTypes.Uuid, value => value),
        ["io.debezium.data.Json"] = new(PgTypes.Jsonb, value => PgJson.Canonicalize(PgJson.Parse((string)value))),
    };

    /// <summary>The type of the column that a field stands for.</summary>
    public static SqlType GetColumnType(DataType field) => FindReader(field).Type;

    /// <summary>Creates the conversion of a field to a column, which may be declared with another type.</summary>
    /// <returns>
    /// Null if the two types have no values in common. The conversion throws for a value that the column does not hold.
    /// </returns>
    public static Func<object, object?>? FindConverter(DataType field, SqlType column)
    {
        var (type, read) = FindReader(field);
        if (type == column)
        {
            return read;
        }

        return FindFit(type, column) is { } fit ? value => fit(read(value)!) : null;
    }

    private static TypeReader FindReader(DataType field)
    {
        switch (LogicalTypes.Find(field))
        {
            case TimeCount count:
                return new TypeReader(count.Meaning, CreateTimeReader(count));
            case UnscaledDecimal stored:
                return new TypeReader(PgTypes.Numeric, value => stored.Read((byte[])value));
        }

        return field.Kind switch
        {
            DataKind.String when TextReaders.TryGetValue(field.Name ?? "", out var reader) => reader,
            DataKind.Int8 or DataKind.Int16 => new(PgTypes.Smallint, value => value),
            DataKind.Int64 when field.Name == Duration => new(PgTypes.Interval, ReadDuration),
            DataKind.Float32 => new(PgTypes.Real, value => (double)(float)value),
            DataKind.Decimal => new(LogicalTypes.ToDecimalType(field.Precision, field.Scale), value => value),
            DataKind.List => FindArrayReader(FindReader(field.Item!)),
            _ => FindPlainReader(SqlForm.ToSqlType(field)),
        };
    }

    private static TypeReader FindArrayReader(TypeReader item) =>
        new(new ArrayType(item.Type), value => ConvertItems(value, item.Read));

    private static TypeReader FindPlainReader(SqlType stored)
    {
        if (LogicalTypes.IsVariableDecimal(stored))
        {
            return new TypeReader(PgTypes.Numeric, LogicalTypes.ReadVariableDecimal);
        }

        var type = ColumnInference.ToColumnType(stored, keepsNames: false)
            ?? throw new FormatException($"No column can have the type {stored}.");
        return new TypeReader(type, Conversion.Find(stored, type));
    }

    private static Func<object, object?> CreateTimeReader(TimeCount count)
    {
        if (count.Meaning == SqlType.Date)
        {
            return value => value;
        }

        if (count.Meaning == SqlType.Time)
        {
            return value => PgTimes.BoxTime(count.ConvertTo(TimeCount.Microsecond, value));
        }

        return value => PgTimes.BoxTimestamp(count.ConvertTo(TimeCount.Microsecond, value));
    }

    private static object ReadIsoTimestamp(object value) =>
        PgTimes.BoxTimestamp(IsoTimes.ReadTimestampMicros((string)value));

    private static Interval ReadDuration(object value)
    {
        var (days, micros) = Math.DivRem((long)value, PgTimes.Day);
        return new Interval(Months: 0, (int)days, micros);
    }

    private static Func<object, object?>? FindFit(SqlType from, SqlType to)
    {
        if (from is ArrayType source && to is ArrayType target)
        {
            return FindFit(source.Item, target.Item) is { } fitItem ? value => ConvertItems(value, fitItem) : null;
        }

        if (IsExactNumber(from) && IsExactNumber(to))
        {
            return value => FitExactNumber(value, to);
        }

        if (from == PgTypes.Real && to == SqlType.Double)
        {
            return value => value;
        }

        return from == SqlType.Double && to == PgTypes.Real ? FitReal : null;
    }

    private static bool IsExactNumber(SqlType type) => type == PgTypes.Smallint || ReadRules.IsExactNumber(type);

    private static object FitExactNumber(object number, SqlType type)
    {
        if (type == PgTypes.Numeric)
        {
            return number is int or long ? Convert.ToDecimal(number, provider: null) : number;
        }

        if (type == PgTypes.Smallint)
        {
            return (int)checked((short)(int)ReadRules.FitNumber(number, SqlType.Integer));
        }

        return ReadRules.FitNumber(number, type);
    }

    private static object FitReal(object value)
    {
        var number = (double)value;
        if (!number.Equals((double)(float)number))
        {
            throw new OverflowException("A real has fewer digits.");
        }

        return value;
    }

    private static List<object?> ConvertItems(object items, Func<object, object?> convert) =>
        [.. ((IList)items).Cast<object?>().Select(item => item is null ? null : convert(item))];

    /// <param name="Read">Converts the field's value to a value of the type.</param>
    private sealed record TypeReader(SqlType Type, Func<object, object?> Read);
}
