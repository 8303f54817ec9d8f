using System.Globalization;
using System.Numerics;
using System.Text.RegularExpressions;

namespace Milena.Connectors.ClickHouse;

/// <summary>
/// Formats values for date and time columns, and checks their range. The server would silently store a wrong time for
/// an out-of-range value.
/// </summary>
/// <param name="isNewServer">Older servers end <c>Date</c> and <c>DateTime</c> with the year 2105.</param>
/// <param name="tellClamped">
/// Called with a column name and a message when a time is clamped. If null, out-of-range times are rejected instead.
/// </param>
internal sealed partial class TimeWriter(bool isNewServer, Action<string, string>? tellClamped)
{
    /// <summary>
    /// The largest number that is read as days. It covers 9999-12-31, a common value in tables. Read as milliseconds,
    /// numbers this small would all fall into the first hour of 1970.
    /// </summary>
    private const int MaxDays = 3_000_000;

    private readonly HashSet<string> _reportedColumns = [];

    /// <summary>
    /// Formats a time with an explicit UTC marker, so that the server's or column's time zone does not shift it. A
    /// string whose time is in range is passed through unchanged.
    /// </summary>
    /// <param name="toInteger">Converts a value that is neither a time nor a string to a number.</param>
    /// <exception cref="DataException">The time is out of the column's range.</exception>
    public string Write(string column, ColumnType type, object value, Func<object, BigInteger> toInteger)
    {
        var isDate = type.Name is "Date" or "Date32";
        var digits = type.Name == "DateTime64" ? int.Parse(type.Arguments[0], CultureInfo.InvariantCulture) : 0;
        WideTime time;
        if (value is WideTime wideTime)
        {
            time = wideTime;
        }
        else if (value is not string text)
        {
            var number = toInteger(value);
            time = isDate ? ConvertNumberToDate(number) : ConvertNumberToTime(number, digits);
        }
        else if (WideTime.TryParse(text, out time, out var offset))
        {
            if (!isDate)
            {
                time -= offset ?? TimeSpan.Zero;
            }
        }
        else if (DatePart().Match(text) is { Success: true, Value: not "0000-00-00" } date
            && !WideTime.TryParse(date.Value, out _, out _))
        {
            // The server would roll an invalid day over into the next month.
            throw new DataException($"There is no date {date.Value}.");
        }
        else
        {
            // Leave unrecognized text to the server, which accepts more formats.
            return text;
        }

        var format = isDate ? "" : GetTimeFormat(digits);
        var (first, end) = GetTimeRange(type.Name, digits);
        var closest = new WideTime(Int128.Clamp(time.Ticks, first.Ticks, end.Ticks - 1));
        if (closest == time)
        {
            return value as string ?? time.ToString(format);
        }

        var problem = $"{time.ToString(format)} is not between {first.ToString(format)} and {new WideTime(end.Ticks - 1).ToString(format)}.";
        if (tellClamped is null)
        {
            throw new DataException(
                $"{problem} Give the column a wider type, or set {ClickHouseSinkConnector.ClampsTimes}=true.");
        }

        if (_reportedColumns.Add(column))
        {
            tellClamped(column, $"The column '{column}' gets the closest time that it holds: {problem}");
        }

        return closest.ToString(format);
    }

    [GeneratedRegex("^[0-9]{4}-[0-9]{2}-[0-9]{2}")]
    private static partial Regex DatePart();

    private static string GetTimeFormat(int digits)
    {
        const int MaxFractionDigits = 7;
        var fraction = digits > 0 ? "." + new string('f', Math.Min(digits, MaxFractionDigits)) : "";
        return $"'T'HH:mm:ss{fraction}'Z'";
    }

    /// <summary>
    /// JSON without a schema gives dates as days since 1970. A number too large for days is read as milliseconds.
    /// </summary>
    private static WideTime ConvertNumberToDate(BigInteger number) =>
        BigInteger.Abs(number) > MaxDays ? WideTime.OfMilliseconds((long)number) : WideTime.OfDays((int)number);

    /// <summary>
    /// Reads numbers as ClickHouse does: as seconds, or in the fraction of a second that the column uses. A number too
    /// large for the seconds of a DateTime is in milliseconds, as in JSON without a schema.
    /// </summary>
    private static WideTime ConvertNumberToTime(BigInteger number, int digits)
    {
        if (digits > 0 || number <= uint.MaxValue)
        {
            return new WideTime((Int128)(number * TimeSpan.TicksPerSecond / BigInteger.Pow(10, digits)));
        }

        return WideTime.OfMilliseconds((long)number);
    }

    /// <returns>The end is exclusive.</returns>
    private (WideTime First, WideTime End) GetTimeRange(string type, int digits) => type switch
    {
        // With 9 digits, the limit is that of an int64 of nanoseconds.
        "DateTime64" when digits == 9 => (new DateTime(1900, 1, 1), new DateTime(2262, 4, 11, 23, 47, 16)),
        "DateTime64" or "Date32" => (new DateTime(1900, 1, 1), new DateTime(2300, 1, 1)),
        _ when !isNewServer => (DateTime.UnixEpoch, new DateTime(2106, 1, 1)),
        "Date" => (DateTime.UnixEpoch, WideTime.OfDays(ushort.MaxValue + 1)),
        _ => (DateTime.UnixEpoch, WideTime.OfMilliseconds((uint.MaxValue + 1L) * 1000)),
    };
}
