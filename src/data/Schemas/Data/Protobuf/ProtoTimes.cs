using System.Globalization;

namespace Milena.Schemas;

/// <summary>The texts of google.protobuf.Timestamp, <c>2024-02-29T12:00:00.500Z</c>, and of google.protobuf.Duration, <c>1.500s</c>.</summary>
/// <remarks>Both messages have seconds as field 1 and nanoseconds as field 2.</remarks>
internal static class ProtoTimes
{
    private const long MinTimestamp = -62_135_596_800;
    private const long MaxTimestamp = 253_402_300_799;

    /// <summary>About 10,000 years.</summary>
    private const long MaxDuration = 315_576_000_000;

    private const int SecondLength = 19;

    /// <exception cref="FormatException">The value is out of range.</exception>
    public static string TimestampOf(ReadOnlySpan<byte> data)
    {
        var (seconds, nanos) = Read(data);
        return seconds is >= MinTimestamp and <= MaxTimestamp && nanos is >= 0 and < 1_000_000_000
            ? $"{DateTime.UnixEpoch.AddSeconds(seconds):yyyy-MM-dd'T'HH:mm:ss}{FractionOf(nanos)}Z"
            : throw new FormatException($"The timestamp of {seconds} seconds and {nanos} nanoseconds is not between the years 1 and 9999.");
    }

    /// <inheritdoc cref="TimestampOf"/>
    public static string DurationOf(ReadOnlySpan<byte> data)
    {
        var (seconds, nanos) = Read(data);
        if (Math.Abs(Math.Clamp(seconds, -long.MaxValue, long.MaxValue)) > MaxDuration
            || nanos is <= -1_000_000_000 or >= 1_000_000_000
            || (long)Math.Sign(seconds) * Math.Sign(nanos) < 0)
        {
            throw new FormatException($"The duration of {seconds} seconds and {nanos} nanoseconds is too long, or has two signs.");
        }

        var sign = seconds < 0 || nanos < 0 ? "-" : "";
        return string.Create(CultureInfo.InvariantCulture, $"{sign}{Math.Abs(seconds)}{FractionOf(Math.Abs(nanos))}s");
    }

    /// <exception cref="FormatException">The text is not a valid value.</exception>
    public static void WriteTimestamp(ProtoEncoder to, string text)
    {
        var zoneAt = text.AsSpan().LastIndexOfAny('Z', '+', '-');
        if (zoneAt < SecondLength
            || !DateTime.TryParseExact(text[..SecondLength], "yyyy-MM-dd'T'HH:mm:ss", CultureInfo.InvariantCulture, DateTimeStyles.None, out var time)
            || !TryReadFraction(text[SecondLength..zoneAt], out var nanos)
            || !TryReadZone(text[zoneAt..], out var offset)
            || ((time.Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerSecond) - offset
                is not (>= MinTimestamp and <= MaxTimestamp and var seconds))
        {
            throw new FormatException($"'{text}' is no time like 2024-02-29T12:00:00Z.");
        }

        Write(to, seconds, nanos);
    }

    /// <inheritdoc cref="WriteTimestamp"/>
    public static void WriteDuration(ProtoEncoder to, string text)
    {
        var sign = text.StartsWith('-') ? -1 : 1;
        var point = text.Contains('.', StringComparison.Ordinal) ? text.IndexOf('.', StringComparison.Ordinal) : text.Length - 1;
        if (!text.EndsWith('s')
            || !long.TryParse(text.AsSpan(0, point).TrimStart('-'), NumberStyles.None, CultureInfo.InvariantCulture, out var seconds)
            || text.StartsWith("--", StringComparison.Ordinal)
            || seconds > MaxDuration
            || !TryReadFraction(text[point..^1], out var nanos))
        {
            throw new FormatException($"'{text}' is no duration like 1.5s.");
        }

        Write(to, sign * seconds, sign * nanos);
    }

    private static (long Seconds, int Nanos) Read(ReadOnlySpan<byte> data)
    {
        long seconds = 0, nanos = 0;
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            if (!decoder.TryReadTag(out var number, out var wire))
            {
                throw new FormatException("The time is damaged.");
            }

            if (number <= 2 && wire == ProtoWire.Varint && decoder.TryReadVarint(out var bits))
            {
                (seconds, nanos) = number == 1 ? ((long)bits, nanos) : (seconds, (int)bits);
            }
            else if (!decoder.TrySkip(number, wire, 0))
            {
                throw new FormatException("The time is damaged.");
            }
        }

        return (seconds, (int)nanos);
    }

    private static void Write(ProtoEncoder to, long seconds, int nanos)
    {
        if (seconds != 0)
        {
            to.WriteTag(1, ProtoWire.Varint);
            to.WriteVarint((ulong)seconds);
        }

        if (nanos != 0)
        {
            to.WriteTag(2, ProtoWire.Varint);
            to.WriteVarint((ulong)nanos);
        }
    }

    /// <summary>The fraction of a second with 3, 6 or 9 digits; empty if it is zero.</summary>
    private static string FractionOf(int nanos) => nanos switch
    {
        0 => "",
        _ when nanos % 1_000_000 == 0 => string.Create(CultureInfo.InvariantCulture, $".{nanos / 1_000_000:D3}"),
        _ when nanos % 1_000 == 0 => string.Create(CultureInfo.InvariantCulture, $".{nanos / 1_000:D6}"),
        _ => string.Create(CultureInfo.InvariantCulture, $".{nanos:D9}"),
    };

    private static bool TryReadFraction(string text, out int nanos)
    {
        nanos = 0;
        return text.Length == 0 || (text.Length is > 1 and <= 10 && text[0] == '.'
            && int.TryParse(text[1..].PadRight(9, '0'), NumberStyles.None, CultureInfo.InvariantCulture, out nanos));
    }

    private static bool TryReadZone(string text, out int seconds)
    {
        seconds = 0;
        if (text == "Z")
        {
            return true;
        }

        var isRead = TimeSpan.TryParseExact(text[1..], "hh\\:mm", CultureInfo.InvariantCulture, out var offset);
        seconds = (int)offset.TotalSeconds * (text[0] == '-' ? -1 : 1);
        return isRead && text[0] != 'Z';
    }
}
