namespace Milena.Cli.Bench;

/// <summary>Schedules records at even intervals from the start, however late earlier records were.</summary>
/// <remarks>
/// Latency is measured from the scheduled time. Measuring from the actual send would hide the delay of the records that
/// a slow response held up ("coordinated omission").
/// </remarks>
/// <param name="rate">Records per second; null to make each record due immediately.</param>
/// <param name="sleep">Sleeps for about the given time; it may return late.</param>
public sealed class Pacer(TimeProvider clock, double? rate, Action<TimeSpan> sleep)
{
    private readonly long _start = clock.GetTimestamp();
    private long _scheduledRecords;

    /// <summary>Waits until the next record is due.</summary>
    /// <returns>The timestamp at which the record is due, which may be in the past.</returns>
    public long Next()
    {
        if (rate is not { } perSecond)
        {
            return clock.GetTimestamp();
        }

        var due = _start + (long)(_scheduledRecords / perSecond * clock.TimestampFrequency);
        _scheduledRecords++;
        for (var now = clock.GetTimestamp(); now < due; now = clock.GetTimestamp())
        {
            sleep(clock.GetElapsedTime(now, due));
        }

        return due;
    }
}
