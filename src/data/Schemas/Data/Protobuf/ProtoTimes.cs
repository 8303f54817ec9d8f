using System.Globalization;

namespace Milena.Schemas;

/// <summary>
/// The texts of google.protobuf.Timestamp, <c>2024-02-29T12:00:00.500Z</c>, and of google.protobuf.Duration,
/// <c>1.500s</c>.
/// </summary>
/// <remarks>Both messages have seconds as field 1 and nanoseconds as field 2.</remarks>
internal static class ProtoTimes
{
    private const int SecondsField = 1;
    private const int NanosField = 2;
    private const int NanosPerSecond = 1_000_000_000;
    private const int MaxFractionDigits = 9;

    // The start of the year 1 and the end of the year 9999, in seconds since 1970.
    private const long MinTimestamp = -62_135_596_800;
    private const long MaxTimestamp = 253_402_300_799;

    /// <summary>About 10,000 years.</summary>
    private const long MaxDuration = 315_576_000_000;

    /// <summary>The length of <c>2024-02-29T12:00:00</c>.</summary>
    private const int DateAndTimeLength = 19;

    /// <exception cref="FormatException">The value is out of range.</exception>
    public static string FormatTimestamp(ReadOnlySpan<byte> data)
    {
        var (seconds, nanos) = ReadSecondsAndNanos(data);
        if (seconds is < MinTimestamp or > MaxTimestamp || nanos is < 0 or >= NanosPerSecond)
        {
            throw new FormatException(
                $"The timestamp of {seconds} seconds and {nanos} nanoseconds is not between the years 1 and 9999.");
        }

        var time = DateTime.UnixEpoch.AddSeconds(seconds);
        return string.Create(CultureInfo.InvariantCulture, $"{time:yyyy-MM-dd'T'HH:mm:ss}{FormatFraction(nanos)}Z");
    }

    /// <inheritdoc cref="FormatTimestamp"/>
    public static string FormatDuration(ReadOnlySpan<byte> data)
    {
        var (seconds, nanos) = ReadSecondsAndNanos(data);
        var isTooLong = seconds is < -MaxDuration or > MaxDuration;
        var hasTooManyNanos = nanos is <= -NanosPerSecond or >= NanosPerSecond;
        var hasOppositeSigns = Math.Sign(seconds) * Math.Sign(nanos) < 0;
        if (isTooLong || hasTooManyNanos || hasOppositeSigns)
        {
            throw new FormatException(
                $"The duration of {seconds} seconds and {nanos} nanoseconds is too long, or has two signs.");
        }

        var sign = seconds < 0 || nanos < 0 ? "-" : "";
        return string.Create(
            CultureInfo.InvariantCulture, $"{sign}{Math.Abs(seconds)}{FormatFraction(Math.Abs(nanos))}s");
    }

    /// <exception cref="FormatException">The text is not a valid value.</exception>
    public static void WriteTimestamp(ProtoEncoder to, string text)
    {
        if (!TryParseTimestamp(text, out var seconds, out var nanos))
        {
            throw new FormatException($"'{text}' is no time like 2024-02-29T12:00:00Z.");
        }

        WriteSecondsAndNanos(to, seconds, nanos);
    }

    /// <inheritdoc cref="WriteTimestamp"/>
    public static void WriteDuration(ProtoEncoder to, string text)
    {
        if (!TryParseAbsoluteDuration(text, out var seconds, out var nanos))
        {
            throw new FormatException($"'{text}' is no duration like 1.5s.");
        }

        var sign = text.StartsWith('-') ? -1 : 1;
        WriteSecondsAndNanos(to, sign * seconds, sign * nanos);
    }

    private static bool TryParseTimestamp(string text, out long seconds, out int nanos)
    {
        seconds = 0;
        nanos = 0;
        var zoneStart = text.AsSpan().LastIndexOfAny('Z', '+', '-');
        if (zoneStart < DateAndTimeLength)
        {
            return false;
        }

        var hasDateAndTime = DateTime.TryParseExact(
            text[..DateAndTimeLength],
            "yyyy-MM-dd'T'HH:mm:ss",
            CultureInfo.InvariantCulture,
            DateTimeStyles.None,
            out var time);
        if (!hasDateAndTime
            || !TryReadFraction(text[DateAndTimeLength..zoneStart], out nanos)
            || !TryReadZone(text[zoneStart..], out var offsetSeconds))
        {
            return false;
        }

        var localSeconds = (time.Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerSecond;
        seconds = localSeconds - offsetSeconds;
        return seconds is >= MinTimestamp and <= MaxTimestamp;
    }

    private static bool TryParseAbsoluteDuration(string text, out long seconds, out int nanos)
    {
        seconds = 0;
        nanos = 0;
        if (!text.EndsWith('s') || text.StartsWith("--", StringComparison.Ordinal))
        {
            return false;
        }

        var point = text.IndexOf('.', StringComparison.Ordinal);
        var secondsEnd = point >= 0 ? point : text.Length - 1;
        var secondsText = text.AsSpan(0, secondsEnd).TrimStart('-');
        return long.TryParse(secondsText, NumberStyles.None, CultureInfo.InvariantCulture, out seconds)
            && seconds <= MaxDuration
            && TryReadFraction(text[secondsEnd..^1], out nanos);
    }

    private static (long Seconds, int Nanos) ReadSecondsAndNanos(ReadOnlySpan<byte> data)
    {
        var seconds = 0L;
        var nanos = 0;
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            if (!decoder.TryReadTag(out var number, out var wire))
            {
                throw new FormatException("The time is damaged.");
            }

            if (number is SecondsField or NanosField && wire == ProtoWire.Varint && decoder.TryReadVarint(out var bits))
            {
                if (number == SecondsField)
                {
                    seconds = (long)bits;
                }
                else
                {
                    nanos = (int)bits;
                }
            }
            else if (!decoder.TrySkip(number, wire, 0))
            {
                throw new FormatException("The time is damaged.");
            }
        }

        return (seconds, nanos);
    }

    private static void WriteSecondsAndNanos(ProtoEncoder encoder, long seconds, int nanos)
    {
        if (seconds != 0)
        {
            encoder.WriteTag(SecondsField, ProtoWire.Varint);
            encoder.WriteVarint((ulong)seconds);
        }

        if (nanos != 0)
        {
            encoder.WriteTag(NanosField, ProtoWire.Varint);
            encoder.WriteVarint((ulong)nanos);
        }
    }

    /// <summary>The fraction of a second with 3, 6 or 9 digits; empty if it is zero.</summary>
    private static string FormatFraction(int nanos) => nanos switch
    {
        0 => "",
        _ when nanos % 1_000_000 == 0 => string.Create(CultureInfo.InvariantCulture, $".{nanos / 1_000_000:D3}"),
        _ when nanos % 1_000 == 0 => string.Create(CultureInfo.InvariantCulture, $".{nanos / 1_000:D6}"),
        _ => string.Create(CultureInfo.InvariantCulture, $".{nanos:D9}"),
    };

    private static bool TryReadFraction(string text, out int nanos)
    {
        nanos = 0;
        if (text.Length == 0)
        {
            return true;
        }

        var digits = text[1..];
        if (text[0] != '.' || digits.Length is 0 or > MaxFractionDigits)
        {
            return false;
        }

        var nanosText = digits.PadRight(MaxFractionDigits, '0');
        return int.TryParse(nanosText, NumberStyles.None, CultureInfo.InvariantCulture, out nanos);
    }

    private static bool TryReadZone(string text, out int seconds)
    {
        seconds = 0;
        if (text == "Z")
        {
            return true;
        }

        var isRead = TimeSpan.TryParseExact(text[1..], "hh\\:mm", CultureInfo.InvariantCulture, out var offset);
        var sign = text[0] == '-' ? -1 : 1;
        seconds = sign * (int)offset.TotalSeconds;
        return isRead && text[0] != 'Z';
    }
}
