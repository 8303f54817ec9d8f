using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Milena.Operations.Usage;

/// <summary>A broker's counters, and its resident memory, at one moment.</summary>
/// <param name="UptimeMs">The sample time, as uptime so that clock skew and clock changes have no effect.</param>
public sealed record UsageSample(
    long UptimeMs, long RecordsIn, long BytesIn, long BytesOut, long CpuMs, long MemoryBytes);

/// <summary>
/// A broker's usage since its start, in bounded memory. It is exchanged between versions, so do not rename members.
/// </summary>
/// <remarks>
/// Old samples are thinned out, so the spacing between samples grows with age. Samples hold cumulative counters, so
/// thinning reduces the resolution but preserves the totals.
/// </remarks>
/// <param name="Samples">The samples, oldest first. There is always at least one.</param>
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
