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

/// <summary>The metrics that a client must push, merged from all subscriptions that match it.</summary>
/// <param name="Prefixes">Sorted metric name prefixes, or only <see cref="MetricsSubscription.All"/>.</param>
public sealed record AskedMetrics(IReadOnlyList<string> Prefixes, int IntervalMs)
{
    public bool Has(string name) =>
        Prefixes is [MetricsSubscription.All]
        || Prefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal));
}
