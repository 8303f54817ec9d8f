using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Connect.Runtime;
using Milena.Host.Metrics;
using Milena.Metrics;
using Milena.Support;
using static Milena.Operations.Tests.Reference.ReferencePage;

namespace Milena.Operations.Tests.Reference;

/// <summary>
/// The page of metrics, from the HELP and TYPE lines that a node serves. They do not depend on its data, as labels
/// would.
/// </summary>
internal static partial class MetricPage
{
    /// <summary>A metric belongs to the first section that has its prefix.</summary>
    private static readonly Section[] Sections =
    [
        new("Traffic", "Each has a series with the label `topic`, and one without it for the sum.", "kafka_server_brokertopicmetrics_"),
        new(
            "Requests and connections",
            "Request metrics have the label `request`, and connections and certificates `listener`.",
            "kafka_network_", "kafka_server_socket_", "kafka_server_kafkarequesthandlerpool_", "milena_certificate_"),
        new(
            "Replicas, logs and disks",
            "A log has the labels `topic` and `partition`, and a log directory `directory`.",
            "kafka_server_replicamanager_", "kafka_log_", "milena_log_", "milena_tier_", "milena_metrics_"),
        new(
            "Controller and metadata quorum",
            "Every broker reports these.",
            "kafka_controller_", "kafka_server_raftmetrics_", "milena_release_"),
        new(
            "Topics and consumer lag",
            "Only the quorum's leader reports these. The labels are `consumergroup`, `topic` and `partition`, where they apply.",
            "kafka_brokers", "kafka_topic_", "kafka_consumergroup_", "milena_consumergroup_"),
        new("Alerts", "The labels are `id` with `danger`, or with `problem` and `remedy`.", "milena_alert"),
        new("Mirrors", "Only the quorum's leader reports these. The labels are `mirror`, and `topic` or `kind`.", "milena_mirror_"),
        new("Delayed delivery", "The leader of a schedule partition reports these, with `topic` and `partition`.", "milena_schedules_"),
        new("Schema registry", "Every node with a registry reports these.", "kafka_schema_registry_", "milena_schema_registry_"),
        new(
            "Connect",
            "The labels are `connector`, `task` and `status`, where they apply. Most appear only after their first event.",
            "kafka_connect_", "milena_connect_"),
        new(
            "SQL and Streams",
            "A query has the label `query`, and its Streams application `application_id` and `thread_id`.",
            "ksql_", "milena_sql_", "kafka_streams_"),
        new("Process", "Every node reports these.", "process_", "dotnet_", "milena_services_"),
    ];

    public static async Task<ReferencePage> CreateAsync(HttpClient node)
    {
        // A node leaves out the metrics of groups until its own client has read them.
        var served = await Wait.UntilAsync(
            () => node.GetStringAsync(new Uri("metrics", UriKind.Relative)),
            text => text.Contains("# TYPE kafka_consumergroup_lag ", StringComparison.Ordinal));
        var metrics = Head().Matches(served + RenderConnectMetrics())
            .Select(
                head => (Name: head.Groups["name"].Value, Type: head.Groups["type"].Value,
                    Help: head.Groups["help"].Value))
            // These are ASP.NET's, and change with the installed runtime.
            .Where(metric => !metric.Name.StartsWith("http_server_", StringComparison.Ordinal))
            .DistinctBy(metric => metric.Name)
            .OrderBy(metric => metric.Name, StringComparer.Ordinal)
            .ToLookup(metric => FindSection(metric.Name));
        var page = new ReferencePage("Metrics").Text("""
            A node serves these at `GET /metrics`. [Monitoring](../operate/monitoring.md) says how to collect them. A summary also has the series
            `_sum` and `_count`.

            Two kinds are not listed. ASP.NET measures the HTTP services as `http_server_*`. Once clients push their metrics, a node serves them as
            `kafka_client_*`, counts those clients in `milena_client_metrics_clients`, and dropped values in `milena_client_metrics_dropped_total`.
            """);
        foreach (var section in Sections)
        {
            page.Heading(section.Title).Text(section.Note).Table(
                ["Metric", "Type", "Description"],
                metrics[section].Select(metric => new[] { Code(metric.Name), metric.Type, Escape(metric.Help) }));
        }

        return page;
    }

    private static Section FindSection(string metric) =>
        Array.Find(
            Sections, section => section.Prefixes.Any(prefix => metric.StartsWith(prefix, StringComparison.Ordinal)))
        ?? throw new InvalidOperationException(
            $"No section of {nameof(MetricPage)} has a prefix of the metric {metric}.");

    /// <summary>
    /// A node serves a Connect instrument only after its first measurement. So this records a zero on a copy of each
    /// instrument, and renders the copies as a node would.
    /// </summary>
    private static string RenderConnectMetrics()
    {
        RuntimeHelpers.RunClassConstructor(typeof(ConnectMetrics).TypeHandle);
        using var copies = new Meter(nameof(MetricPage));
        using var source = new MeterMetrics(copies.Name);
        foreach (var instrument in ListInstruments(ConnectMetrics.Name))
        {
            var kind = instrument.GetType().GetGenericTypeDefinition();
            if (kind == typeof(Histogram<>))
            {
                copies.CreateHistogram<long>(instrument.Name, instrument.Unit, instrument.Description).Record(0);
            }
            else if (kind == typeof(Counter<>) || kind == typeof(ObservableCounter<>))
            {
                copies.CreateCounter<long>(instrument.Name, instrument.Unit, instrument.Description).Add(0);
            }
            else
            {
                copies.CreateUpDownCounter<long>(instrument.Name, instrument.Unit, instrument.Description).Add(0);
            }
        }

        var text = new MetricsText();
        source.Write(text);
        return Encoding.UTF8.GetString(text.Written.Span);
    }

    private static List<Instrument> ListInstruments(string meter)
    {
        List<Instrument> instruments = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == meter)
            {
                instruments.Add(instrument);
            }
        };
        listener.Start();
        return instruments;
    }

    [GeneratedRegex(@"^# HELP (?<name>\S+) (?<help>.*)\n# TYPE \S+ (?<type>\w+)$", RegexOptions.Multiline)]
    private static partial Regex Head();

    private sealed record Section(string Title, string Note, params string[] Prefixes);
}
