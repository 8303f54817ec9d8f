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

    /// <param name="begun">When the record was due, as a timestamp of the stopwatch.</param>
    public void Add(long begun)
    {
        var ticks = Stopwatch.GetElapsedTime(begun).Ticks;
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

    /// <summary>What was added since the last call.</summary>
    public Summary NextWindow()
    {
        lock (_lock)
        {
            var window = _window.Summarize();
            _window = new Part(Stopwatch.GetTimestamp());
            return window;
        }
    }

    /// <summary>Everything, from the beginning until now.</summary>
    public Summary Total()
    {
        lock (_lock)
        {
            return _total.Summarize();
        }
    }

    /// <returns>For each share, the latency in milliseconds that this share of the records did not exceed.</returns>
    /// <param name="shares">Ascending, below 1.</param>
    public double[] Percentiles(params double[] shares)
    {
        lock (_lock)
        {
            var count = (int)((_total.Count + _sampleInterval - 1) / _sampleInterval);
            var sorted = _samples[..count];
            Array.Sort(sorted);
            return [.. shares.Select(share => count == 0 ? 0 : sorted[(int)(share * count)] / TicksPerMs)];
        }
    }

    /// <param name="AverageMs">The average latency of a record.</param>
    internal readonly record struct Summary(long Records, TimeSpan Elapsed, double AverageMs, double MaxMs)
    {
        public double RecordsPerSecond => Records / Elapsed.TotalSeconds;
    }

    private struct Part(long begun)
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
            new(Count, Stopwatch.GetElapsedTime(begun), Count == 0 ? 0 : _sum / TicksPerMs / Count, _max / TicksPerMs);
    }
}
