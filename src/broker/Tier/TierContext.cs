using Microsoft.Extensions.Logging;

namespace Milena.Tier;

/// <summary>What the copied partitions of a broker share.</summary>
/// <param name="Time">The clock by which records grow old.</param>
public sealed record TierContext(ITierStore Store, TierCache Cache, TimeProvider Time, ILogger Logger)
{
    /// <summary>Counts what goes to the store and comes from there of a topic.</summary>
    public Func<string, TierTraffic> TrafficOf { get; init; } = _ => new TierTraffic();

    /// <summary>Of what is copied; null for none. The caller of <see cref="TieredPartition.CopyNextAsync"/> keeps it.</summary>
    public ITierLimit? CopyLimit { get; init; }

    /// <summary>Of what is read for consumers; null for none.</summary>
    public ITierLimit? ReadLimit { get; init; }
}
