using System.Globalization;
using Milena.Broker.Metering;
using Milena.Metrics;
using Milena.Host.Services;
using Milena.Protocol;

namespace Milena.Host.Metrics;

/// <summary>Metrics of the requests from clients and brokers, and of their connections.</summary>
internal sealed class RequestMetrics(KafkaPortsService ports) : IMetricsSource
{
    private static readonly double[] Quantiles = [0.50, 0.75, 0.95, 0.98, 0.99, 0.999];

    private static readonly (RequestPart Part, string Name, string What)[] Parts =
    [
        (RequestPart.Total, "totaltimems", "from the arrival of a request until its response has left"),
        (RequestPart.RequestQueue, "requestqueuetimems",
            "until the handler begins: decoding, and earlier requests of the connection"),
        (RequestPart.Local, "localtimems", "that the handler works before it first waits"),
        (RequestPart.Remote, "remotetimems",
            "that the handler waits: for the log, followers, a coordinator, the controller or new records"),
        (RequestPart.ResponseQueue, "responsequeuetimems",
            "that a response waits for earlier responses of its connection"),
        (RequestPart.ResponseSend, "responsesendtimems", "for encoding a response and writing it to the socket"),
        (RequestPart.Throttle, "throttletimems",
            "that clients are asked to pause for exceeding a quota, which are no part of the total"),
    ];

    public void Write(MetricsText text)
    {
        var apis = (ports.Times?.Kinds ?? []).GroupBy(kind => kind.Key).ToList();
        text.Counter(
            "kafka_network_requestmetrics_requests_total", "Requests that got a response, by kind and version.");
        foreach (var api in apis)
        {
            foreach (var version in api.SelectMany(kind => kind.ByVersion)
                .GroupBy(entry => entry.Version, entry => entry.Count))
            {
                text.Add(version.Sum(), ("request", $"{api.Key}"), ("version", $"{version.Key}"));
            }
        }

        foreach (var (part, name, description) in Parts)
        {
            text.Summary(
                $"kafka_network_requestmetrics_{name}",
                $"Milliseconds {description}. Quantiles are of the last minutes.");
            foreach (var api in apis)
            {
                WriteApiTimes(text, api, part);
            }
        }

        text.Gauge("kafka_server_socket_server_metrics_connection_count", "Open connections.");
        foreach (var (listener, count) in ports.Listeners?.Connections ?? [])
        {
            text.Add(count, ("listener", listener));
        }
    }

    private static void WriteApiTimes(MetricsText text, IGrouping<ApiKey, RequestTimes.Kind> api, RequestPart part)
    {
        var readings = api.Select(kind => (kind.IsFollowerFetch, Reading: kind[part].Read())).ToList();
        var total = readings.Select(entry => entry.Reading).Aggregate((sum, reading) => sum.With(reading));
        WriteSummary(text, $"{api.Key}", total);
        if (api.Key != ApiKey.Fetch)
        {
            return;
        }

        foreach (var (isOfFollowers, reading) in readings)
        {
            var kind = isOfFollowers ? "FetchFollower" : "FetchConsumer";
            WriteSummary(text, kind, reading);
        }
    }

    private static void WriteSummary(MetricsText text, string kind, Durations.Reading reading)
    {
        var request = ("request", kind);
        foreach (var quantile in Quantiles)
        {
            text.Add(
                reading.Quantile(quantile).TotalMilliseconds,
                request,
                ("quantile", quantile.ToString("0.00#", CultureInfo.InvariantCulture)));
        }

        text.AddTo("_sum", reading.Sum.TotalMilliseconds, request).AddTo("_count", reading.Count, request);
    }
}
