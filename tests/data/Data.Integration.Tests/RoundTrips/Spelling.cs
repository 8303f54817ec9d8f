using System.Globalization;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Data.Integration.Tests.RoundTrips;

/// <summary>Converts scalar sample values to the representations that the APIs under test accept and return.</summary>
internal static class Spelling
{
    private const long Day = Samples.MillisecondsPerDay;
    private const int DaysOf400Years = 146_097;

    /// <summary>Whether a date or timestamp is outside the years 1 to 9999, or a time is 24:00 or later.</summary>
    public static bool IsOutsideDotNetTimeRange(Shape leaf, object value) => leaf.Kind switch
    {
        Kind.Date => value is < Samples.FirstDay or > Samples.LastDay,
        Kind.Time => value is >= Day,
        Kind.Timestamp => value is < Samples.FirstDay * Day or >= (Samples.LastDay + 1) * Day,
        _ => false,
    };

    /// <summary>Whether a decimal has more digits than <see cref="decimal"/> can hold.</summary>
    public static bool ExceedsDecimalPrecision(object value) =>
        value is BigDecimal number && !(decimal.TryParse($"{number}", CultureInfo.InvariantCulture, out var narrow)
            && ((BigDecimal)narrow).WithScale(number.Scale) == number);

    /// <summary>Converts a value to its form in JSON records, where decimals and times are numbers.</summary>
    public static object InJson(Shape leaf, object value) => value switch
    {
        byte[] bytes => Convert.ToBase64String(bytes),
        float or double when !double.IsFinite(Convert.ToDouble(value, null)) =>
            Convert.ToString(value, CultureInfo.InvariantCulture)!,
        _ => value,
    };

    /// <summary>As <see cref="InJson"/>, with dates and times in ISO 8601.</summary>
    public static object InText(Shape leaf, object value) => (leaf.Kind, value) switch
    {
        (Kind.Date, long days) => FormatDate(days),
        (Kind.Time, long ms) => FormatTime(ms),
        (Kind.Timestamp, long ms) =>
            $"{FormatDate(FloorDivRem(ms, Day).Whole)}T{FormatTime(FloorDivRem(ms, Day).Left)}",
        _ => InJson(leaf, value),
    };

    /// <summary>Converts a value to the underlying type of its Avro logical type.</summary>
    public static object InAvro(Shape leaf, object value) => value switch
    {
        BigDecimal number => number.Unscaled.ToByteArray(isBigEndian: true),
        long number when leaf.Kind is not (Kind.Int64 or Kind.Timestamp) => (int)number,
        _ => value,
    };

    /// <summary>Converts a value to the JSON encoding that the cell's format defines.</summary>
    public static object InJsonOf(Cell cell, Shape leaf, object value) => (cell.Format, leaf.Kind) switch
    {
        (Format.Avro, Kind.Bytes or Kind.Decimal) => Encoding.Latin1.GetString((byte[])InAvro(leaf, value)),
        (Format.Protobuf, Kind.Int64) => ((long)value).ToString(CultureInfo.InvariantCulture),
        (Format.Protobuf, Kind.Timestamp) => $"{InText(leaf, value)}Z".Replace(".000Z", "Z", StringComparison.Ordinal),
        (Format.Protobuf, Kind.Decimal or Kind.Date or Kind.Time) =>
            MessageOf(leaf, value).ToDictionary(field => field.Name, field => (object?)InJson(leaf, field.Value)),
        _ => InJson(leaf, value),
    };

    /// <summary>The fields of the message that Protobuf has for a decimal, date or time.</summary>
    public static (int Number, string Name, object Value)[] MessageOf(Shape leaf, object value) =>
        (leaf.Kind, value) switch
        {
            (Kind.Date, long days) => GetDateFields(days),
            (Kind.Time, long ms) =>
                [
                    (1, "hours", ms / 3_600_000),
                    (2, "minutes", ms / 60_000 % 60),
                    (3, "seconds", ms / 1000 % 60),
                    (4, "nanos", ms % 1000 * 1_000_000),
                ],
            (Kind.Timestamp, long ms) =>
                [(1, "seconds", FloorDivRem(ms, 1000).Whole), (2, "nanos", FloorDivRem(ms, 1000).Left * 1_000_000)],
            _ => [(1, "value", InAvro(leaf, value)), (3, "scale", (long)leaf.Scale)],
        };

    /// <summary>Converts a value to the corresponding .NET type.</summary>
    /// <exception cref="OverflowException">The .NET type cannot hold the value.</exception>
    public static object InDotNet(Shape leaf, object value) => (leaf.Kind, value) switch
    {
        _ when IsOutsideDotNetTimeRange(leaf, value) => throw new OverflowException(),
        (Kind.Int8, long number) => (sbyte)number,
        (Kind.Int16, long number) => (short)number,
        (Kind.Int32 or Kind.Union, long number) => (int)number,
        (Kind.Date, long days) => DateOnly.FromDayNumber((int)(days - Samples.FirstDay)),
        (Kind.Time, long ms) => new TimeOnly(ms * TimeSpan.TicksPerMillisecond),
        (Kind.Timestamp, long ms) => DateTime.UnixEpoch.AddTicks(ms * TimeSpan.TicksPerMillisecond),
        _ => value,
    };

    private static (int Number, string Name, object Value)[] GetDateFields(long days)
    {
        var (year, date) = ToCivilDate(days);
        return [(1, "year", year), (2, "month", (long)date.Month), (3, "day", (long)date.Day)];
    }

    private static string FormatDate(long days)
    {
        var (year, date) = ToCivilDate(days);
        return string.Create(CultureInfo.InvariantCulture, $"{(year > 9999 ? "+" : "")}{year:0000}-{date:MM-dd}");
    }

    private static string FormatTime(long ms) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{ms / 3_600_000:00}:{ms / 60_000 % 60:00}:{ms / 1000 % 60:00}.{ms % 1000:000}");

    /// <summary>The year, and a date with the same month and day: the calendar repeats after 400 years.</summary>
    private static (long Year, DateOnly Date) ToCivilDate(long days)
    {
        var (eras, rest) = FloorDivRem(days - Samples.FirstDay, DaysOf400Years);
        var date = DateOnly.FromDayNumber((int)rest);
        return (date.Year + (eras * 400), date);
    }

    private static (long Whole, long Left) FloorDivRem(long number, long unit)
    {
        var (whole, left) = Math.DivRem(number, unit);
        return left < 0 ? (whole - 1, left + unit) : (whole, left);
    }
}
