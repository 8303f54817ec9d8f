using System.Globalization;
using System.Net.Http.Json;
using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Monitoring;

/// <summary>
/// Tests that a node that has handled traffic exports the metrics used by Kafka, Kafka Streams and ksqlDB dashboards.
/// </summary>
public sealed class DashboardMetricsTests
{
    private const int WaitMs = 200;

    private static readonly string[] RequestPhases =
        ["requestqueue", "local", "remote", "responsequeue", "responsesend"];

    [Fact]
    public async Task A_node_reports_request_phase_times_and_query_record_counts()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            "--metrics-listen", "127.0.0.1:0", "--sql-listen", "127.0.0.1:0", "--set",
            "group.initial.rebalance.delay.ms=0",
            "--set", "offsets.topic.num.partitions=1", "--set", "transaction.state.log.num.partitions=1",
            "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
        ]);
        await using var client = node.CreateClient();
        cluster.CreateTopic(1, "boards", replicationFactor: 1);
        Dictionary<string, double> page = [];

        // The first fetch waits for records that never come. The response to the second is queued behind it.
        // On a busy machine the fetch may expire before it starts waiting, so repeat until both times are recorded.
        using (var wire = new WireClient("127.0.0.1", node.Bound[0].Port))
        {
            await UntilAsync("a fetch and an answer have waited", () =>
            {
                wire.RequestPipelined(
                    (ApiKey.Fetch, 11, CreateFetchRequest(WaitMs)), (ApiKey.Fetch, 11, CreateFetchRequest(0)));
                return GetPhaseTimeSum("FetchConsumer", "remote") >= WaitMs / 2
                    && GetPhaseTimeSum("FetchConsumer", "responsequeue") > 0;
            });
        }

        await client.Admin.AlterQuotasAsync(
            new QuotaEntity(ClientId: "wire-client"), new Dictionary<string, double?> { ["producer_byte_rate"] = 1 });
        cluster.CreateTopic(1, "throttled", replicationFactor: 1);
        Assert.Equal(ErrorCode.None, cluster.Produce(1, "throttled"));
        await UntilAsync("the producer is throttled", () => GetPhaseTimeSum("Produce", "throttle") > 0);

        cluster.Describe(1, "boards");
        await UntilAsync(
            "the parts of a request are measured, and add up to the total",
            () => new[] { "requestqueue", "local", "responsesend" }.All(part => GetPhaseTimeSum("Metadata", part) > 0)
                && Math.Abs(
                    GetPhaseTimeSum("Metadata", "total") - RequestPhases.Sum(part => GetPhaseTimeSum("Metadata", part)))
                    < 0.01);

        Assert.InRange(page["kafka_network_socketserver_networkprocessoravgidle_percent"], 0, 0.9999);
        Assert.InRange(page["kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent"], 0, 0.9999);
        Assert.InRange(
            page["kafka_server_raftmetrics_commit_latency_avg"],
            0.001,
            page["kafka_server_raftmetrics_commit_latency_max"]);

        using var http = new HttpClient { Timeout = Wait.Timeout };
        await SqlAsync("CREATE STREAM boards (pieces INT) WITH (KAFKA_TOPIC='boards', VALUE_FORMAT='JSON');"
            + "CREATE STREAM large_boards AS SELECT * FROM boards WHERE pieces > 10;"
            + "INSERT INTO boards VALUES (5); INSERT INTO boards VALUES (6); INSERT INTO boards VALUES (50);");
        const string Sql = "ksql_ksql_engine_query_stats_messages_";
        await UntilAsync(
            "the query has read three records and written one",
            () => (GetQueryMetric($"{Sql}consumed_total"),
                GetQueryMetric("kafka_streams_stream_thread_metrics_process_total"))
                == (3, 3)
                && (GetQueryMetric($"{Sql}produced_total"),
                    GetQueryMetric("kafka_streams_stream_topic_metrics_records_produced_total"))
                    == (1, 1));
        await ReadAsync();
        Assert.True(
            GetQueryMetric($"{Sql}consumed_per_sec") > 0
                && GetQueryMetric("kafka_streams_stream_thread_metrics_process_rate") > 0);

        await SqlAsync("TERMINATE ALL;");
        await UntilAsync("the series of the query end", () => !page.Keys.Any(IsTestQuerySeries));

        double GetPhaseTimeSum(string request, string part) =>
            page.GetValueOrDefault($"kafka_network_requestmetrics_{part}timems_sum{{request=\"{request}\"}}");

        double GetQueryMetric(string name) =>
            page.Where(
                pair => pair.Key.StartsWith($"{name}{{", StringComparison.Ordinal)
                    && IsTestQuerySeries(pair.Key)).Sum(
                    pair => pair.Value);

        Task UntilAsync(string what, Func<bool> condition) =>
            Wait.UntilAsync(async () => await ReadAsync() && condition(), () => what);

        async Task<bool> ReadAsync()
        {
            page = Encoding.UTF8.GetString((await node.Metrics!.WriteAsync(CancellationToken.None)).Span)
                .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Where(line => line[0] != '#')
                .ToDictionary(
                    line => line[..line.LastIndexOf(' ')],
                    line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
            return true;
        }

        async Task SqlAsync(string ksql)
        {
            using var response =
                await http.PostAsJsonAsync(new Uri(node.AddressOf(SqlModule.Port)!, "ksql"), new { ksql });
            Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        }
    }

    /// <summary>Selects this test's query: meters are process-wide, and other tests run queries too.</summary>
    private static bool IsTestQuerySeries(string series) =>
        series.Contains("_LARGE_BOARDS_", StringComparison.Ordinal)
            && (series.StartsWith("ksql_", StringComparison.Ordinal)
                || series.StartsWith("kafka_streams_", StringComparison.Ordinal));

    private static FetchRequest CreateFetchRequest(int maxWaitMs) => new()
    {
        MaxBytes = 1 << 20,
        MaxWaitMs = maxWaitMs,
        MinBytes = 1,
        Topics = [new() { Topic = "boards", Partitions = [new() { PartitionMaxBytes = 1 << 20 }] }],
    };
}
