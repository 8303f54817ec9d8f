using System.Globalization;
using System.Text.Json;

namespace Milena.Connect.Api;

/// <summary>Writes dates, times of day and timestamps for <see cref="PlainJson"/>, also those that are given as their number.</summary>
internal static class JsonTime
{
    public static void Write(Utf8JsonWriter json, JsonTimes form, Schema? schema, object value, Action<Utf8JsonWriter, long> writeNumber)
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
            json.WriteStringValue(time.ToString(isDate ? "" : "'T'HH:mm:ss.FFFFFFF'Z'"));
            return;
        }

        writeNumber(json, isDate && form == JsonTimes.Numbers ? time.Days : time.Milliseconds);
    }

    private static void WriteTimeOfDay(Utf8JsonWriter json, JsonTimes form, bool isText, object value, Action<Utf8JsonWriter, long> writeNumber)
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

        var (hours, rest) = Math.DivRem(ticks, TimeSpan.TicksPerHour);
        var minutes = new TimeOnly(rest).ToString(form == JsonTimes.PaddedText ? "mm:ss.fffffff" : "mm:ss.FFFFFFF", CultureInfo.InvariantCulture);
        json.WriteStringValue(string.Create(CultureInfo.InvariantCulture, $"{hours:00}:{minutes}"));
    }
}
