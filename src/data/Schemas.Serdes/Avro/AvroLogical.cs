namespace Milena.Schemas.Serdes;

/// <summary>Reads the Avro logical types that .NET types map to.</summary>
internal static class AvroLogical
{
    private const int GuidSize = 16;
    private const int MaxDigits = 1000;

    /// <summary>The unit of a timestamp or a time of day, in ticks of 100 ns; null for other types.</summary>
    public static double? UnitOf(AvroType type, bool isTimeOfDay) =>
        AvroLogicalText.UnitOf(type) is > 0 and var unit && type.LogicalType != AvroNames.DateType && AvroLogicalText.IsTimeOfDay(type) == isTimeOfDay
            ? (double)unit / TimeSpan.NanosecondsPerTick
            : null;

    public static bool IsDate(AvroType type) => type.Kind == AvroKind.Int && type.LogicalType == AvroNames.DateType;

    public static bool IsGuid(AvroType type) => type.Kind == AvroKind.String || (type.Kind == AvroKind.Fixed && type.Size == GuidSize);

    /// <summary>The precision and scale of a decimal; null for other types.</summary>
    public static (int Precision, int Scale)? DigitsOf(AvroType type) =>
        type.Kind is AvroKind.Bytes or AvroKind.Fixed && type.LogicalType == AvroNames.DecimalType
        && NumberOf(type, AvroNames.Precision) is { } precision
            ? (precision, NumberOf(type, AvroNames.Scale) ?? 0)
            : null;

    private static int? NumberOf(AvroType type, string property) => type.NumberOf(property) is >= 0 and <= MaxDigits and var digits ? digits : null;
}
