using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Support.Nodes;

namespace Milena.Connect.Integration.Tests.Runtime.KafkaComparison;

/// <summary>Kafka's worker and Milena's, each with a broker, a folder, and a file of three lines.</summary>
public sealed class TwoWorkers : IAsyncLifetime
{
    private static readonly Dictionary<string, string> Settings = new()
    {
        ["key.converter"] = "org.apache.kafka.connect.json.JsonConverter",
        ["key.converter.schemas.enable"] = "false",
        ["value.converter"] = "org.apache.kafka.connect.json.JsonConverter",
        ["value.converter.schemas.enable"] = "false",
        ["offset.flush.interval.ms"] = "1000",
        ["session.timeout.ms"] = $"{ConnectInTest.SessionTimeout.TotalMilliseconds}",
        ["consumer.session.timeout.ms"] = $"{ConnectInTest.SessionTimeout.TotalMilliseconds}",
        ["task.shutdown.graceful.timeout.ms"] = "60000",
    };

    private static readonly string[] BrokerArguments =
        ["--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=1"];

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-two-workers-").FullName;
    private InProcessCluster? _kafkasBroker;
    private InProcessCluster? _milena;
    private KafkaWorker? _kafka;

    internal (string Broker, string Folder, RestCalls Calls) Kafka { get; private set; }

    internal (string Broker, string Folder, RestCalls Calls) Milena { get; private set; }

    public async Task InitializeAsync()
    {
        if (KafkaWorker.Libraries is null)
        {
            return;
        }

        _kafkasBroker = await InProcessCluster.StartedAsync(nodes: 1, BrokerArguments);
        _kafka = new KafkaWorker(_kafkasBroker.BootstrapServers, _folder, Settings);
        Kafka = (_kafkasBroker.BootstrapServers, PrepareFolder("kafka"),
            new RestCalls(_kafka.Address, PrepareFolder("kafka")));
        var settings = Settings.SelectMany(setting => new[] { "--set", $"connect.{setting.Key}={setting.Value}" });
        _milena = await InProcessCluster.StartedAsync(
            [new SchemasModule(), new ConnectModule("Files")],
            nodes: 1,
            [.. BrokerArguments, "--connect-listen", "127.0.0.1:0", .. settings]);
        Milena = (_milena.BootstrapServers, PrepareFolder("milena"),
            new RestCalls(_milena[1].AddressOf(ConnectModule.Port)!, PrepareFolder("milena")));
        await Kafka.Calls.ReadyAsync();
    }

    public async Task DisposeAsync()
    {
        Kafka.Calls?.Dispose();
        Milena.Calls?.Dispose();
        _kafka?.Dispose();
        await (_kafkasBroker?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_milena?.DisposeAsync() ?? ValueTask.CompletedTask);
        Directory.Delete(_folder, recursive: true);
    }

    private string PrepareFolder(string worker)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_folder, worker)).FullName;
        File.WriteAllText(Path.Combine(folder, "in.txt"), "1\n22\n333\n");
        return folder;
    }
}
