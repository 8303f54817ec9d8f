using System.Globalization;

namespace Milena.Connectors.S3;

internal enum TimeSource
{
    Wallclock,
    Record,
    RecordField,
}

/// <summary>Finds the time of a record.</summary>
internal sealed class RecordClock(TimeSource source, string field)
{
    /// <summary>
    /// The earliest time accepted, with a margin so that adding a zone's offset stays within the calendar.
    /// </summary>
    private static readonly long MinTimeMs = DateTimeOffset.MinValue.AddDays(2).ToUnixTimeMilliseconds();
    private static readonly long MaxTimeMs = DateTimeOffset.MaxValue.AddDays(-2).ToUnixTimeMilliseconds();

    /// <summary>Whether time advances even without records.</summary>
    public bool IsWallclock => source == TimeSource.Wallclock;

    /// <summary>
    /// Creates the clock. Without a time-based partitioner or an explicit extractor it uses the record's timestamp, so
    /// that a replay makes the same objects.
    /// </summary>
    public static RecordClock From(ConfigValues config)
    {
        var source = TimeSource.Record;
        if (ConfigCheck.IsExplicitlySet(config, PartitionConfig.Extractor) || PartitionConfig.IsByTime(config))
        {
            var extractor = SinkConfig.GetSimpleClassName(config.GetString(PartitionConfig.Extractor));
            source = Enum.Parse<TimeSource>(extractor.Replace("TimestampExtractor", "", StringComparison.Ordinal));
        }

        return new RecordClock(source, config.GetString(PartitionConfig.TimeField));
    }

    /// <param name="now">The time of writing.</param>
    /// <exception cref="DataException">The record has no usable time.</exception>
    public DateTimeOffset GetTime(SinkRecord record, DateTimeOffset now) => source switch
    {
        TimeSource.Wallclock => now,
        TimeSource.Record => record.Timestamp ?? throw new DataException("The record has no timestamp."),
        _ => ConvertToTime(RecordFields.Find(record.Value, field)),
    };

    private DateTimeOffset ConvertToTime(object? value) => value switch
    {
        DateTime time => new DateTimeOffset(time.Ticks, TimeSpan.Zero),
        DateOnly date => new DateTimeOffset(date.ToDateTime(TimeOnly.MinValue), TimeSpan.Zero),
        sbyte or short or int or long => FromMs(Convert.ToInt64(value, CultureInfo.InvariantCulture)),
        float number when IsInRange(number) => FromMs((long)number),
        double number when IsInRange(number) => FromMs((long)number),
        string text when long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var ms) =>
            FromMs(ms),
        // Accept only strings that start with a year, as in ISO 8601, so that day and month cannot be confused.
        string { Length: >= 10 } text
            when text[4] == '-'
                && DateTimeOffset.TryParse(
                    text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) =>
            FromMs(time.ToUnixTimeMilliseconds()),
        _ => throw new DataException(
            $"The field '{field}' has no time but {value ?? "null"}. It must be milliseconds since 1970 or a text such as 2026-05-01T12:00:00Z."),
    };

    private static bool IsInRange(double ms) => ms > MinTimeMs && ms < MaxTimeMs;

    private DateTimeOffset FromMs(long ms)
    {
        if (ms < MinTimeMs || ms > MaxTimeMs)
        {
            throw new DataException(
                $"The field '{field}' has {ms.ToString(CultureInfo.InvariantCulture)}, which is no time in milliseconds since 1970.");
        }

        return DateTimeOffset.FromUnixTimeMilliseconds(ms);
    }
}
