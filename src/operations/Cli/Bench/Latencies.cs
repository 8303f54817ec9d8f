using System.Diagnostics;
using HdrHistogram;

namespace Milena.Cli.Bench;

/// <summary>
/// Collects the latencies of records to three digits, in total and for the current report window. Thread-safe.
/// </summary>
internal sealed class Latencies
{
    private const double TicksPerMs = TimeSpan.TicksPerMillisecond;

    private readonly Lock _lock = new();
    private readonly LongHistogram _total = CreateHistogram();
    private readonly LongHistogram _window = CreateHistogram();
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private long _windowStartedAt = Stopwatch.GetTimestamp();

    /// <param name="startTimestamp">
    /// The <see cref="Stopwatch"/> timestamp at which the record was due to be sent.
    /// </param>
    public void Add(long startTimestamp)
    {
        var ticks = Math.Clamp(Stopwatch.GetElapsedTime(startTimestamp).Ticks, 0, _total.HighestTrackableValue);
        lock (_lock)
        {
            _total.RecordValue(ticks);
            _window.RecordValue(ticks);
        }
    }

    /// <summary>Summarizes the latencies added since the last call, and starts a new report window.</summary>
    public Summary NextWindow()
    {
        lock (_lock)
        {
            var window = Summarize(_window, _windowStartedAt);
            _window.Reset();
            _windowStartedAt = Stopwatch.GetTimestamp();
            return window;
        }
    }

    /// <summary>Summarizes all latencies added so far.</summary>
    public Summary Total()
    {
        lock (_lock)
        {
            return Summarize(_total, _startedAt);
        }
    }

    /// <param name="percentiles">From 0 to 100. At least one latency must have been added.</param>
    /// <returns>The latency in milliseconds at each percentile.</returns>
    public double[] Percentiles(params double[] percentiles)
    {
        lock (_lock)
        {
            return [.. percentiles.Select(percentile => _total.GetValueAtPercentile(percentile) / TicksPerMs)];
        }
    }

    private static LongHistogram CreateHistogram() => new(TimeSpan.TicksPerDay, numberOfSignificantValueDigits: 3);

    private static Summary Summarize(LongHistogram ticks, long startTimestamp)
    {
        var elapsed = Stopwatch.GetElapsedTime(startTimestamp);
        return ticks.TotalCount == 0
            ? new Summary(Records: 0, elapsed, AverageMs: 0, MaxMs: 0)
            : new Summary(ticks.TotalCount, elapsed, ticks.GetMean() / TicksPerMs, ticks.GetMaxValue() / TicksPerMs);
    }

    /// <param name="AverageMs">The average latency of a record.</param>
    internal readonly record struct Summary(long Records, TimeSpan Elapsed, double AverageMs, double MaxMs)
    {
        public double RecordsPerSecond => Records / Elapsed.TotalSeconds;
    }
}
