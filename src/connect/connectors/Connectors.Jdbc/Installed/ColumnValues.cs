using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Converts values to the small set of types that <see cref="DatabaseDialect.SetValue"/> accepts, so that no dialect
/// depends on how its database parses strings.
/// </summary>
internal static partial class ColumnValues
{
    /// <exception cref="DataException">The column cannot hold the value.</exception>
    public static object? ConvertForColumn(ColumnType column, object? value) => (column.Kind, value) switch
    {
        (_, null) => null,
        (_, bool flag) when column.IsNumber => ConvertForColumn(column, Convert.ToInt64(flag)),
        (ColumnKind.Boolean, _) => ConvertToBoolean(value),
        _ when column.IsNumber => ConvertToNumber(column.Kind, value),
        // The date and time kinds are the last members of the enum.
        ( >= ColumnKind.Date, _) => ConvertToTime(column.Kind, value),
        (ColumnKind.Bytes, byte[] bytes) => bytes,
        (ColumnKind.Bytes, string text) => System.Text.Encoding.UTF8.GetBytes(text),
        (ColumnKind.Bytes, _) => throw new DataException("It is neither bytes nor a text."),
        (_, DateTimeOffset moment) => moment.ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", CultureInfo.InvariantCulture),
        (_, DateOnly date) => date.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture),
        (_, TimeOnly time) => time.ToString("HH:mm:ss.FFFFFFF", CultureInfo.InvariantCulture),
        (_, bool flag) => flag ? "true" : "false",
        (_, byte[]) => throw new DataException("Bytes are no text."),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };

    /// <summary>Reads a time of day such as <c>09:30:00.5</c> or <c>24:00:00</c>.</summary>
    public static TimeSpan? FindTimeOfDay(string text)
    {
        var match = TimeOfDay().Match(text);
        if (!match.Success)
        {
            return null;
        }

        var hours = int.Parse(match.Groups["hour"].ValueSpan, CultureInfo.InvariantCulture);
        var minutesAndSeconds = TimeSpan.Parse($"00{match.Groups["rest"].Value}", CultureInfo.InvariantCulture);
        return TimeSpan.FromHours(hours) + minutesAndSeconds;
    }

    private static bool ConvertToBoolean(object value) => value switch
    {
        bool flag => flag,
        (sbyte)0 or (short)0 or 0 or 0L => false,
        (sbyte)1 or (short)1 or 1 or 1L => true,
        string text when bool.TryParse(text, out var flag) => flag,
        _ => throw new DataException("It is neither true nor false."),
    };

    private static object ConvertToNumber(ColumnKind kind, object value)
    {
        var text = Convert.ToString(value, CultureInfo.InvariantCulture)!;
        if (kind is ColumnKind.Float32 or ColumnKind.Float64)
        {
            double doubleValue;
            if (value is float single)
            {
                doubleValue = single;
            }
            else if (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out doubleValue))
            {
                throw new DataException("It is no number.");
            }

            return kind == ColumnKind.Float32 ? (object)(float)doubleValue : doubleValue;
        }

        if (!BigDecimal.TryParse(text, out var number))
        {
            throw new DataException("It is no number with digits.");
        }

        // Remove trailing zeros from the fraction.
        while (number.Scale > 0 && (number.Unscaled % 10).IsZero)
        {
            number = new BigDecimal(number.Unscaled / 10, number.Scale - 1);
        }

        if (kind == ColumnKind.Decimal)
        {
            return number;
        }

        var integer = number.WithScale(0).Unscaled;
        // The integer kinds are consecutive, and each has twice the bits of the one before.
        var bitCount = 8 << (kind - ColumnKind.Int8);
        if (integer.GetBitLength() >= bitCount)
        {
            throw new DataException("The number is out of range.");
        }

        return kind switch
        {
            ColumnKind.Int64 => (object)(long)integer,
            ColumnKind.Int32 => (object)(int)integer,
            _ => (object)(short)integer,
        };
    }

    private static object ConvertToTime(ColumnKind kind, object value)
    {
        var timeOfDay = value switch
        {
            TimeOnly clockTime => clockTime.ToTimeSpan(),
            string text => FindTimeOfDay(text),
            _ => null,
        };
        if (timeOfDay is { } sinceMidnight)
        {
            return kind switch
            {
                ColumnKind.Time => sinceMidnight,
                // In a database without a time-of-day type, the time is stored as a timestamp on 1970-01-01.
                ColumnKind.Timestamp => default(WideTime) + sinceMidnight,
                _ => throw new DataException("It has no date."),
            };
        }

        var (time, offset) = value switch
        {
            DateTimeOffset moment => ((WideTime)moment.DateTime, moment.Offset),
            DateOnly date => (date.ToDateTime(TimeOnly.MinValue), TimeSpan.Zero),
            string text when WideTime.TryParse(text, out var parsed, out var parsedOffset) =>
                (parsed, parsedOffset ?? TimeSpan.Zero),
            _ => throw new DataException("It is no date or time in the form of ISO 8601."),
        };
        return kind switch
        {
            ColumnKind.Time => throw new DataException("It is no time of day."),
            ColumnKind.Date => WideTime.OfDays(time.Days),
            ColumnKind.Moment => time - offset,
            _ => time,
        };
    }

    [GeneratedRegex(
        @"^(?<hour>[0-9]{1,3})(?<rest>:[0-5][0-9](:[0-5][0-9](\.[0-9]{1,7})?)?)\z", RegexOptions.ExplicitCapture)]
    private static partial Regex TimeOfDay();
}
