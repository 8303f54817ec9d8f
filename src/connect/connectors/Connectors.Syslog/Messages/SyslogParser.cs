using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using Milena.Platform;

namespace Milena.Connectors.Syslog;

/// <summary>
/// Parses messages as devices really send them. RFC 3164 only describes what was seen in 2001, and few devices follow
/// it.
/// </summary>
/// <param name="zone">The zone of times that name none.</param>
internal sealed partial class SyslogParser(TimeZoneInfo zone)
{
    private const int HighestPriority = 191;
    private const int LevelsPerFacility = 8;
    private const string Nil = "-";

    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromDays(7);

    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    private static readonly string[] Months =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

    /// <param name="received">Gives the year if the message has none.</param>
    public SyslogMessage Parse(ReadOnlySpan<byte> bytes, DateTimeOffset received)
    {
        var raw = DecodeText(bytes);
        if (FindPriority(raw) is not { } priority)
        {
            return ParseRfc3164(raw, 0, received, isSyslog: false);
        }

        var start = raw.IndexOf('>') + 1;
        var message = TryParseRfc5424(raw, start) ?? ParseRfc3164(raw, start, received, isSyslog: true);
        return message with { Facility = priority / LevelsPerFacility, Level = priority % LevelsPerFacility };
    }

    private static int? FindPriority(string raw)
    {
        var match = Priority().Match(raw);
        if (!match.Success)
        {
            return null;
        }

        var priority = int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture);
        return priority <= HighestPriority ? priority : null;
    }

    /// <summary>
    /// Decodes UTF-8, or else Latin-1, which most programs without UTF-8 write and in which every byte is a character.
    /// </summary>
    private static string DecodeText(ReadOnlySpan<byte> bytes)
    {
        if (bytes.StartsWith(Encoding.UTF8.Preamble))
        {
            bytes = bytes[Encoding.UTF8.Preamble.Length..];
        }

        bytes = bytes.TrimEnd("\r\n\0"u8);
        try
        {
            return StrictUtf8.GetString(bytes);
        }
        catch (DecoderFallbackException)
        {
            // A message that was cut off may end within a character.
            for (var cut = 1; cut < 4 && cut < bytes.Length; cut++)
            {
                if (Rune.DecodeFromUtf8(bytes[^cut..], out _, out _) == OperationStatus.NeedMoreData
                    && Utf8.IsValid(bytes[..^cut]))
                {
                    return Encoding.UTF8.GetString(bytes[..^cut]);
                }
            }

            return Encoding.Latin1.GetString(bytes);
        }
    }

    /// <returns>Null where the text has another form.</returns>
    private SyslogMessage? TryParseRfc5424(string raw, int start)
    {
        if (Header5424().Match(raw, start) is not { Success: true } header)
        {
            return null;
        }

        var time = header.Groups["time"].Value;
        var date = time == Nil ? null : ParseIsoTime(time);
        if (time != Nil && date is null)
        {
            return null;
        }

        var next = header.Index + header.Length;
        if (!StructuredData.TryRead(raw, ref next, out var data))
        {
            // Keep malformed structured data as part of the text.
            next = header.Index + header.Length;
        }

        // Remove the byte order mark that marks the text as UTF-8.
        var text = raw[next..].TrimStart(' ').TrimStart('\uFEFF');
        var cef = CefEvent.TryParse(text);
        var type = cef is null ? SyslogMessage.Rfc5424 : SyslogMessage.Cef;
        return new SyslogMessage(type, raw, text)
        {
            Version = int.Parse(header.Groups["version"].Value, CultureInfo.InvariantCulture),
            Date = date,
            Host = FindField("host"),
            AppName = FindField("app"),
            ProcessId = FindField("process"),
            MessageId = FindField("id"),
            StructuredData = data,
            Event = cef,
        };

        string? FindField(string name) => header.Groups[name].Value switch { Nil => null, var value => value };
    }

    /// <param name="isSyslog">Whether it has a priority.</param>
    private SyslogMessage ParseRfc3164(string raw, int position, DateTimeOffset received, bool isSyslog)
    {
        DateTimeOffset? date = null;
        string? host = null;
        if (BsdTime().Match(raw, position) is { Success: true } bsd && ParseBsdTime(bsd, received) is { } bsdTime)
        {
            date = bsdTime;
            position = bsd.Index + bsd.Length;
            host = FindGroup(bsd, "origin");
        }
        else if (IsoTime().Match(raw, position) is { Success: true } iso
            && ParseIsoTime(iso.Groups["time"].Value) is { } isoTime)
        {
            date = isoTime;
            position = iso.Index + iso.Length;
        }

        // The next word is a host only after a time, and only if it is not the tag.
        if (date is not null && host is null && HostName().Match(raw, position) is { Success: true } name)
        {
            host = name.Groups[1].Value;
            position = name.Index + name.Length;
        }

        var text = raw[position..].TrimStart(' ');
        if (CefEvent.TryParse(text) is { } cef)
        {
            return new SyslogMessage(SyslogMessage.Cef, raw, text)
            {
                Date = date,
                Host = host,
                Version = cef.Version,
                Event = cef,
            };
        }

        if (!isSyslog && date is null)
        {
            return new SyslogMessage(SyslogMessage.Unknown, raw, raw);
        }

        var tag = TagName().Match(text);
        var content = tag.Success ? text[tag.Length..] : text;
        return new SyslogMessage(SyslogMessage.Rfc3164, raw, content)
        {
            Date = date,
            Host = host,
            Tag = FindGroup(tag, "tag"),
            ProcessId = FindGroup(tag, "process"),
        };
    }

    private static string? FindGroup(Match match, string name) =>
        match.Groups[name] is { Success: true } group ? group.Value : null;

    private DateTimeOffset? ParseBsdTime(Match bsd, DateTimeOffset received)
    {
        var month = Array.IndexOf(Months, bsd.Groups["month"].Value) + 1;
        var day = int.Parse(bsd.Groups["day"].Value, CultureInfo.InvariantCulture);
        var yearText = bsd.Groups["year"].Value;
        var zoneName = bsd.Groups["zone"].Value;
        if (!TimesOfDay.TryParse(bsd.Groups["clock"].Value, out var clock))
        {
            return null;
        }

        // Without a year, choose the latest such day that is not in the future, allowing for fast clocks. At New Year,
        // a message from December is from the old year.
        var hasYear = yearText.Length > 0;
        var latestYear = hasYear ? int.Parse(yearText, CultureInfo.InvariantCulture) : received.Year + 1;
        var earliestYear = hasYear ? latestYear : received.Year - 1;
        for (var year = latestYear; year >= earliestYear; year--)
        {
            // In the first and the last year of the calendar, a zone can move the time out of it.
            var isYearInRange = year is > 1 and < 9999;
            if (!isYearInRange || day < 1 || day > DateTime.DaysInMonth(year, month))
            {
                continue;
            }

            var time = ApplyZone(new DateOnly(year, month, day).ToDateTime(clock), zoneName);
            if (hasYear || time - received < MaxClockSkew)
            {
                return time;
            }
        }

        return null;
    }

    /// <summary>A time with its date, as RFC 3339 writes it.</summary>
    private DateTimeOffset? ParseIsoTime(string text)
    {
        text = text.Replace(',', '.');
        var afterSeconds = text.AsSpan("yyyy-MM-ddTHH:mm:ss".Length);
        var hasZone = text.EndsWith('Z') || afterSeconds.ContainsAny('+', '-');
        if (!DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
        {
            return null;
        }

        if (hasZone)
        {
            return time;
        }

        var utcTicks = time.Ticks - zone.GetUtcOffset(time.DateTime).Ticks;
        var isInCalendar = utcTicks >= 0 && utcTicks <= DateTime.MaxValue.Ticks;
        return isInCalendar ? ApplyZone(time.DateTime, zoneName: "") : null;
    }

    /// <param name="zoneName">
    /// The zone in the message. Names such as CET are ambiguous, so the configured zone is used for them.
    /// </param>
    private DateTimeOffset ApplyZone(DateTime time, string zoneName)
    {
        if (zoneName is "UTC" or "GMT" or "Z")
        {
            return new DateTimeOffset(time, TimeSpan.Zero);
        }

        if (zoneName is ['+' or '-', ..])
        {
            var withOffset = $"{time:yyyy-MM-dd'T'HH:mm:ss.fffffff}{zoneName}";
            if (DateTimeOffset.TryParse(withOffset, CultureInfo.InvariantCulture, out var exact))
            {
                return exact;
            }
        }

        return new DateTimeOffset(time, zone.GetUtcOffset(time));
    }

    [GeneratedRegex(@"\A<([0-9]{1,3})>")]
    private static partial Regex Priority();

    [
        GeneratedRegex(
            @"\G(?<version>[1-9][0-9]{0,2}) (?<time>-|\d{4}-\d\d-\d\dT\S{8,40}) (?<host>\S{1,255}) (?<app>\S{1,255}) (?<process>\S{1,255}) (?<id>\S{1,255}) ")
    ]
    private static partial Regex Header5424();

    /// <summary>
    /// Matches a BSD time. Cisco devices put a number and their name before it, a star if the clock is not set, and a
    /// colon after it. Other devices add the year or the zone.
    /// </summary>
    [
        GeneratedRegex(
            @"\G *(?:\d{1,10}: ?)?(?:(?<origin>[\w.-]{1,255}): )?[*.]?(?<month>Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec) {1,2}(?<day>[0-9]{1,2}) (?:(?<year>[0-9]{4}) )?(?<clock>\d{1,2}:\d\d:\d\d(?:\.\d{1,7})?)(?: (?<year>(?:19|20)[0-9][0-9])(?= ))?(?: (?<zone>UTC|GMT|Z|[+-]\d\d:?\d\d)(?=[ :])| [A-Z]{3,5}(?=:))?(?:: ?| |$)")
    ]
    private static partial Regex BsdTime();

    [GeneratedRegex(@"\G *(?<time>\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d{1,9})?(?:Z|[+-]\d\d:?\d\d)?)(?:: ?| |$)")]
    private static partial Regex IsoTime();

    [GeneratedRegex(@"\G *([A-Za-z0-9_.:-]*[A-Za-z0-9_.-])(?: +:? *)(?!$)")]
    private static partial Regex HostName();

    [GeneratedRegex(@"\A(?<tag>%?[^\s:\[\]]{1,255})(?:\[(?<process>[^\]\s]{0,128})\])?: ?")]
    private static partial Regex TagName();
}
