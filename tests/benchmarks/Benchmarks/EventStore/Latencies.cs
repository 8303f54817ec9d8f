namespace Milena.Benchmarks.EventStore;

internal sealed record Latencies(double MedianMs, double P99Ms)
{
    public static Latencies Of(IEnumerable<TimeSpan> times)
    {
        var sorted = times.Order().ToList();
        return new Latencies(
            sorted[sorted.Count / 2].TotalMilliseconds, sorted[(int)(sorted.Count * 0.99)].TotalMilliseconds);
    }
}
