using System.Globalization;
using System.Numerics;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Debezium's logical types, which sources of changes write: times as counts of their own units, and decimals as
/// structs.
/// </summary>
internal static class DebeziumTypes
{
    public const string VariableDecimal = "io.debezium.data.VariableScaleDecimal";

    /// <summary>
    /// The type of a column that gets a <see cref="VariableDecimal"/> as digits. Other text columns get the struct as
    /// JSON.
    /// </summary>
    public const string DecimalText = "DECIMAL_TEXT";

    private const string Time = "io.debezium.time.";

    /// <summary>The scale of a new column for <see cref="VariableDecimal"/>, where the database needs one.</summary>
    private const int Scale = 18;

    /// <summary>Connect's type that decides the type of a new column.</summary>
    public static Schema ForNewColumn(Schema schema) => schema.Name switch
    {
        $"{Time}Date" => LogicalTypes.DateSchema,
        $"{Time}Time" or $"{Time}MicroTime" or $"{Time}NanoTime" => LogicalTypes.TimeSchema,
        $"{Time}Timestamp" or $"{Time}MicroTimestamp" or $"{Time}NanoTimestamp" => LogicalTypes.TimestampSchema,
        VariableDecimal => LogicalTypes.DecimalSchema(Scale),
        _ => schema,
    };

    public static bool HasMicroseconds(Schema schema) =>
        schema.Name is $"{Time}MicroTime" or $"{Time}NanoTime" or $"{Time}MicroTimestamp" or $"{Time}NanoTimestamp";

    /// <summary>Converts a field's values to what they mean in a column.</summary>
    /// <returns>
    /// Null for other types, and where the column has the underlying type: a column of numbers gets a time's number.
    /// </returns>
    public static Func<object, object>? FindConversion(Schema schema, TypeName name, ColumnType column) =>
        (schema.Name, schema.Type) switch
        {
            (VariableDecimal, SchemaType.Struct) when IsDecimalColumn(name, column) =>
                value => ReadVariableDecimal((Struct)value),
            (VariableDecimal, SchemaType.Struct) => value => JsonText.Serialize(value, schema),
            _ when column.IsNumber => null,
            ($"{Time}Date", SchemaType.Int32) => value => WideTime.OfDays((int)value).ToString(""),
            ($"{Time}Time", SchemaType.Int32) => value => FormatTimeOfDay((int)value * TimeSpan.TicksPerMillisecond),
            ($"{Time}MicroTime", SchemaType.Int64) =>
                value => FormatTimeOfDay((long)value * TimeSpan.TicksPerMicrosecond),
            ($"{Time}NanoTime", SchemaType.Int64) =>
                value => FormatTimeOfDay((long)value / TimeSpan.NanosecondsPerTick),
            ($"{Time}Timestamp", SchemaType.Int64) => value => FormatTimestamp((long)value, perSecond: 1_000),
            ($"{Time}MicroTimestamp", SchemaType.Int64) => value => FormatTimestamp((long)value, perSecond: 1_000_000),
            ($"{Time}NanoTimestamp", SchemaType.Int64) =>
                value => FormatTimestamp((long)value, perSecond: 1_000_000_000),
            // PostgreSQL would take the bare number for seconds.
            ($"{Time}MicroDuration", SchemaType.Int64) when name.Word == "interval" =>
                value => string.Create(CultureInfo.InvariantCulture, $"{value} microseconds"),
            // These end in Z, although the source's column has no time zone.
            ($"{Time}IsoDate" or $"{Time}IsoTime" or $"{Time}IsoTimestamp", SchemaType.String)
                when column.Kind != ColumnKind.String =>
                value => ((string)value).TrimEnd('Z'),
            ("io.debezium.data.Bits", SchemaType.Bytes) when name is { Name: "bit", First: { } length } =>
                value => column.Kind == ColumnKind.Bytes
                    ? Enumerable.Reverse((byte[])value).ToArray()
                    : FormatBits((byte[])value, length),
            _ => null,
        };

    private static bool IsDecimalColumn(TypeName name, ColumnType column) =>
        column.IsNumber || name.Word.Equals(DecimalText, StringComparison.OrdinalIgnoreCase);

    private static BigDecimal ReadVariableDecimal(Struct value)
    {
        if (value["value"] is not byte[] digits || value["scale"] is not int scale)
        {
            throw new DataException(
                $"{Reasons.FormatValue(value)} is no {VariableDecimal}: it needs a value and a scale.");
        }

        return new BigDecimal(new BigInteger(digits, isBigEndian: true), scale);
    }

    /// <summary>A string, because the time may be 24:00, and from MySQL any duration.</summary>
    private static string FormatTimeOfDay(long ticks)
    {
        var time = new TimeSpan(ticks).Duration();
        var sign = ticks < 0 ? "-" : "";
        var text = string.Create(
            CultureInfo.InvariantCulture, $"{sign}{(long)time.TotalHours:00}:{time:mm\\:ss\\.fffffff}");
        return text.TrimEnd('0').TrimEnd('.');
    }

    /// <summary>
    /// A string without an offset: the number is the reading of a clock, which no time zone may shift.
    /// </summary>
    private static string FormatTimestamp(long count, long perSecond)
    {
        // The infinite times have the same numbers in every unit.
        var time = WideTime.OfMilliseconds(count);
        if (!time.IsInfinite)
        {
            time = new WideTime((Int128)count * TimeSpan.TicksPerSecond / perSecond);
        }

        return time.ToString(" HH:mm:ss.FFFFFFF");
    }

    /// <param name="bytes">The lowest bits come first.</param>
    private static string FormatBits(byte[] bytes, int length) =>
        new BigInteger(bytes, isUnsigned: true)
            .ToString("B", CultureInfo.InvariantCulture)
            .TrimStart('0')
            .PadLeft(length, '0');
}
