using System.Globalization;

namespace Milena.Sql.Formats;

/// <summary>
/// Reads the texts that CDC sources write for dates and times: <c>2026-03-01T11:00:00.000001Z</c>, <c>2026-03-01Z</c>,
/// <c>11:00:00Z</c> and <c>infinity</c>.
/// </summary>
/// <remarks>Methods throw <see cref="FormatException"/> for a text of another type.</remarks>
internal static class IsoTimes
{
    private const int MicrosPerMs = 1000;

    /// <summary>Whether a text names its zone or is infinite. Any other text would need a guess.</summary>
    public static bool IsUnambiguous(string text) =>
        text is [.., 'Z'] or [.., '+' or '-', _, _, ':', _, _] or "infinity" or "-infinity";

    /// <param name="type">DATE, TIME or TIMESTAMP.</param>
    public static object Read(string text, SqlType type)
    {
        if (!IsUnambiguous(text))
        {
            throw new FormatException($"'{text}' is no {type} with a zone, such as 2026-05-01T12:30:15Z.");
        }

        if (type == SqlType.Date)
        {
            return ReadDays(text);
        }

        if (type == SqlType.Time)
        {
            return ReadTimeMs(text);
        }

        return ReadTimestampMs(text);
    }

    /// <returns>Microseconds since midnight.</returns>
    public static long ReadTimeMicros(string text) => ((long)ReadTimeMs(text) * MicrosPerMs) + ReadMicrosOfMs(text);

    /// <returns>Microseconds since 1970; the limits of a long for the infinite times.</returns>
    public static long ReadTimestampMicros(string text)
    {
        var ms = ReadTimestampMs(text);
        return ms is long.MaxValue or long.MinValue ? ms : checked((ms * MicrosPerMs) + ReadMicrosOfMs(text));
    }

    private static int ReadDays(string text) => text switch
    {
        "infinity" => int.MaxValue,
        "-infinity" => int.MinValue,
        _ => TimeTexts.ParseDate(text.TrimEnd('Z')),
    };

    private static int ReadTimeMs(string text) =>
        text == "24:00:00Z" ? (int)Values.MsPerDay : TimeTexts.ParseTime(text.TrimEnd('Z'));

    private static long ReadTimestampMs(string text) => text switch
    {
        "infinity" => long.MaxValue,
        "-infinity" => long.MinValue,
        _ => TimeTexts.ParseTimestamp(text.TrimEnd('Z')),
    };

    /// <summary>Reads the fourth to sixth digit of the fraction of a second.</summary>
    private static int ReadMicrosOfMs(string text)
    {
        var point = text.IndexOf('.', StringComparison.Ordinal);
        if (point < 0)
        {
            return 0;
        }

        var fraction = string.Concat(text.Skip(point + 1).TakeWhile(char.IsAsciiDigit)).PadRight(6, '0');
        return int.Parse(fraction.AsSpan(3, 3), CultureInfo.InvariantCulture);
    }
}
