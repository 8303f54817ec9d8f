using System.Diagnostics;

namespace Milena.Cli.Bench;

/// <summary>Collects the latencies of records, in total and for the current report window. Thread-safe.</summary>
/// <param name="records">
/// The expected number of records. If there are very many, only every nth latency is kept for the percentiles.
/// </param>
internal sealed class Latencies(long records)
{
    private const int MaxSamples = 1 << 20;
    private const double TicksPerMs = TimeSpan.TicksPerMillisecond;

    private readonly long _sampleInterval = Math.Max(1, (records + MaxSamples - 1) / MaxSamples);
    private readonly long[] _samples = new long[Math.Min(records, MaxSamples) + 1];
    private readonly Lock _lock = new();
    private Part _total = new(Stopwatch.GetTimestamp());
    private Part _window = new(Stopwatch.GetTimestamp());

    /// <param name="startTimestamp">
    /// The <see cref="Stopwatch"/> timestamp at which the record was due to be sent.
    /// </param>
    public void Add(long startTimestamp)
    {
        var ticks = Stopwatch.GetElapsedTime(startTimestamp).Ticks;
        lock (_lock)
        {
            if (_total.Count % _sampleInterval == 0)
            {
                _samples[_total.Count / _sampleInterval] = ticks;
            }

            _total.Add(ticks);
            _window.Add(ticks);
        }
    }

    /// <summary>Summarizes the latencies added since the last call, and starts a new report window.</summary>
    public Summary NextWindow()
    {
        lock (_lock)
        {
            var window = _window.Summarize();
            _window = new Part(Stopwatch.GetTimestamp());
            return window;
        }
    }

    /// <summary>Summarizes all latencies added so far.</summary>
    public Summary Total()
    {
        lock (_lock)
        {
            return _total.Summarize();
        }
    }

    /// <param name="quantiles">Ascending fractions below 1, such as 0.99 for the 99th percentile.</param>
    /// <returns>The latency in milliseconds at each quantile.</returns>
    public double[] Percentiles(params double[] quantiles)
    {
        lock (_lock)
        {
            var count = (int)((_total.Count + _sampleInterval - 1) / _sampleInterval);
            var sorted = _samples[..count];
            Array.Sort(sorted);
            return [.. quantiles.Select(quantile => count == 0 ? 0 : sorted[(int)(quantile * count)] / TicksPerMs)];
        }
    }

    /// <param name="AverageMs">The average latency of a record.</param>
    internal readonly record struct Summary(long Records, TimeSpan Elapsed, double AverageMs, double MaxMs)
    {
        public double RecordsPerSecond => Records / Elapsed.TotalSeconds;
    }

    /// <summary>The count, sum and maximum of the latencies in one period.</summary>
    private struct Part(long startTimestamp)
    {
        private long _sum;
        private long _max;

        public long Count { get; private set; }

        public void Add(long ticks)
        {
            Count++;
            _sum += ticks;
            _max = Math.Max(_max, ticks);
        }

        public readonly Summary Summarize() =>
            new(Count, Stopwatch.GetElapsedTime(startTimestamp), Count == 0 ? 0 : _sum / TicksPerMs / Count, _max
                / TicksPerMs);
    }
}
