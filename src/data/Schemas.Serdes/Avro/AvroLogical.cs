namespace Milena.Schemas.Serdes;

/// <summary>Reads the Avro logical types that .NET types map to.</summary>
internal static class AvroLogical
{
    private const int GuidSize = 16;
    private const int MaxDigits = 1000;

    /// <summary>The unit of a timestamp or a time of day, in ticks of 100 ns; null for other types.</summary>
    public static double? GetTicksPerUnit(AvroType type, bool isTimeOfDay)
    {
        var nanosecondsPerUnit = AvroLogicalText.GetNanosecondsPerUnit(type);
        var isTime = nanosecondsPerUnit > 0 && type.LogicalType != AvroNames.DateType;
        if (!isTime || AvroLogicalText.IsTimeOfDay(type) != isTimeOfDay)
        {
            return null;
        }

        return (double)nanosecondsPerUnit / TimeSpan.NanosecondsPerTick;
    }

    public static bool IsDate(AvroType type) => type.Kind == AvroKind.Int && type.LogicalType == AvroNames.DateType;

    public static bool IsGuid(AvroType type) =>
        type.Kind == AvroKind.String || (type.Kind == AvroKind.Fixed && type.Size == GuidSize);

    /// <summary>The precision and scale of a decimal; null for other types.</summary>
    public static (int Precision, int Scale)? GetPrecisionAndScale(AvroType type)
    {
        var isDecimal = type.Kind is AvroKind.Bytes or AvroKind.Fixed && type.LogicalType == AvroNames.DecimalType;
        if (!isDecimal || ReadDigitCount(type, AvroNames.Precision) is not { } precision)
        {
            return null;
        }

        return (precision, ReadDigitCount(type, AvroNames.Scale) ?? 0);
    }

    private static int? ReadDigitCount(AvroType type, string property)
    {
        var digits = type.NumberOf(property);
        return digits is >= 0 and <= MaxDigits ? digits : null;
    }
}
