using Milena.Patterns;

namespace Milena.Sql.Functions;

/// <summary>Functions of dates and times.</summary>
internal static class TimeFunctions
{
    private const string PatternNote = " The pattern is one of Java's DateTimeFormatter, such as yyyy-MM-dd HH:mm:ss.";
    private const string TimeZoneNote = " The time zone is UTC, unless one such as Europe/Berlin or +02:00 is given.";
    private const string UnitsNote = " Units are MILLISECONDS, SECONDS, MINUTES, HOURS and DAYS.";
    private const string LegacyNote = " An older function, for numbers in place of dates and times.";
    private const int MsPerDay = 86_400_000;

    private static readonly Cache<DatePattern> PatternCache =
        new(pattern => new DatePattern(pattern, DateDialect.DateTimeFormatter));
    private static readonly Cache<TimeZoneInfo> TimeZoneCache = new(TimeZones.Find);

    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define("FORMAT_DATE", "A DATE as a text." + PatternNote)
            .AddOverload("date DATE, pattern STRING -> STRING", arguments => FormatDate(arguments));
        catalog.Define("DATETOSTRING", "The days since 1970-01-01 as a text." + PatternNote + LegacyNote)
            .AddOverload("days INTEGER, pattern STRING -> STRING", arguments => FormatDate(arguments));
        catalog.Define("FORMAT_TIME", "A TIME as a text." + PatternNote)
            .AddOverload(
                "time TIME, pattern STRING -> STRING",
                arguments => GetPattern(arguments[1]).Format((int)arguments[0]!, TimeZoneInfo.Utc, TimeFields.Time));
        DefineTimestampFormatter(
            catalog, "FORMAT_TIMESTAMP", "A TIMESTAMP as a text." + PatternNote + TimeZoneNote, "time TIMESTAMP");
        DefineTimestampFormatter(
            catalog,
            "TIMESTAMPTOSTRING",
            "The milliseconds since 1970-01-01 as a text." + PatternNote + TimeZoneNote + LegacyNote,
            "ms BIGINT");
        catalog.Define("PARSE_DATE", "The DATE that a text holds." + PatternNote)
            .AddOverload("text STRING, pattern STRING -> DATE", arguments => ParseDate(arguments));
        catalog.Define(
            "STRINGTODATE", "The date that a text holds, as days since 1970-01-01." + PatternNote + LegacyNote)
            .AddOverload(
                "text STRING, pattern STRING -> INTEGER",
                arguments => GetPattern(arguments[1]).ReadDate((string)arguments[0]!));
        catalog.Define("PARSE_TIME", "The TIME that a text holds." + PatternNote)
            .AddOverload(
                "text STRING, pattern STRING -> TIME",
                arguments => GetPattern(arguments[1]).ReadTime((string)arguments[0]!));
        DefineTimestampParser(
            catalog, "PARSE_TIMESTAMP", "The TIMESTAMP that a text holds." + PatternNote + TimeZoneNote, "TIMESTAMP");
        DefineTimestampParser(
            catalog,
            "STRINGTOTIMESTAMP",
            "The time that a text holds, as milliseconds since 1970-01-01." + PatternNote + TimeZoneNote + LegacyNote,
            "BIGINT");
        catalog.Define("CONVERT_TZ", "A TIMESTAMP that shows the time of one time zone, as that of another.")
            .AddOverload(
                "time TIMESTAMP, from STRING, to STRING -> TIMESTAMP",
                arguments => (long)arguments[0]! + GetUtcOffsetMs(arguments[2], arguments[0])
                    - GetUtcOffsetMs(arguments[1], arguments[0]));
        DefineArithmetic(catalog, "ADD", "Adds a duration to", sign: 1);
        DefineArithmetic(catalog, "SUB", "Takes a duration from", sign: -1);
        catalog.Define("FROM_DAYS", "The DATE so many days after 1970-01-01.")
            .AddOverload("days INTEGER -> DATE", arguments => arguments[0]);
        catalog.Define("FROM_UNIXTIME", "The TIMESTAMP so many milliseconds after 1970-01-01.")
            .AddOverload("ms BIGINT -> TIMESTAMP", arguments => arguments[0]);
        catalog.Define("UNIX_DATE", "The days since 1970-01-01, of today or of a DATE.")
            .AddOverload(" -> INTEGER", _ => Values.MsToDays(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()))
            .AddOverload("date DATE -> INTEGER", arguments => arguments[0]);
        catalog.Define("UNIX_TIMESTAMP", "The milliseconds since 1970-01-01, of now or of a TIMESTAMP.")
            .AddOverload(" -> BIGINT", _ => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())
            .AddOverload("time TIMESTAMP -> BIGINT", arguments => arguments[0]);
    }

    private static void DefineArithmetic(FunctionCatalog catalog, string suffix, string verb, int sign)
    {
        catalog.Define("TIMESTAMP" + suffix, $"{verb} a TIMESTAMP." + UnitsNote)
            .AddOverload(
                "unit STRING, count INTEGER, time TIMESTAMP -> TIMESTAMP",
                arguments => checked((long)arguments[2]! + (sign * GetDurationMs(arguments))));
        // Any remainder of less than a day is dropped.
        catalog.Define("DATE" + suffix, $"{verb} a DATE." + UnitsNote)
            .AddOverload(
                "unit STRING, count INTEGER, date DATE -> DATE",
                arguments => checked((int)((Values.DaysToMs((int)arguments[2]!) + (sign * GetDurationMs(arguments)))
                    / MsPerDay)));
        catalog.Define("TIME" + suffix, $"{verb} a TIME, around midnight if need be." + UnitsNote)
            .AddOverload(
                "unit STRING, count INTEGER, time TIME -> TIME",
                arguments => Values.TimeOfDay((int)arguments[2]! + (sign * GetDurationMs(arguments))));
    }

    private static DatePattern GetPattern(object? pattern) => PatternCache.Get((string)pattern!);

    private static string FormatDate(object?[] arguments) =>
        GetPattern(arguments[1]).Format(Values.DaysToMs((int)arguments[0]!), TimeZoneInfo.Utc, TimeFields.Date);

    private static object ParseDate(object?[] arguments)
    {
        var ms = GetPattern(arguments[1]).Read((string)arguments[0]!, TimeZones.Gmt, isLenient: true);
        if (ms % MsPerDay != 0)
        {
            throw new FormatException($"'{arguments[0]}' has a time of day, and a DATE has none.");
        }

        return Values.MsToDays(ms);
    }

    private static void DefineTimestampFormatter(
        FunctionCatalog catalog, string name, string description, string parameter) => catalog.Define(name, description)
        .AddOverload(
            $"{parameter}, pattern STRING -> STRING",
            arguments => GetPattern(arguments[1]).Format((long)arguments[0]!, TimeZones.Gmt))
        .AddOverload(
            $"{parameter}, pattern STRING, zone STRING -> STRING",
            arguments =>
                GetPattern(arguments[1]).Format((long)arguments[0]!, TimeZoneCache.Get((string)arguments[2]!)));

    private static void DefineTimestampParser(FunctionCatalog catalog, string name, string description, string type) =>
        catalog.Define(name, description)
            .AddOverload(
                $"text STRING, pattern STRING -> {type}",
                arguments => GetPattern(arguments[1]).Read((string)arguments[0]!, TimeZoneInfo.Utc))
            .AddOverload(
                $"text STRING, pattern STRING, zone STRING -> {type}",
                arguments =>
                    GetPattern(arguments[1]).Read((string)arguments[0]!, TimeZoneCache.Get((string)arguments[2]!)));

    private static long GetUtcOffsetMs(object? zone, object? time) =>
        (long)TimeZoneCache.Get((string)zone!).GetUtcOffset(Values.FromEpochMs((long)time!)).TotalMilliseconds;

    private static long GetDurationMs(object?[] arguments)
    {
        var unit = (string)arguments[0]!;
        var count = (int)arguments[1]!;
        var unitMs = unit.ToUpperInvariant().TrimEnd('S') switch
        {
            "MILLISECOND" => 1L,
            "SECOND" => TimeSpan.MillisecondsPerSecond,
            "MINUTE" => TimeSpan.MillisecondsPerMinute,
            "HOUR" => TimeSpan.MillisecondsPerHour,
            "DAY" => TimeSpan.MillisecondsPerDay,
            _ => throw new ArgumentException($"There is no unit of time '{unit}'."),
        };
        return count * unitMs;
    }
}
