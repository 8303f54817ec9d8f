using System.Globalization;
using System.Numerics;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Converts the Debezium logical types that change data capture sources produce. These types represent times as
/// integers in various units, and decimals as structs.
/// </summary>
internal static class DebeziumTypes
{
    public const string VariableDecimal = "io.debezium.data.VariableScaleDecimal";

    /// <summary>
    /// The column type that stores a <see cref="VariableDecimal"/> as a string of digits. Other text columns store the
    /// struct as JSON.
    /// </summary>
    public const string DecimalText = "DECIMAL_TEXT";

    private const string TimePrefix = "io.debezium.time.";

    /// <summary>The scale of a new column for <see cref="VariableDecimal"/>, where the database needs one.</summary>
    private const int Scale = 18;

    /// <summary>
    /// Maps a Debezium type to the Connect logical type that determines the SQL type of a new column.
    /// </summary>
    public static Schema ForNewColumn(Schema schema) => schema.Name switch
    {
        $"{TimePrefix}Date" => LogicalTypes.DateSchema,
        $"{TimePrefix}Time" or $"{TimePrefix}MicroTime" or $"{TimePrefix}NanoTime" => LogicalTypes.TimeSchema,
        $"{TimePrefix}Timestamp" or $"{TimePrefix}MicroTimestamp" or $"{TimePrefix}NanoTimestamp" =>
            LogicalTypes.TimestampSchema,
        VariableDecimal => LogicalTypes.DecimalSchema(Scale),
        _ => schema,
    };

    public static bool HasMicroseconds(Schema schema) =>
        schema.Name is $"{TimePrefix}MicroTime" or $"{TimePrefix}NanoTime" or $"{TimePrefix}MicroTimestamp"
            or $"{TimePrefix}NanoTimestamp";

    /// <summary>Finds the function that converts a Debezium field's values for the given column.</summary>
    /// <returns>
    /// Null if no conversion is needed: the field has no Debezium type, or the column has the field's underlying type.
    /// For example, a numeric column stores a time as its raw number.
    /// </returns>
    public static Func<object, object>? FindConversion(Schema schema, TypeName name, ColumnType column) =>
        (schema.Name, schema.Type) switch
        {
            (VariableDecimal, SchemaType.Struct) when IsDecimalColumn(name, column) =>
                value => ReadVariableDecimal((Struct)value),
            (VariableDecimal, SchemaType.Struct) => value => JsonText.Serialize(value, schema),
            _ when column.IsNumber => null,
            ($"{TimePrefix}Date", SchemaType.Int32) => value => WideTime.OfDays((int)value).ToString(""),
            ($"{TimePrefix}Time", SchemaType.Int32) =>
                value => FormatTimeOfDay((int)value * TimeSpan.TicksPerMillisecond),
            ($"{TimePrefix}MicroTime", SchemaType.Int64) =>
                value => FormatTimeOfDay((long)value * TimeSpan.TicksPerMicrosecond),
            ($"{TimePrefix}NanoTime", SchemaType.Int64) =>
                value => FormatTimeOfDay((long)value / TimeSpan.NanosecondsPerTick),
            ($"{TimePrefix}Timestamp", SchemaType.Int64) => value => FormatTimestamp((long)value, perSecond: 1_000),
            ($"{TimePrefix}MicroTimestamp", SchemaType.Int64) =>
                value => FormatTimestamp((long)value, perSecond: 1_000_000),
            ($"{TimePrefix}NanoTimestamp", SchemaType.Int64) =>
                value => FormatTimestamp((long)value, perSecond: 1_000_000_000),
            // Add the unit, because PostgreSQL interprets a plain number as seconds.
            ($"{TimePrefix}MicroDuration", SchemaType.Int64) when name.Word == "interval" =>
                value => string.Create(CultureInfo.InvariantCulture, $"{value} microseconds"),
            // Remove the trailing Z: these values have it even though the source column has no time zone.
            ($"{TimePrefix}IsoDate" or $"{TimePrefix}IsoTime" or $"{TimePrefix}IsoTimestamp", SchemaType.String)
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

    /// <summary>Formats a time as a string, because it may be 24:00 or, if it comes from MySQL, any duration.</summary>
    private static string FormatTimeOfDay(long ticks)
    {
        var time = new TimeSpan(ticks).Duration();
        var sign = ticks < 0 ? "-" : "";
        var text = string.Create(
            CultureInfo.InvariantCulture, $"{sign}{(long)time.TotalHours:00}:{time:mm\\:ss\\.fffffff}");
        return text.TrimEnd('0').TrimEnd('.');
    }

    /// <summary>
    /// Formats a timestamp without a UTC offset. The value is a wall-clock time, so no time zone conversion may apply.
    /// </summary>
    private static string FormatTimestamp(long count, long perSecond)
    {
        // The sentinel values for infinity are the same in every unit, so they can be detected as milliseconds.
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
