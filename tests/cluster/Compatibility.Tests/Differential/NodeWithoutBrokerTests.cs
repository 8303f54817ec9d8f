using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using Milena.Client.Sql;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Runs each service role in a separate process, against a cluster that provides only the broker.</summary>
[Trait("Set", "Full")]
public sealed class NodeWithoutBrokerTests : IDisposable
{
    private const int Keys = 12;

    private static readonly string[] Settings =
        ["group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=4"];

    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private readonly List<NodeProcess> _nodes = [];

    [Fact]
    public async Task The_services_work_together_on_Milena()
    {
        using var broker = new NodeProcess()
            .Start(["--roles", "broker", .. Settings.SelectMany(setting => new[] { "--set", setting })]);
        var health = await RunPipelineAsync(broker.Address);

        broker.Kill();
        await Wait.UntilAsync(
            () => GetStatusAsync($"{health}/health/ready"), status => status == HttpStatusCode.ServiceUnavailable);
        broker.Start("--roles", "broker");
        await Wait.UntilAsync(() => GetStatusAsync($"{health}/health/ready"), status => status == HttpStatusCode.OK);
    }

    [SkippableFact]
    public async Task The_services_work_together_on_Kafka()
    {
        Skip.If(KafkaProcess.Libraries is null, "KAFKA_LIBS names no folder of Kafka's jars");
        using var kafka = new KafkaProcess(
        [
            KafkaProcess.LongSession,
            .. Settings,
            "transaction.state.log.num.partitions=4",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
        ]);
        await RunPipelineAsync($"127.0.0.1:{kafka.Port}");
    }

    public void Dispose()
    {
        _nodes.ForEach(node => node.Dispose());
        _http.Dispose();
    }

    /// <returns>The URL of the health port of the REST proxy's node.</returns>
    private async Task<string> RunPipelineAsync(string brokers)
    {
        var registry = Start(brokers, "registry");
        string[] schemas = ["--set", $"milena.client.schema.registry.url={registry}"];
        var connect = Start(brokers, "connect", schemas);
        string[] services = [.. schemas, "--set", $"milena.client.connect.url={connect}"];
        var health = $"127.0.0.1:{FreePorts.One()}";
        var rest = Start(brokers, "rest", [.. schemas, "--metrics-listen", health]);
        // Both SQL servers have the default node id. The second has no registry URL and reads the schemas topic
        // directly.
        string[] servers = [Start(brokers, "sql", services), Start(brokers, "sql")];
        var console = Start(brokers, "console", [.. services, "--set", $"milena.client.ksql.url={servers[0]}"]);
        using var first = new SqlClient(servers[0]).With("auto.offset.reset", "earliest");
        using var second = new SqlClient(servers[1]);

        await first.ExecuteAsync(
            "CREATE STREAM orders (id INT, amount INT) WITH (kafka_topic='orders', partitions=4, value_format='AVRO');");
        await first.ExecuteAsync("CREATE TABLE totals AS SELECT id, SUM(amount) AS total FROM orders GROUP BY id;");
        var file = Path.Combine(_nodes[0].Data, "orders.txt");
        await first.ExecuteAsync(
            $"""
            CREATE SINK CONNECTOR `to-file` WITH ('connector.class'='FileStreamSink', 'topics'='orders', 'file'={file},
              'key.converter'='org.apache.kafka.connect.storage.StringConverter', 'value.converter'='io.confluent.connect.avro.AvroConverter');
            """);
        var schema = (await _http.GetFromJsonAsync<JsonElement>($"{registry}/subjects/orders-value/versions/latest"))
            .GetProperty("id")
            .GetInt32();
        var records = Enumerable.Range(0, 2 * Keys)
            .Select(index => new { value = new { ID = new { @int = index % Keys }, AMOUNT = new { @int = 5 } } });
        using var body = JsonContent.Create(
            new { value_schema_id = schema, records },
            new("application/vnd.kafka.avro.v2+json"),
            new JsonSerializerOptions());
        using var produced = await _http.PostAsync($"{rest}/topics/orders", body);
        Assert.True(produced.IsSuccessStatusCode, await produced.Content.ReadAsStringAsync());

        foreach (var server in new[] { first, second })
        {
            await Wait.UntilAsync(
                () => QueryTotalsAsync(server), totals => totals == string.Join(' ', Enumerable.Repeat(10, Keys)));
        }

        await Wait.UntilAsync(() => File.Exists(file) && File.ReadAllLines(file).Length >= 2 * Keys);
        await Wait.UntilAsync(
            () => _http.GetStringAsync(console),
            page => page.Contains("of 1 in the cluster", StringComparison.Ordinal));
        Assert.Equal(HttpStatusCode.NotFound, await GetStatusAsync($"http://{health}/drain"));
        Assert.Contains("process_", await _http.GetStringAsync($"http://{health}/metrics"), StringComparison.Ordinal);

        // Stop all nodes except the REST proxy, whose health port the caller may still use.
        Assert.All(_nodes.Where(node => node != _nodes[2]).Reverse(), node => Assert.Equal(0, node.Stop()));
        return $"http://{health}";
    }

    /// <returns>The totals, or the error message if the query fails, as it can during a rebalance.</returns>
    private static async Task<string> QueryTotalsAsync(SqlClient server)
    {
        try
        {
            return string.Join(
                ' ', await server.QueryAsync("SELECT total FROM totals;").Select(row => row.Get<int>(0)).ToListAsync());
        }
        catch (SqlClientException e)
        {
            return e.Message;
        }
    }

    /// <returns>The URL of the role's service.</returns>
    private string Start(string brokers, string role, params string[] more)
    {
        var address = $"127.0.0.1:{FreePorts.One()}";
        var node = new NodeProcess();
        _nodes.Add(node);
        node.Start(["--roles", role, "--bootstrap-server", brokers, $"--{role}-listen", address, .. more]);
        return $"http://{address}";
    }

    private async Task<HttpStatusCode> GetStatusAsync(string url)
    {
        using var response = await _http.GetAsync(url);
        return response.StatusCode;
    }
}
