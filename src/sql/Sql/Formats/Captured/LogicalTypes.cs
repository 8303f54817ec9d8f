using System.Globalization;
using System.Numerics;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Finds the types whose stored values need the name in their schema to be understood.</summary>
internal static class LogicalTypes
{
    private static readonly Dictionary<string, TimeCount> TimeCounts = new()
    {
        ["io.debezium.time.Date"] = new(SqlType.Integer, SqlType.Date, TimeCount.Day),
        ["io.debezium.time.Time"] = new(SqlType.Integer, SqlType.Time, TimeCount.Millisecond),
        ["io.debezium.time.MicroTime"] = new(SqlType.Bigint, SqlType.Time, TimeCount.Microsecond),
        ["io.debezium.time.NanoTime"] = new(SqlType.Bigint, SqlType.Time, TimeCount.Nanosecond),
        ["io.debezium.time.Timestamp"] = new(SqlType.Bigint, SqlType.Timestamp, TimeCount.Millisecond),
        ["io.debezium.time.MicroTimestamp"] = new(SqlType.Bigint, SqlType.Timestamp, TimeCount.Microsecond),
        ["io.debezium.time.NanoTimestamp"] = new(SqlType.Bigint, SqlType.Timestamp, TimeCount.Nanosecond),
    };

    /// <returns>A <see cref="TimeCount"/> or an <see cref="UnscaledDecimal"/>; null for all other types.</returns>
    public static SqlType? Find(DataType type) => type switch
    {
        { Kind: DataKind.Int32, Name: { } name } => FindTimeCount(name, SqlType.Integer),
        { Kind: DataKind.Int64, Name: { } name } => FindTimeCount(name, SqlType.Bigint),
        // Avro has no decimals whose scale is negative or exceeds their precision.
        { Kind: DataKind.Bytes, Name: ConnectNames.Decimal } => FindUnscaledDecimal(type),
        _ => null,
    };

    public static bool IsTemporal(SqlType type) =>
        type == SqlType.Timestamp || type == SqlType.Time || type == SqlType.Date;

    /// <summary>The narrowest DECIMAL that holds the values of a database's type, whatever its scale.</summary>
    public static DecimalType ToDecimalType(int precision, int scale) =>
        scale < 0 ? new DecimalType(precision - scale, 0) : new DecimalType(Math.Max(precision, scale), scale);

    /// <summary>
    /// Whether a struct is Debezium's <c>VariableScaleDecimal</c>. Its fields decide, because Protobuf keeps no name.
    /// </summary>
    public static bool IsVariableDecimal(SqlType type) =>
        type is StructType { Fields: [("scale", var scale), ("value", var digits)] }
        && scale == SqlType.Integer
        && digits == SqlType.Bytes;

    /// <param name="value">A struct for which <see cref="IsVariableDecimal"/> holds.</param>
    public static object ReadVariableDecimal(object value)
    {
        var fields = (object?[])value;
        return new UnscaledDecimal((int?)fields[0] ?? 0).Read((byte[]?)fields[1] ?? []);
    }

    private static TimeCount? FindTimeCount(string name, SqlType stored) =>
        TimeCounts.TryGetValue(name, out var count) && count.Stored == stored ? count : null;

    private static UnscaledDecimal? FindUnscaledDecimal(DataType type)
    {
        var text = type.Parameters.GetValueOrDefault(ConnectNames.Scale);
        return int.TryParse(text, CultureInfo.InvariantCulture, out var scale) ? new UnscaledDecimal(scale) : null;
    }
}

/// <summary>A date, time or timestamp that is stored as a number of units. It occurs only in schemas.</summary>
/// <param name="Stored">INTEGER or BIGINT.</param>
/// <param name="Meaning">DATE, TIME or TIMESTAMP.</param>
internal sealed record TimeCount(SqlType Stored, SqlType Meaning, long UnitNanos) : SqlType
{
    // Units in nanoseconds.
    public const long Nanosecond = 1;
    public const long Microsecond = 1000;
    public const long Millisecond = 1_000_000;
    public const long Day = Values.MsPerDay * Millisecond;

    // Debezium gives PostgreSQL's infinite timestamps these numbers in every unit.
    private const long Infinity = 9_223_372_036_825_200_000;
    private const long MinusInfinity = -9_223_372_036_832_400_000;

    protected override string Text => Meaning.ToString();

    /// <summary>Converts a stored number to another unit, rounded down.</summary>
    /// <returns><see cref="long.MaxValue"/> or <see cref="long.MinValue"/> for an infinite date or timestamp.</returns>
    /// <exception cref="FormatException">A time is not within a day, as MySQL's durations may be.</exception>
    public long ConvertTo(long unitNanos, object value)
    {
        var count = value switch
        {
            int.MaxValue when Meaning == Date => Infinity,
            int.MinValue when Meaning == Date => MinusInfinity,
            int small => small,
            _ => (long)value,
        };
        var nanos = (Int128)count * UnitNanos;
        if (Meaning == Time && (nanos < 0 || nanos > Day))
        {
            throw new FormatException($"{count} is no time of day. Declare the column as BIGINT.");
        }

        if (count is Infinity or MinusInfinity)
        {
            return count > 0 ? long.MaxValue : long.MinValue;
        }

        var (units, rest) = Int128.DivRem(nanos, unitNanos);
        return checked((long)(rest < 0 ? units - 1 : units));
    }

    /// <summary>Converts a TIME or TIMESTAMP to the number that is stored as a BIGINT.</summary>
    public long ConvertFromMs(object value) => value switch
    {
        long.MaxValue => Infinity,
        long.MinValue => MinusInfinity,
        _ => checked(Convert.ToInt64(value, CultureInfo.InvariantCulture) * (Millisecond / UnitNanos)),
    };
}

/// <summary>A decimal that is stored as its digits in bytes, without its scale. It occurs only in schemas.</summary>
internal sealed record UnscaledDecimal(int Scale) : SqlType
{
    protected override string Text => "DECIMAL";

    /// <param name="digits">A big-endian integer in two's complement.</param>
    /// <exception cref="OverflowException">The number has more digits than a DECIMAL holds.</exception>
    public object Read(ReadOnlySpan<byte> digits) => Decimals.Of(new BigInteger(digits, isBigEndian: true), Scale);

    public byte[] Write(object number)
    {
        var exact = number is double approximate ? Decimals.Of(approximate) : number;
        return Decimals.Unscaled(exact, Scale).ToByteArray(isBigEndian: true);
    }
}
