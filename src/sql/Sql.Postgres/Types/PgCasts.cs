using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Text.Json;

namespace Milena.Sql.Postgres.Types;

/// <summary>The casts of PostgreSQL's dialect. A value that does not fit is an error.</summary>
internal static class PgCasts
{
    /// <summary>Whether a value is converted to the other type without an explicit cast.</summary>
    public static bool IsImplicit(SqlType from, SqlType to) => from == to
        || (PgTypes.IsNumber(from) && PgTypes.RankOf(from) <= PgTypes.RankOf(to))
        || (PgTypes.IsOid(to) && (PgTypes.IsInteger(from) || from == PgTypes.Oid || (PgTypes.IsReg(from) && to == PgTypes.Oid)))
        || (PgTypes.IsText(from) && ((PgTypes.IsText(to) && to != PgTypes.Char) || to == PgTypes.RegClass))
        || (from == SqlType.Date && PgTypes.IsTimestamp(to))
        || (from == SqlType.Timestamp && to == PgTypes.TimestampTz)
        || (from == SqlType.Time && to == PgTypes.Interval)
        || (PgTypes.IsShownAsJson(from) && to == PgTypes.Jsonb)
        || (PgTypes.ItemOf(from) is { } item && to is ArrayType array && IsImplicit(item, array.Item))
        || (from is StructType left && to is StructType right && left.Fields.Count == right.Fields.Count
            && left.Fields.Zip(right.Fields).All(pair => pair.First.Name == pair.Second.Name && IsImplicit(pair.First.Type, pair.Second.Type)));

    /// <summary>Whether a value may be stored in a column of another type without a cast.</summary>
    public static bool IsAssignable(SqlType from, SqlType to) => IsImplicit(from, to)
        || PgTypes.IsText(to)
        || (PgTypes.IsNumber(from) && PgTypes.IsNumber(to))
        || (PgTypes.IsOid(from) && PgTypes.IsInteger(to))
        || (PgTypes.IsTimestamp(from) && (PgTypes.IsTimestamp(to) || to == SqlType.Date || to == SqlType.Time))
        || (from == PgTypes.Interval && to == SqlType.Time)
        || ((PgTypes.IsJson(from) || PgTypes.IsShownAsJson(from)) && (PgTypes.IsJson(to) || PgTypes.IsShownAsJson(to)))
        || (PgTypes.ItemOf(from) is { } item && to is ArrayType array && IsAssignable(item, array.Item));

    /// <summary>The common type of two types, as in UNION; null if there is none.</summary>
    public static SqlType? Common(SqlType? first, SqlType? second) => (first, second) switch
    {
        (null, _) or (_, null) => first ?? second,
        _ when first == second => first,
        _ when PgTypes.IsText(first) && PgTypes.IsText(second) => SqlType.String,
        _ when PgTypes.IsOid(first) && PgTypes.IsOid(second) => PgTypes.Oid,
        _ when PgTypes.ItemOf(first) is { } left && PgTypes.ItemOf(second) is { } right =>
            Common(left, right) is { } item ? new ArrayType(item) : null,
        _ => IsImplicit(first, second) ? PgTypes.Unlimited(second) : IsImplicit(second, first) ? PgTypes.Unlimited(first) : null,
    };

    /// <summary>Finds what <c>::</c> does; null if there is no such cast.</summary>
    public static Func<object, object?>? Find(SqlType from, SqlType to, PgContext context) => (from, to) switch
    {
        _ when from == to || (from is DecimalType && to == PgTypes.Numeric) => Same,
        _ when from == SqlType.Boolean && PgTypes.IsText(to) => value => PgText.Parse((bool)value ? "true" : "false", to, context),
        _ when from == PgTypes.Bpchar => value => PgText.Parse(((string)value).TrimEnd(' '), to, context),
        _ when PgTypes.IsText(from) && PgTypes.IsText(to) && to != PgTypes.Char => Same,
        _ when PgTypes.IsText(from) || PgTypes.IsText(to) => value => PgText.Parse(PgText.Format(value, from, context), to, context),
        _ when PgTypes.IsNumber(from) && PgTypes.IsNumber(to) => OfNumbers(from, to),
        _ when (PgTypes.IsInteger(from) || PgTypes.IsOid(from)) && (PgTypes.IsInteger(to) || PgTypes.IsOid(to)) => value => Integer(Long(value), to),
        _ when from == SqlType.Boolean && to == SqlType.Integer => value => (bool)value ? 1 : 0,
        _ when from == SqlType.Integer && to == SqlType.Boolean => value => (int)value != 0,
        _ when PgTypes.ItemOf(from) is { } item && to is ArrayType array => Find(item, array.Item, context) is { } cast
            ? value => ((IList)value).Cast<object?>().Select(entry => entry is null ? null : cast(entry)).ToList()
            : null,
        (StructType left, StructType right) when left.Fields.Count == right.Fields.Count => OfRows(left, right, context),
        _ when PgTypes.IsJson(from) || PgTypes.IsShownAsJson(from) => OfJson(from, to, context),
        _ => OfTimes(from, to, context.Session),
    };

    /// <summary>The cast that changes nothing.</summary>
    public static Func<object, object?> Same { get; } = value => value;

    public static bool Holds(SqlType type, long number) => type switch
    {
        _ when type == SqlType.Bigint => true,
        _ when type == SqlType.Integer => number is >= int.MinValue and <= int.MaxValue,
        _ when type == PgTypes.Smallint => number is >= short.MinValue and <= short.MaxValue,
        // An oid is unsigned, and a negative int stands for the oid with the same bits.
        _ => number is >= int.MinValue and <= uint.MaxValue,
    };

    /// <summary>Makes a value of an integer type or an oid.</summary>
    /// <exception cref="SqlException">The type does not hold the number.</exception>
    public static object Integer(long number, SqlType type) => !Holds(type, number) ? throw OutOfRange(type)
        : type == SqlType.Bigint ? number
        : type == SqlType.Integer || type == PgTypes.Smallint ? (object)(int)number
        : (long)(uint)number;

    public static long Long(object value) => value is int number ? number : (long)value;

    public static SqlException OutOfRange(SqlType type) => SqlError.Of(SqlError.NumericValueOutOfRange, $"{PgTypes.Display(type)} out of range");

    /// <exception cref="SqlException">The number has more digits before the point than the type.</exception>
    public static object Fit(object number, DecimalType type)
    {
        try
        {
            return type == PgTypes.Numeric ? PgNumbers.Of(number) : Decimals.Fit(number, type);
        }
        catch (ArithmeticException e)
        {
            throw new SqlException("numeric field overflow", e) { State = SqlError.NumericValueOutOfRange };
        }
    }

    /// <summary>Rounds a double to a real.</summary>
    public static double Real(double number)
    {
        if (!float.IsFinite((float)number) && double.IsFinite(number))
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "value out of range: overflow");
        }

        return (float)number;
    }

    private static Func<object, object?> OfNumbers(SqlType from, SqlType to) => to switch
    {
        DecimalType digits when IsFloat(from) => value => Fit(PgNumbers.Of((double)value, from == PgTypes.Real ? 6 : 15), digits),
        DecimalType digits => value => Fit(value, digits),
        _ when to == SqlType.Double => value => ToDouble(value),
        _ when to == PgTypes.Real => value => Real(ToDouble(value)),
        _ when IsFloat(from) => value => NarrowToInteger(Math.Round((double)value), to),
        _ when from is DecimalType => value => NarrowToInteger(Decimals.Unscaled(value, 0), to),
        _ => value => Integer(Long(value), to),
    };

    private static bool IsFloat(SqlType type) => type == PgTypes.Real || type == SqlType.Double;

    private static object NarrowToInteger(double rounded, SqlType type) =>
        rounded is >= long.MinValue and < long.MaxValue ? Integer((long)rounded, type) : throw OutOfRange(type);

    private static object NarrowToInteger(BigInteger rounded, SqlType type)
    {
        if (rounded.GetBitLength() >= 64)
        {
            throw OutOfRange(type);
        }

        return Integer((long)rounded, type);
    }

    /// <summary>The nearest double. .NET's conversion of a decimal is exact only for few digits, so others are parsed from their text.</summary>
    public static double ToDouble(object value) => value switch
    {
        double number => number,
        decimal { Scale: <= 6 } and > -1e9m and < 1e9m => (double)(decimal)value,
        int or long => Long(value),
        _ => double.Parse(Decimals.TextOf(value, 0), CultureInfo.InvariantCulture) is var number && double.IsFinite(number)
            ? number
            : throw OutOfRange(SqlType.Double),
    };

    private static Func<object, object?>? OfRows(StructType from, StructType to, PgContext context)
    {
        var casts = from.Fields.Zip(to.Fields, (left, right) => Find(left.Type, right.Type, context)).ToList();
        return casts.Contains(null) ? null : value =>
            ((object?[])value).Select((field, index) => field is null ? null : casts[index]!(field)).ToArray();
    }

    private static Func<object, object?>? OfJson(SqlType from, SqlType to, PgContext context)
    {
        if (PgTypes.IsJson(to) || PgTypes.IsShownAsJson(to))
        {
            return to == PgTypes.Jsonb || to == PgTypes.Json
                ? value => PgJson.Of(value, from, context, isBinary: true)
                : value => PgJson.ValueOf(PgJson.Parse(PgText.Format(value, from, context)), to, context);
        }

        if (from != PgTypes.Jsonb || !(PgTypes.IsNumber(to) || to == SqlType.Boolean))
        {
            return null;
        }

        var ofNumber = Find(PgTypes.Numeric, to, context);
        return value => PgJson.Parse((string)value).ValueKind switch
        {
            JsonValueKind.Number when ofNumber is not null => ofNumber(Decimals.Parse((string)value)),
            JsonValueKind.True or JsonValueKind.False when ofNumber is null => (string)value == "true",
            _ => throw SqlError.Of(SqlError.InvalidParameterValue, $"cannot cast jsonb {value} to type {PgTypes.Display(to)}"),
        };
    }

    private static object? TimeOfDay(long micros) => PgTimes.IsInfinite(micros) ? null : PgTimes.Time(PgTimes.TimeOf(micros));

    private static Func<object, object?>? OfTimes(SqlType from, SqlType to, IPgSession session)
    {
        if (from == SqlType.Time || from == PgTypes.Interval)
        {
            return to == PgTypes.Interval ? value => new Interval(0, 0, PgTimes.MicrosOf(value))
                : to == SqlType.Time ? value => PgTimes.Time(PgTimes.TimeOf(((Interval)value).Micros))
                : null;
        }

        Func<object, long>? local = from == SqlType.Date ? value => PgTimes.MicrosOfDate((int)value)
            : from == SqlType.Timestamp ? PgTimes.MicrosOf
            : from == PgTypes.TimestampTz ? value => PgZones.ToLocal(PgTimes.MicrosOf(value), session.Zone)
            : null;
        return local is null ? null
            : to == SqlType.Date ? value => PgTimes.DateOf(local(value))
            : to == SqlType.Timestamp ? value => PgTimes.Timestamp(local(value))
            : to == PgTypes.TimestampTz ? value => PgTimes.Timestamp(PgZones.ToUtc(local(value), session.Zone))
            : to == SqlType.Time && from != SqlType.Date ? value => TimeOfDay(local(value))
            : null;
    }
}
