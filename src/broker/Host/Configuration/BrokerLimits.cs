using Milena.Model;

namespace Milena.Host.Configuration;

/// <summary>The broker's bounds on memory and batching for which Kafka has no setting.</summary>
/// <param name="Gather">The least time between two responses to a follower that carry little; zero for none.</param>
/// <param name="CachedBytes">As <see cref="Storage.LogEnvironment.CachedBytes"/>.</param>
public sealed record BrokerLimits(
    long MaxInFlightBytes,
    long MaxInFlightBytesPerConnection,
    int MaxInFlightRequests,
    TimeSpan Gather,
    long CachedBytes)
{
    private const long MiB = 1 << 20;

    /// <summary>
    /// A request's array may be twice its size, and a full heap fails all other work of the node too.
    /// </summary>
    private static long DefaultMaxInFlightBytes => Math.Min(512 * MiB, ServiceMemory.HeapBytes / 8);

    /// <exception cref="StartupException">A value does not fit.</exception>
    internal static BrokerLimits Read(IReadOnlyDictionary<string, string> own) => new(
        own.Number(NodeKeys.MaxInFlightBytes, DefaultMaxInFlightBytes, min: MiB, max: long.MaxValue),
        own.Number(NodeKeys.MaxInFlightBytesPerConnection, 64 * MiB, min: MiB, max: long.MaxValue),
        (int)own.Number(NodeKeys.MaxInFlightRequests, 64, min: 1, max: 10_000),
        TimeSpan.FromMilliseconds(own.Number(NodeKeys.GatherMs, 8, min: 0, max: 100)),
        own.Number(NodeKeys.CachedBytes, 8 * MiB, min: -1, max: long.MaxValue));
}
