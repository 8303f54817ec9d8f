using System.Globalization;
using System.Text.Json;

namespace Milena.Connect.Api;

/// <summary>Writes dates, times of day and timestamps for <see cref="PlainJson"/>.</summary>
/// <remarks>
/// Kafka's types reach further than .NET's: before year 1, after year 9999, and to 24:00. Such a value is given as the number of its logical type.
/// </remarks>
internal static class JsonTime
{
    private const long MsPerDay = TimeSpan.MillisecondsPerDay;

    /// <summary>The Gregorian calendar repeats after 400 years.</summary>
    private const int DaysPer400Years = 146_097;

    private static readonly DateOnly Epoch = DateOnly.FromDateTime(DateTime.UnixEpoch);

    public static void Write(Utf8JsonWriter json, JsonTimes form, Schema? schema, object value)
    {
        var (type, days, ticks) = Split(schema, value);
        if (form is JsonTimes.Numbers or JsonTimes.Milliseconds)
        {
            json.WriteNumberValue(
                type == LogicalTypes.Date && form == JsonTimes.Numbers ? days : (days * MsPerDay) + (ticks / TimeSpan.TicksPerMillisecond));
            return;
        }

        json.WriteStringValue(type switch
        {
            LogicalTypes.Date => DateOf(days),
            LogicalTypes.Timestamp => $"{DateOf(days)}T{TimeOf(ticks, isPadded: false)}Z",
            _ when (days, ticks) is (0, _) or (1, 0) => TimeOf((days * TimeSpan.TicksPerDay) + ticks, form == JsonTimes.PaddedText),
            _ => throw new DataException(
                $"{value} milliseconds after midnight are no time of day. Declare the field as a number, or drop it with ReplaceField."),
        });
    }

    /// <returns>The logical type, the days since 1970, and the ticks since midnight.</returns>
    private static (string Type, long Days, long Ticks) Split(Schema? schema, object value)
    {
        switch (value)
        {
            case DateOnly date:
                return (LogicalTypes.Date, date.DayNumber - Epoch.DayNumber, 0);
            case TimeOnly time:
                return (LogicalTypes.Time, 0, time.Ticks);
            case DateTime moment:
                return (LogicalTypes.Timestamp, DateOnly.FromDateTime(moment).DayNumber - Epoch.DayNumber, moment.TimeOfDay.Ticks);
            default:
                var number = Convert.ToInt64(value, CultureInfo.InvariantCulture);
                var (days, ms) = schema!.Name == LogicalTypes.Date ? (number, 0) : FloorDivide(number, MsPerDay);
                return (schema.Name!, days, ms * TimeSpan.TicksPerMillisecond);
        }
    }

    /// <summary>Years are counted as in ISO 8601: 1 BC is year 0, and a year outside 0 to 9999 has a sign.</summary>
    private static string DateOf(long days)
    {
        var (cycles, rest) = FloorDivide(days, DaysPer400Years);
        var date = Epoch.AddDays((int)rest);
        var year = date.Year + (400 * cycles);
        return string.Create(CultureInfo.InvariantCulture, $"{(year > 9999 ? "+" : "")}{year:0000}-{date.Month:00}-{date.Day:00}");
    }

    private static string TimeOf(long ticks, bool isPadded)
    {
        var rest = new TimeOnly(ticks % TimeSpan.TicksPerHour).ToString(isPadded ? "mm:ss.fffffff" : "mm:ss.FFFFFFF", CultureInfo.InvariantCulture);
        return string.Create(CultureInfo.InvariantCulture, $"{ticks / TimeSpan.TicksPerHour:00}:{rest}");
    }

    private static (long Quotient, long Remainder) FloorDivide(long number, long divisor)
    {
        var (quotient, rest) = Math.DivRem(number, divisor);
        return rest < 0 ? (quotient - 1, rest + divisor) : (quotient, rest);
    }
}
