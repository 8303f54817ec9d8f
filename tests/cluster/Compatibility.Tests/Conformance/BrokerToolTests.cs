using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// Kafka's own tools change the log levels and listeners of a running node, and read its metadata log.
/// </summary>
[Trait("Set", "Full")]
public sealed class BrokerToolTests : IDisposable
{
    private readonly NodeProcess _node = new();

    public void Dispose() => _node.Dispose();

    [SkippableFact]
    public void Log_levels_and_listeners_change_and_the_metadata_log_shows_the_new_listener()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts Java many times; PROFILE=nightly has it");
        var libraries = KafkaTools.Libraries();
        var port = FreePorts.One();
        var newListener = $"127.0.0.1:{port}";
        _node.Start();
        RunConfigCommand(_node.Address, "broker-loggers", "--alter", "--add-config", "Milena.Network=DEBUG");
        RunConfigCommand(
            _node.Address, "brokers", "--alter", "--add-config",
            $"listeners=[PLAINTEXT://{_node.Address},EXTRA://{newListener}],listener.security.protocol.map=[PLAINTEXT:PLAINTEXT,EXTRA:PLAINTEXT]");
        var levels = RunConfigCommand(newListener, "broker-loggers", "--describe");
        Assert.Contains("Milena.Network=DEBUG", levels);
        Assert.Contains("root=INFO", levels);

        // Removing the listener closes this connection, which the broker logs at the debug level enabled above.
        using (new WireClient("127.0.0.1", port))
        {
            RunConfigCommand(
                _node.Address, "brokers", "--alter", "--delete-config", "listeners,listener.security.protocol.map");
            _node.AwaitOutput("its listener closes");
        }

        Assert.Equal(0, _node.Stop());
        var log = Directory.GetFiles(Path.Combine(_node.Data, "__cluster_metadata-0"), "*.log").Single();
        var dump = Clients.Run(
            "java", null,
            [
                .. QuickJava.Options, "-cp", $"{libraries}/*", "org.apache.kafka.tools.DumpLogSegments",
                "--cluster-metadata-decoder", "--files", log,
            ]);
        Assert.Contains("LeaderChange", dump);
        Assert.Contains("\"name\":\"EXTRA\"", dump);

        string RunConfigCommand(string servers, string type, params string[] arguments) =>
            KafkaTools.Run(
                libraries,
                "kafka.admin.ConfigCommand",
                servers,
                ["--entity-type", type, "--entity-name", "1", .. arguments]);
    }

    [SkippableFact]
    public async Task Feature_levels_are_applied_and_a_Java_producer_pushes_subscribed_client_metrics()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts Java five times");
        var libraries = KafkaTools.Libraries();
        var metrics = $"127.0.0.1:{FreePorts.One()}";
        _node.Start("--metrics-listen", metrics, "--release-version", "4.1", "--feature", "transaction.version=1");
        var features = RunTool("FeatureCommand", "describe");
        Assert.Matches(@"metadata\.version.*FinalizedVersionLevel: 4\.1-IV1", features);
        Assert.Matches(@"transaction\.version.*FinalizedVersionLevel: 1", features);

        RunTool(
            "ClientMetricsCommand", "--alter", "--name", "shop", "--metrics", "*", "--interval", "100", "--match",
            "client_id=perf-.*");
        Assert.Contains("match=client_id=perf-.*", RunTool("ClientMetricsCommand", "--describe"));
        RunTool(
            "ProducerPerformance", "--topic", "orders", "--num-records", "50", "--record-size", "10", "--throughput",
            "10");
        using var http = new HttpClient();
        var page = await http.GetStringAsync(new Uri($"http://{metrics}/metrics"));
        Assert.Matches(
            "kafka_client_producer_topic_record_send_total{client_id=\"perf-producer-client\".*topic=\"orders\"} [1-9]",
            page);
        Assert.Contains("\nmilena_client_metrics_dropped_total 0\n", page);
        RunTool("ClientMetricsCommand", "--delete", "--name", "shop");

        string RunTool(string name, params string[] arguments) =>
            KafkaTools.Run(libraries, $"org.apache.kafka.tools.{name}", _node.Address, arguments);
    }
}
