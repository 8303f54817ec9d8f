using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Milena.Operations.Usage;

/// <summary>A broker's counters, and its resident memory, at one moment.</summary>
/// <param name="UptimeMs">Not a time of day, so that clocks may differ and jump.</param>
public sealed record UsageSample(
    long UptimeMs, long RecordsIn, long BytesIn, long BytesOut, long CpuMs, long MemoryBytes);

/// <summary>
/// A broker's usage since its start, in bounded memory. Nodes of different versions read it: rename no member.
/// </summary>
/// <remarks>
/// Samples are thinned so that their distance grows with their age. They hold counters, so thinning loses detail but no
/// traffic.
/// </remarks>
/// <param name="Samples">The oldest first; at least one.</param>
public sealed record UsageHistory(int Cores, ImmutableArray<UsageSample> Samples)
{
    public const int MaxSamples = 400;

    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    [JsonIgnore]
    public TimeSpan Uptime => TimeSpan.FromMilliseconds(Samples[^1].UptimeMs);

    [JsonIgnore]
    public ResourceUsage? Current => Between(Interval * 2, TimeSpan.Zero);

    public UsageHistory Add(UsageSample sample)
    {
        if (sample.UptimeMs <= Samples[^1].UptimeMs)
        {
            return this;
        }

        var samples = Samples.Add(sample);
        if (samples.Length > MaxSamples)
        {
            // Remove the sample that leaves the smallest gap for its age. The first and the last always stay.
            var leastUseful = Enumerable.Range(1, MaxSamples - 1).MinBy(GapByAge);
            samples = samples.RemoveAt(leastUseful);
        }

        return this with { Samples = samples };

        double GapByAge(int index) =>
            (double)(samples[index + 1].UptimeMs - samples[index - 1].UptimeMs)
            / (sample.UptimeMs - samples[index].UptimeMs);
    }

    /// <summary>The average between two ages, counted back from the last sample.</summary>
    /// <returns>Null for an interval before the broker's start.</returns>
    public ResourceUsage? Between(TimeSpan fromAge, TimeSpan untilAge)
    {
        var fromMs = Math.Max(Samples[0].UptimeMs, (Uptime - fromAge).TotalMilliseconds);
        var untilMs = (Uptime - untilAge).TotalMilliseconds;
        if (untilMs <= fromMs)
        {
            return null;
        }

        return new ResourceUsage(
            PerSecond(sample => sample.RecordsIn),
            PerSecond(sample => sample.BytesIn),
            PerSecond(sample => sample.BytesOut),
            PerSecond(sample => sample.CpuMs) / 1000,
            Cores,
            Interpolate(untilMs, sample => sample.MemoryBytes));

        double PerSecond(Func<UsageSample, long> counter) =>
            (Interpolate(untilMs, counter) - Interpolate(fromMs, counter)) * 1000 / (untilMs - fromMs);
    }

    private double Interpolate(double uptimeMs, Func<UsageSample, long> value)
    {
        var next = 1;
        while (next < Samples.Length - 1 && Samples[next].UptimeMs < uptimeMs)
        {
            next++;
        }

        var before = Samples[next - 1];
        var after = Samples[next];
        return value(before)
            + ((value(after) - value(before)) * (uptimeMs - before.UptimeMs) / (after.UptimeMs - before.UptimeMs));
    }
}
