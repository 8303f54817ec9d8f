using System.Globalization;

namespace Milena.Schemas.Serdes;

/// <summary>What the logical type of a schema's type says, as far as .NET types depend on it.</summary>
internal static class AvroLogical
{
    private const int GuidSize = 16;

    /// <summary>The unit of a point in time or a time of day, in ticks of 100 ns; null where the type is none.</summary>
    public static double? UnitOf(AvroType type, bool isTimeOfDay) => (LogicalOf(type), isTimeOfDay) switch
    {
        ("timestamp-millis" or "local-timestamp-millis", false) or ("time-millis", true) => TimeSpan.TicksPerMillisecond,
        ("timestamp-micros" or "local-timestamp-micros", false) or ("time-micros", true) => TimeSpan.TicksPerMicrosecond,
        ("timestamp-nanos" or "local-timestamp-nanos", false) => 0.01,
        _ => null,
    };

    public static bool IsDate(AvroType type) => type.Kind == AvroKind.Int && LogicalOf(type) == "date";

    public static bool IsGuid(AvroType type) => type.Kind == AvroKind.String || (type.Kind == AvroKind.Fixed && type.Size == GuidSize);

    /// <summary>The digits of a decimal; null where the type is none.</summary>
    public static (int Precision, int Scale)? DigitsOf(AvroType type) =>
        type.Kind is AvroKind.Bytes or AvroKind.Fixed && LogicalOf(type) == "decimal" && NumberOf(type, "precision") is { } precision ? (precision, NumberOf(type, "scale") ?? 0) : null;

    private static string? LogicalOf(AvroType type) => type.Properties.GetValueOrDefault("logicalType") is { Kind: JsonKind.Text } name ? name.Text : null;

    private static int? NumberOf(AvroType type, string property) =>
        type.Properties.GetValueOrDefault(property) is { Kind: JsonKind.Number } number && int.TryParse(number.Text, NumberStyles.None, CultureInfo.InvariantCulture, out var value) && value <= 1000 ? value : null;
}
