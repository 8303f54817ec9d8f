using System.Globalization;
using System.Text.Json;

namespace Milena.Connect.Api;

/// <summary>
/// Writes dates, times of day and timestamps for <see cref="PlainJson"/>. A value may be a .NET date or time, or the
/// underlying number of days or milliseconds.
/// </summary>
internal static class JsonTime
{
    public static void Write(
        Utf8JsonWriter json, JsonTimes form, Schema? schema, object value, Action<Utf8JsonWriter, long> writeNumber)
    {
        var isText = form is JsonTimes.Text or JsonTimes.PaddedText;
        if (WideTime.Of(schema, value) is not { } time)
        {
            WriteTimeOfDay(json, form, isText, value, writeNumber);
            return;
        }

        var isDate = value is DateOnly or int;
        if (isText)
        {
            var timeFormat = isDate ? "" : "'T'HH:mm:ss.FFFFFFF'Z'";
            json.WriteStringValue(time.ToString(timeFormat));
        }
        else if (isDate && form == JsonTimes.Numbers)
        {
            writeNumber(json, time.Days);
        }
        else
        {
            writeNumber(json, time.Milliseconds);
        }
    }

    private static void WriteTimeOfDay(
        Utf8JsonWriter json, JsonTimes form, bool isText, object value, Action<Utf8JsonWriter, long> writeNumber)
    {
        var ticks = value is TimeOnly time ? time.Ticks : (int)value * TimeSpan.TicksPerMillisecond;
        if (!isText)
        {
            writeNumber(json, ticks / TimeSpan.TicksPerMillisecond);
            return;
        }

        if (ticks is < 0 or > TimeSpan.TicksPerDay)
        {
            throw new DataException(
                $"{value} milliseconds after midnight are no time of day. Declare the field as a number, or drop it with ReplaceField.");
        }

        // The hours are formatted separately because TimeOnly cannot hold 24:00.
        var (hours, ticksInHour) = Math.DivRem(ticks, TimeSpan.TicksPerHour);
        var format = form == JsonTimes.PaddedText ? "mm:ss.fffffff" : "mm:ss.FFFFFFF";
        var minutes = new TimeOnly(ticksInHour).ToString(format, CultureInfo.InvariantCulture);
        json.WriteStringValue(string.Create(CultureInfo.InvariantCulture, $"{hours:00}:{minutes}"));
    }
}
