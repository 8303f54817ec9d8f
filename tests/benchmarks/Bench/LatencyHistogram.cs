using HdrHistogram;

namespace Milena.Bench;

/// <summary>Latency percentiles in milliseconds.</summary>
public sealed record Percentiles(double P50, double P95, double P99, double P999, double Max);

/// <summary>
/// Counts durations in buckets that grow with the value: a fixed few hundred KB, and an error below 0.1 % at any size.
/// </summary>
/// <remarks>Not thread-safe. Durations above one hour are recorded as one hour.</remarks>
public sealed class LatencyHistogram(TimeProvider clock)
{
    private const long MaxMicroseconds = 3_600_000_000;
    private const int SignificantDigits = 3;
    private const double MicrosecondsPerMillisecond = 1000;

    private readonly LongHistogram _microseconds = new(1, MaxMicroseconds, SignificantDigits);

    public long Count => _microseconds.TotalCount;

    /// <param name="from">Timestamps of the clock.</param>
    public void Record(long from, long to) => Record(clock.GetElapsedTime(from, to));

    public void Record(TimeSpan elapsed) =>
        _microseconds.RecordValue(Math.Clamp(elapsed.Ticks / TimeSpan.TicksPerMicrosecond, 0, MaxMicroseconds));

    public void Clear() => _microseconds.Reset();

    /// <returns>Null when nothing was recorded.</returns>
    public Percentiles? Summary() =>
        Count == 0
            ? null
            : new Percentiles(
                GetPercentileMs(50),
                GetPercentileMs(95),
                GetPercentileMs(99),
                GetPercentileMs(99.9),
                GetPercentileMs(100));

    private double GetPercentileMs(double percentile) =>
        _microseconds.GetValueAtPercentile(percentile) / MicrosecondsPerMillisecond;
}
