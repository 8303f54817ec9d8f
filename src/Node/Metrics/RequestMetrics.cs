using System.Globalization;
using Milena.Metrics;
using Milena.Node.Services;
using Milena.Protocol;

namespace Milena.Node.Metrics;

/// <summary>Requests of clients and brokers, and their connections.</summary>
internal sealed class RequestMetrics(KafkaPortsService ports) : IMetricsSource
{
    private static readonly double[] Quantiles = [0.50, 0.75, 0.95, 0.98, 0.99, 0.999];

    public void Write(MetricsText text)
    {
        var kinds = ports.Times?.Kinds.ToList() ?? [];
        text.Counter("kafka_network_requestmetrics_requests_total", "Requests that were answered, by kind and version.");
        foreach (var (key, kind) in kinds)
        {
            foreach (var (version, count) in kind.ByVersion)
            {
                text.Add(count, ("request", NameOf(key)), ("version", $"{version}"));
            }
        }

        text.Summary(
            "kafka_network_requestmetrics_totaltimems",
            "Milliseconds until answers were ready; quantiles are of the last minutes. Fetches wait for records.");
        foreach (var (key, kind) in kinds)
        {
            var request = ("request", NameOf(key));
            foreach (var (quantile, took) in Quantiles.Zip(kind.Durations.Quantiles(Quantiles)))
            {
                text.Add(took.TotalMilliseconds, request, ("quantile", quantile.ToString("0.00#", CultureInfo.InvariantCulture)));
            }

            text.AddTo("_sum", kind.Durations.Sum.TotalMilliseconds, request).AddTo("_count", kind.Durations.Count, request);
        }

        text.Gauge("kafka_server_socket_server_metrics_connection_count", "Open connections.");
        foreach (var (listener, count) in ports.Listeners?.Connections ?? [])
        {
            text.Add(count, ("listener", listener));
        }
    }

    /// <summary>Kafka reports consumer and follower fetches separately; here they are one kind.</summary>
    private static string NameOf(ApiKey key) => key.ToString();
}
