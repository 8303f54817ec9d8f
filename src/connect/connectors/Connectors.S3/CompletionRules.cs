namespace Milena.Connectors.S3;

/// <summary>The rotation rules, which determine when a partition's open objects are closed and uploaded.</summary>
/// <param name="Records">The maximum total number of records in the open objects.</param>
/// <param name="Interval">The maximum time span between the first record and a later record.</param>
/// <param name="Schedule">The period of scheduled rotations by the wall clock, counted from midnight.</param>
/// <param name="EndsWithFolder">Whether a record that belongs in a different folder triggers a rotation.</param>
/// <param name="Objects">The maximum number of open objects.</param>
internal sealed record CompletionRules(
    int Records, TimeSpan Interval, TimeSpan Schedule, TimeZoneInfo Zone, bool EndsWithFolder, int Objects)
{
    private const int DefaultMaxOpenObjects = 1000;

    public static CompletionRules From(ConfigValues config)
    {
        var interval = config.GetLong(SinkConfig.RotateInterval);
        var objects = config.GetInt(SinkConfig.MaxOpenFiles);
        return new CompletionRules(
            config.GetInt(SinkConfig.FlushSize),
            ToPeriod(interval),
            ToPeriod(config.GetLong(SinkConfig.RotateSchedule)),
            Zones.Find(config.GetString(PartitionConfig.TimeZone))!,
            EndsWithFolder: interval > 0
                && PartitionConfig.IsByTime(config)
                && config.GetBoolean(SinkConfig.RotateOnChange),
            Objects: objects > 0 ? objects : DefaultMaxOpenObjects);
    }

    public DateTimeOffset GetNextScheduledTime(DateTimeOffset now) =>
        Schedule == TimeSpan.MaxValue ? DateTimeOffset.MaxValue : Zone.GetPeriodEnd(now, Schedule);

    private static TimeSpan ToPeriod(long ms) =>
        ms > 0 && ms < TimeSpan.MaxValue.TotalMilliseconds ? TimeSpan.FromMilliseconds(ms) : TimeSpan.MaxValue;
}
