using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Text.Json;

namespace Milena.Sql.Postgres.Types;

/// <summary>The casts of PostgreSQL's dialect. A value that does not fit is an error.</summary>
internal static class PgCasts
{
    // The significant decimal digits that each floating-point type always keeps.
    public const int RealDigits = 6;
    public const int DoubleDigits = 15;

    /// <summary>Whether a value is converted to the other type without an explicit cast.</summary>
    public static bool IsImplicit(SqlType from, SqlType to) => from == to
        || (PgTypes.IsNumber(from) && PgTypes.RankOf(from) <= PgTypes.RankOf(to))
        || IsImplicitToOid(from, to)
        || IsImplicitFromText(from, to)
        || IsImplicitBetweenTimes(from, to)
        || (PgTypes.IsShownAsJson(from) && to == PgTypes.Jsonb)
        || (PgTypes.ItemOf(from) is { } item && to is ArrayType array && IsImplicit(item, array.Item))
        || IsImplicitBetweenRows(from, to);

    /// <summary>Whether a value may be stored in a column of another type without a cast.</summary>
    public static bool IsAssignable(SqlType from, SqlType to) => IsImplicit(from, to)
        || PgTypes.IsText(to)
        || (PgTypes.IsNumber(from) && PgTypes.IsNumber(to))
        || (PgTypes.IsOid(from) && PgTypes.IsInteger(to))
        || IsAssignableBetweenTimes(from, to)
        || (IsJsonLike(from) && IsJsonLike(to))
        || (PgTypes.ItemOf(from) is { } item && to is ArrayType array && IsAssignable(item, array.Item));

    /// <summary>The common type of two types, as in UNION; null if there is none.</summary>
    public static SqlType? FindCommonType(SqlType? first, SqlType? second) => (first, second) switch
    {
        (null, _) or (_, null) => first ?? second,
        _ when first == second => first,
        _ when PgTypes.IsText(first) && PgTypes.IsText(second) => SqlType.String,
        _ when PgTypes.IsOid(first) && PgTypes.IsOid(second) => PgTypes.Oid,
        _ when PgTypes.ItemOf(first) is { } left && PgTypes.ItemOf(second) is { } right =>
            FindCommonType(left, right) is { } item ? new ArrayType(item) : null,
        _ when IsImplicit(first, second) => PgTypes.WithoutLimits(second),
        _ when IsImplicit(second, first) => PgTypes.WithoutLimits(first),
        _ => null,
    };

    /// <summary>Finds the conversion for an explicit cast (<c>::</c>); null if there is no such cast.</summary>
    public static Func<object, object?>? Find(SqlType from, SqlType to, PgContext context)
    {
        var onlyDropsLimits = from is DecimalType && to == PgTypes.Numeric;
        if (from == to || onlyDropsLimits)
        {
            return Identity;
        }

        if (PgTypes.IsText(from) || PgTypes.IsText(to))
        {
            return CreateTextCast(from, to, context);
        }

        if (PgTypes.IsNumber(from) && PgTypes.IsNumber(to))
        {
            return CreateNumberCast(from, to);
        }

        if (IsIntegerOrOid(from) && IsIntegerOrOid(to))
        {
            return value => BoxInteger(ToInt64(value), to);
        }

        if (from == SqlType.Boolean && to == SqlType.Integer)
        {
            return value => (bool)value ? 1 : 0;
        }

        if (from == SqlType.Integer && to == SqlType.Boolean)
        {
            return value => (int)value != 0;
        }

        if (PgTypes.ItemOf(from) is { } item && to is ArrayType array)
        {
            return Find(item, array.Item, context) is { } itemCast ? CreateArrayCast(itemCast) : null;
        }

        if (from is StructType left && to is StructType right && left.Fields.Count == right.Fields.Count)
        {
            return FindRowCast(left, right, context);
        }

        return IsJsonLike(from) ? FindJsonCast(from, to, context) : FindTimeCast(from, to, context.Session);
    }

    /// <summary>The cast that changes nothing.</summary>
    public static Func<object, object?> Identity { get; } = value => value;

    public static bool CanHold(SqlType type, long number) => type switch
    {
        _ when type == SqlType.Bigint => true,
        _ when type == SqlType.Integer => number is >= int.MinValue and <= int.MaxValue,
        _ when type == PgTypes.Smallint => number is >= short.MinValue and <= short.MaxValue,
        // An oid is unsigned, and a negative int stands for the oid with the same bits.
        _ => number is >= int.MinValue and <= uint.MaxValue,
    };

    /// <summary>Boxes a number as the .NET type that represents the given SQL integer or OID type.</summary>
    /// <exception cref="SqlException">The type does not hold the number.</exception>
    public static object BoxInteger(long number, SqlType type)
    {
        if (!CanHold(type, number))
        {
            throw CreateOutOfRangeError(type);
        }

        if (type == SqlType.Bigint)
        {
            return number;
        }

        if (type == SqlType.Integer || type == PgTypes.Smallint)
        {
            return (int)number;
        }

        return (long)(uint)number;
    }

    public static long ToInt64(object value) => value is int number ? number : (long)value;

    public static SqlException CreateOutOfRangeError(SqlType type) =>
        SqlError.Of(SqlError.NumericValueOutOfRange, $"{PgTypes.Display(type)} out of range");

    /// <exception cref="SqlException">The number has more digits before the point than the type.</exception>
    public static object Fit(object number, DecimalType type)
    {
        try
        {
            return type == PgTypes.Numeric ? PgNumbers.ToNumeric(number) : Decimals.Fit(number, type);
        }
        catch (ArithmeticException e)
        {
            throw new SqlException("numeric field overflow", e) { State = SqlError.NumericValueOutOfRange };
        }
    }

    /// <summary>Rounds a double to a real.</summary>
    public static double RoundToReal(double number)
    {
        if (!float.IsFinite((float)number) && double.IsFinite(number))
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "value out of range: overflow");
        }

        return (float)number;
    }

    private static bool IsJsonLike(SqlType type) => PgTypes.IsJson(type) || PgTypes.IsShownAsJson(type);

    private static bool IsIntegerOrOid(SqlType type) => PgTypes.IsInteger(type) || PgTypes.IsOid(type);

    private static bool IsImplicitToOid(SqlType from, SqlType to)
    {
        if (PgTypes.IsInteger(from) || from == PgTypes.Oid)
        {
            return PgTypes.IsOid(to);
        }

        return PgTypes.IsReg(from) && to == PgTypes.Oid;
    }

    private static bool IsImplicitFromText(SqlType from, SqlType to)
    {
        if (!PgTypes.IsText(from) || to == PgTypes.Char)
        {
            return false;
        }

        return PgTypes.IsText(to) || to == PgTypes.RegClass;
    }

    private static bool IsImplicitBetweenTimes(SqlType from, SqlType to) =>
        (from == SqlType.Date && PgTypes.IsTimestamp(to))
        || (from == SqlType.Timestamp && to == PgTypes.TimestampTz)
        || (from == SqlType.Time && to == PgTypes.Interval);

    private static bool IsImplicitBetweenRows(SqlType from, SqlType to)
    {
        if (from is not StructType left || to is not StructType right || left.Fields.Count != right.Fields.Count)
        {
            return false;
        }

        return left.Fields.Zip(right.Fields)
            .All(pair => pair.First.Name == pair.Second.Name && IsImplicit(pair.First.Type, pair.Second.Type));
    }

    private static bool IsAssignableBetweenTimes(SqlType from, SqlType to)
    {
        if (PgTypes.IsTimestamp(from))
        {
            return PgTypes.IsTimestamp(to) || to == SqlType.Date || to == SqlType.Time;
        }

        return from == PgTypes.Interval && to == SqlType.Time;
    }

    /// <summary>A cast from or to a text type.</summary>
    private static Func<object, object?> CreateTextCast(SqlType from, SqlType to, PgContext context)
    {
        if (from == SqlType.Boolean)
        {
            return value => PgText.Parse((bool)value ? "true" : "false", to, context);
        }

        if (from == PgTypes.Bpchar)
        {
            return value => PgText.Parse(((string)value).TrimEnd(' '), to, context);
        }

        if (PgTypes.IsText(from) && PgTypes.IsText(to) && to != PgTypes.Char)
        {
            return Identity;
        }

        return value => PgText.Parse(PgText.Format(value, from, context), to, context);
    }

    private static Func<object, object?> CreateArrayCast(Func<object, object?> itemCast) =>
        value => ((IList)value).Cast<object?>().Select(entry => entry is null ? null : itemCast(entry)).ToList();

    private static Func<object, object?> CreateNumberCast(SqlType from, SqlType to) => to switch
    {
        DecimalType digits when from == PgTypes.Real =>
            value => Fit(PgNumbers.FromDouble((double)value, RealDigits), digits),
        DecimalType digits when from == SqlType.Double =>
            value => Fit(PgNumbers.FromDouble((double)value, DoubleDigits), digits),
        _ when to == PgTypes.Numeric => PgNumbers.ToNumeric,
        DecimalType digits => value => Fit(value, digits),
        _ when to == SqlType.Double => value => ToDouble(value),
        _ when to == PgTypes.Real => value => RoundToReal(ToDouble(value)),
        _ when IsFloat(from) => value => NarrowToInteger(Math.Round((double)value), to),
        _ when from is DecimalType => value => NarrowToInteger(Decimals.Unscaled(value, 0), to),
        _ => value => BoxInteger(ToInt64(value), to),
    };

    private static bool IsFloat(SqlType type) => type == PgTypes.Real || type == SqlType.Double;

    private static object NarrowToInteger(double rounded, SqlType type)
    {
        if (rounded is not (>= long.MinValue and < long.MaxValue))
        {
            throw CreateOutOfRangeError(type);
        }

        return BoxInteger((long)rounded, type);
    }

    private static object NarrowToInteger(BigInteger rounded, SqlType type)
    {
        if (rounded.GetBitLength() >= 64)
        {
            throw CreateOutOfRangeError(type);
        }

        return BoxInteger((long)rounded, type);
    }

    /// <summary>
    /// Converts a number to the nearest double. .NET's decimal conversion rounds correctly only for values with few
    /// digits, so longer values are converted through text.
    /// </summary>
    public static double ToDouble(object value) => value switch
    {
        double number => number,
        decimal { Scale: <= 6 } and > -1e9m and < 1e9m => (double)(decimal)value,
        int or long => ToInt64(value),
        _ => ParseFiniteDouble(Decimals.Format(value, 0)),
    };

    private static double ParseFiniteDouble(string text)
    {
        var number = double.Parse(text, CultureInfo.InvariantCulture);
        if (!double.IsFinite(number))
        {
            throw CreateOutOfRangeError(SqlType.Double);
        }

        return number;
    }

    private static Func<object, object?>? FindRowCast(StructType from, StructType to, PgContext context)
    {
        var casts = from.Fields.Zip(to.Fields, (left, right) => Find(left.Type, right.Type, context)).ToList();
        if (casts.Contains(null))
        {
            return null;
        }

        return value =>
            ((object?[])value).Select((field, index) => field is null ? null : casts[index]!(field)).ToArray();
    }

    private static Func<object, object?>? FindJsonCast(SqlType from, SqlType to, PgContext context)
    {
        if (PgTypes.IsJson(to))
        {
            return value => PgJson.Serialize(value, from, context, isBinary: true);
        }

        if (PgTypes.IsShownAsJson(to))
        {
            return value => PgJson.Deserialize(PgJson.Parse(PgText.Format(value, from, context)), to, context);
        }

        var isToScalar = PgTypes.IsNumber(to) || to == SqlType.Boolean;
        if (from != PgTypes.Jsonb || !isToScalar)
        {
            return null;
        }

        var numberCast = Find(PgTypes.Numeric, to, context);
        return value => PgJson.Parse((string)value).ValueKind switch
        {
            JsonValueKind.Number when numberCast is not null => numberCast(Decimals.Parse((string)value)),
            JsonValueKind.True or JsonValueKind.False when numberCast is null => (string)value == "true",
            _ => throw SqlError.Of(
                SqlError.InvalidParameterValue, $"cannot cast jsonb {value} to type {PgTypes.Display(to)}"),
        };
    }

    private static object? ToTimeOfDay(long micros) =>
        PgTimes.IsInfinite(micros) ? null : PgTimes.BoxTime(PgTimes.TimeOf(micros));

    private static Func<object, object?>? FindTimeCast(SqlType from, SqlType to, IPgSession session)
    {
        if (from == SqlType.Time && to == PgTypes.Interval)
        {
            return value => new Interval(0, 0, PgTimes.MicrosOf(value));
        }

        if (from == PgTypes.Interval && to == SqlType.Time)
        {
            return value => PgTimes.BoxTime(PgTimes.TimeOf(((Interval)value).Micros));
        }

        if (FindLocalMicrosConversion(from, session) is not { } toLocalMicros)
        {
            return null;
        }

        if (to == SqlType.Date)
        {
            return value => PgTimes.DateOf(toLocalMicros(value));
        }

        if (to == SqlType.Timestamp)
        {
            return value => PgTimes.BoxTimestamp(toLocalMicros(value));
        }

        if (to == PgTypes.TimestampTz)
        {
            return value => PgTimes.BoxTimestamp(PgZones.ToUtc(toLocalMicros(value), session.Zone));
        }

        if (to == SqlType.Time && from != SqlType.Date)
        {
            return value => ToTimeOfDay(toLocalMicros(value));
        }

        return null;
    }

    private static Func<object, long>? FindLocalMicrosConversion(SqlType from, IPgSession session)
    {
        if (from == SqlType.Date)
        {
            return value => PgTimes.MicrosOfDate((int)value);
        }

        if (from == SqlType.Timestamp)
        {
            return PgTimes.MicrosOf;
        }

        if (from == PgTypes.TimestampTz)
        {
            return value => PgZones.ToLocal(PgTimes.MicrosOf(value), session.Zone);
        }

        return null;
    }
}
