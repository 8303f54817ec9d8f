using Milena.Metadata.Configs;

namespace Milena.Broker.Telemetry;

/// <summary>Takes the metrics that clients push. Called by several threads.</summary>
public interface IClientMetricsReceiver
{
    /// <param name="metrics">
    /// OpenTelemetry's <c>MetricsData</c> in Protobuf, decompressed. Valid only during the call.
    /// </param>
    /// <returns>False if the bytes are malformed.</returns>
    bool TryReceive(MetricsClient client, AskedMetrics asked, ReadOnlyMemory<byte> metrics);
}

/// <summary>What all subscriptions that select a client ask of it.</summary>
/// <param name="Prefixes">Prefixes of names, in order; or only <see cref="MetricsSubscription.All"/>.</param>
public sealed record AskedMetrics(IReadOnlyList<string> Prefixes, int IntervalMs)
{
    public bool Has(string name) =>
        Prefixes is [MetricsSubscription.All]
        || Prefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal));
}
