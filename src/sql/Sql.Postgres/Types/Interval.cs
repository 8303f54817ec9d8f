using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres.Types;

/// <summary>
/// PostgreSQL's interval. Months, days and microseconds are stored separately, because the lengths of months and days
/// vary. Comparisons count a month as 30 days.
/// </summary>
internal sealed partial record Interval(int Months, int Days, long Micros) : IComparable
{
    /// <summary>Each unit's names and size. <see cref="NormalizeUnit"/> returns the first name.</summary>
    private static readonly (string[] Names, Interval Size)[] Units =
    [
        (["microsecond", "microseconds", "us", "usec", "usecs"], new(0, 0, 1)),
        (["millisecond", "milliseconds", "ms", "msec", "msecs"], new(0, 0, 1000)),
        (["second", "seconds", "s", "sec", "secs"], new(0, 0, PgTimes.Second)),
        (["minute", "minutes", "m", "min", "mins"], new(0, 0, PgTimes.Minute)),
        (["hour", "hours", "h", "hr", "hrs"], new(0, 0, PgTimes.Hour)),
        (["day", "days", "d"], new(0, 1, 0)),
        (["week", "weeks", "w"], new(0, 7, 0)),
        (["month", "months", "mon", "mons"], new(1, 0, 0)),
        (["year", "years", "y", "yr", "yrs"], new(12, 0, 0)),
        (["decade", "decades", "dec", "decs"], new(120, 0, 0)),
        (["century", "centuries", "c", "cent"], new(1200, 0, 0)),
        (["millennium", "millennia", "millenniums", "mil", "mils"], new(12_000, 0, 0)),
    ];

    /// <summary>The total length in microseconds.</summary>
    public Int128 Span => ((((Int128)Months * 30) + Days) * PgTimes.Day) + Micros;

    public static Interval operator +(Interval left, Interval right) =>
        CreateChecked(
            (decimal)left.Months + right.Months, (decimal)left.Days + right.Days, (decimal)left.Micros + right.Micros);

    public static Interval operator -(Interval value) =>
        CreateChecked(-(decimal)value.Months, -(decimal)value.Days, -(decimal)value.Micros);

    public static Interval operator -(Interval left, Interval right) => left + -right;

    /// <summary>
    /// Returns the canonical name of a unit, such as <c>minute</c> for <c>MINS</c>. An unknown name is only lowercased.
    /// </summary>
    public static string NormalizeUnit(string name)
    {
        var lower = name.ToLowerInvariant();
        return Array.Find(Units, unit => unit.Names.Contains(lower)).Names?[0] ?? lower;
    }

    /// <summary>Reads <c>1 day 2 hours ago</c>, <c>1-2 3 04:05:06</c> or <c>P1DT2H</c>.</summary>
    /// <exception cref="SqlException">The text is no interval.</exception>
    public static Interval Parse(string text)
    {
        var rest = text.Trim().TrimStart('@').ToLowerInvariant();
        var isAgo = rest.EndsWith(" ago", StringComparison.Ordinal);
        var isIso = rest.StartsWith('p');
        var isInTimePart = false;
        if (isIso)
        {
            rest = rest[1..];
        }

        if (isAgo)
        {
            rest = rest[..^" ago".Length];
        }

        var sum = new Interval(0, 0, 0);
        var position = 0;
        do
        {
            var part = Part().Match(rest, position);
            isInTimePart |= part.Groups["t"].Success;
            if (!part.Success || (isInTimePart && !isIso))
            {
                throw CreateSyntaxError(text);
            }

            position += part.Length;
            if (part.Groups["second"].Success)
            {
                sum += ParseClockTime(part, text);
            }
            else if (part.Groups["months"].Success)
            {
                sum += ParseYearsAndMonths(part, text);
            }
            else
            {
                var unit = part.Groups["unit"].Value;
                if (unit.Length == 0)
                {
                    unit = InferUnit(rest, position);
                }
                else if (isIso && unit.EndsWith('t'))
                {
                    // In P1DT2H, the T belongs to the next part.
                    unit = unit[..^1];
                    position--;
                }

                if (isIso && !isInTimePart && unit == "m")
                {
                    unit = "mon";
                }

                var unitSize = Array.Find(Units, entry => entry.Names.Contains(unit)).Size
                    ?? throw CreateSyntaxError(text);
                sum += MultiplyUnit(unitSize, GetSign(part) * GetNumber(part, "number"));
            }
        }
        while (position < rest.Length);
        return isAgo ? -sum : sum;
    }

    public Interval Times(double factor) => ScaleParts(part => part * factor);

    public Interval DividedBy(double divisor)
    {
        if (divisor == 0)
        {
            throw SqlError.Of(SqlError.DivisionByZero, "division by zero");
        }

        return ScaleParts(part => part / divisor);
    }

    public int CompareTo(object? obj) => Span.CompareTo(((Interval)obj!).Span);

    public bool Equals(Interval? other) => other is not null && Span == other.Span;

    public override int GetHashCode() => Span.GetHashCode();

    /// <summary>Formats the interval in the <c>postgres</c> interval style.</summary>
    public override string ToString()
    {
        var text = new StringBuilder();
        var isAfterNegative = false;
        foreach (var (count, unit) in new[] { (Months / 12, "year"), (Months % 12, "mon"), (Days, "day") })
        {
            if (count != 0)
            {
                var plus = isAfterNegative && count > 0 ? "+" : "";
                var plural = count == 1 ? "" : "s";
                text.Append(CultureInfo.InvariantCulture, $" {plus}{count} {unit}{plural}");
                isAfterNegative = count < 0;
            }
        }

        if (Micros != 0 || text.Length == 0)
        {
            text.Append(' ');
            if (Micros < 0)
            {
                text.Append('-');
            }
            else if (isAfterNegative)
            {
                text.Append('+');
            }

            // Clamp first, because Math.Abs throws for long.MinValue.
            text.Append(PgTimeTexts.FormatTime(Math.Abs(Math.Max(Micros, -long.MaxValue))));
        }

        return text.ToString(1, text.Length - 1);
    }

    private static int GetSign(Match part) => part.Groups["sign"].Value == "-" ? -1 : 1;

    private static decimal GetNumber(Match part, string group) =>
        decimal.Parse(part.Groups[group].ValueSpan, CultureInfo.InvariantCulture);

    /// <summary>
    /// Reads <c>h:m:s</c> or <c>h:m</c>. Two numbers with a fraction, <c>m:s.f</c>, are minutes and seconds.
    /// </summary>
    private static Interval ParseClockTime(Match part, string text)
    {
        var hours = GetNumber(part, "number");
        var minutes = GetNumber(part, "second");
        var seconds = 0m;
        if (part.Groups["third"].Success)
        {
            seconds = GetNumber(part, "third");
        }
        else if (part.Groups["second"].Value.Contains('.', StringComparison.Ordinal))
        {
            seconds = minutes;
            minutes = hours;
            hours = 0;
        }

        if (minutes >= 60 || seconds > 60)
        {
            throw CreateSyntaxError(text);
        }

        var totalSeconds = (((hours * 60) + minutes) * 60) + seconds;
        return CreateChecked(0, 0, GetSign(part) * totalSeconds * PgTimes.Second);
    }

    private static Interval ParseYearsAndMonths(Match part, string text)
    {
        var years = GetNumber(part, "number");
        var months = GetNumber(part, "months");
        if (months >= 12)
        {
            throw CreateSyntaxError(text);
        }

        return CreateChecked(GetSign(part) * ((years * 12) + months), 0, 0);
    }

    /// <summary>
    /// Infers the unit of a bare number: days if a time of day follows, and seconds at the end of the text.
    /// </summary>
    /// <returns>The unit, or an empty string if the number is in any other position.</returns>
    private static string InferUnit(string text, int nextPartStart)
    {
        if (nextPartStart == text.Length)
        {
            return "s";
        }

        var isBeforeTime = Part().Match(text, nextPartStart).Groups["second"].Success;
        return isBeforeTime ? "d" : "";
    }

    private static SqlException CreateSyntaxError(string text) =>
        SqlError.Of(SqlError.InvalidDatetimeFormat, $"invalid input syntax for type interval: \"{text}\"");

    private static Interval CreateChecked(decimal months, decimal days, decimal micros)
    {
        if (months is < int.MinValue or > int.MaxValue
            || days is < int.MinValue or > int.MaxValue
            || Math.Abs(micros) > long.MaxValue)
        {
            throw PgTimes.CreateOutOfRangeError("interval");
        }

        return new Interval((int)months, (int)days, (long)Math.Round(micros));
    }

    /// <summary>
    /// Fractional years are rounded to months. Fractional months carry into days, and fractional days into the time.
    /// </summary>
    private static Interval MultiplyUnit(Interval unit, decimal count)
    {
        var months = unit.Months > 1 ? Math.Round(unit.Months * count) : unit.Months * count;
        var days = (unit.Days * count) + (months % 1 * 30);
        return CreateChecked(
            Math.Truncate(months), Math.Truncate(days), (unit.Micros * count) + (days % 1 * PgTimes.Day));
    }

    private Interval ScaleParts(Func<double, double> scale)
    {
        var months = scale(Months);
        var days = scale(Days);
        var micros = scale(Micros);

        // A coarse check that rejects NaN and keeps the casts to long valid. CreateChecked applies the exact limits.
        var isInRange = Math.Abs(months) < 1e10 && Math.Abs(days) < 1e10 && Math.Abs(micros) < 9.2e18;
        if (!isInRange)
        {
            throw PgTimes.CreateOutOfRangeError("interval");
        }

        var carriedDays = Math.Round(months % 1 * 30, 6);
        var carriedSeconds = Math.Round(((days % 1) + (carriedDays % 1)) * TimeSpan.SecondsPerDay, 6);
        var totalDays = (long)days + (long)carriedDays + (long)(carriedSeconds / TimeSpan.SecondsPerDay);
        var totalMicros = (long)Math.Round(micros + (carriedSeconds % TimeSpan.SecondsPerDay * PgTimes.Second));
        return CreateChecked((long)months, totalDays, totalMicros);
    }

    /// <summary>
    /// Matches the next part of an interval: an optional ISO "t" and sign, then a clock time
    /// (<c>number:second:third</c>), years and months (<c>number-months</c>), or a number with an optional unit.
    /// </summary>
    [GeneratedRegex(@"\G\s*(?<t>t)?(?<sign>[+-]?)\s*(?<number>[0-9]{1,16}(?:\.[0-9]*)?|\.[0-9]+)(?![0-9])"
        + @"(?::(?<second>[0-9]{1,2}(?:\.[0-9]*)?)(?::(?<third>[0-9]{1,2}(?:\.[0-9]*)?))?|-(?<months>[0-9]{1,2})(?![0-9-])|\s*(?<unit>[a-z]*)),?\s*")]
    private static partial Regex Part();
}
