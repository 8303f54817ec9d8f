namespace Milena.Host.Configuration;

/// <summary>The broker's bounds on memory and batching for which Kafka has no setting.</summary>
/// <param name="Gather">The minimum time between two small fetch responses to a follower; zero for no delay.</param>
/// <param name="CachedBytes">As <see cref="Storage.LogEnvironment.CachedBytes"/>.</param>
public sealed record BrokerLimits(
    long MaxInFlightBytes,
    long MaxInFlightBytesPerConnection,
    int MaxInFlightRequests,
    TimeSpan Gather,
    long CachedBytes)
{
    private const long MiB = 1 << 20;

    /// <param name="heapBytes">The broker's heap limit.</param>
    /// <exception cref="StartupException">A setting has an invalid value.</exception>
    internal static BrokerLimits Read(IReadOnlyDictionary<string, string> settings, long heapBytes) => new(
        settings.Number(NodeKeys.MaxInFlightBytes, GetDefaultInFlightBytes(heapBytes), min: MiB, max: long.MaxValue),
        settings.Number(NodeKeys.MaxInFlightBytesPerConnection, 64 * MiB, min: MiB, max: long.MaxValue),
        (int)settings.Number(NodeKeys.MaxInFlightRequests, 64, min: 1, max: 10_000),
        TimeSpan.FromMilliseconds(settings.Number(NodeKeys.GatherMs, 8, min: 0, max: 100)),
        settings.Number(NodeKeys.CachedBytes, 8 * MiB, min: -1, max: long.MaxValue));

    /// <summary>
    /// At most an eighth of the heap. A request's buffer may be twice as large as the request, and running out of heap
    /// would also break all other work on the node.
    /// </summary>
    private static long GetDefaultInFlightBytes(long heapBytes) => Math.Min(512 * MiB, heapBytes / 8);
}
