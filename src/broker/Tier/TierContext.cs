using Microsoft.Extensions.Logging;

namespace Milena.Tier;

/// <summary>What all tiered partitions of a broker share.</summary>
/// <param name="Time">The clock by which records age.</param>
public sealed record TierContext(ITierStore Store, TierCache Cache, TimeProvider Time, ILogger Logger)
{
    /// <inheritdoc cref="Storage.LogEnvironment.ExpiryTime"/>
    public TimeProvider ExpiryTime { get => field ?? Time; init; }

    /// <summary>Returns the traffic counters of a topic.</summary>
    public Func<string, TierTraffic> TrafficOf { get; init; } = _ => new TierTraffic();

    /// <summary>
    /// The limit for copying; null for none. The caller of <see cref="TieredPartition.CopyNextAsync"/> enforces it.
    /// </summary>
    public ITierLimit? CopyLimit { get; init; }

    /// <summary>The limit for reads on behalf of consumers; null for none.</summary>
    public ITierLimit? ReadLimit { get; init; }
}
