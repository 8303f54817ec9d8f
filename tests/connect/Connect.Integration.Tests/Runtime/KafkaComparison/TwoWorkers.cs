using Milena.Support;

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
    };

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-two-workers-").FullName;
    private NodeProcess? _kafkasBroker;
    private NodeProcess? _milena;
    private KafkaWorker? _kafka;

    internal (string Broker, string Folder, RestCalls Calls) Kafka { get; private set; }

    internal (string Broker, string Folder, RestCalls Calls) Milena { get; private set; }

    public async Task InitializeAsync()
    {
        if (KafkaWorker.Libraries is null)
        {
            return;
        }

        _kafkasBroker = new NodeProcess().Start();
        _kafka = new KafkaWorker(_kafkasBroker.Address, _folder, Settings);
        var address = $"127.0.0.1:{FreePorts.One()}";
        _milena = new NodeProcess()
            .Start(["--connect-listen", address, .. Settings.SelectMany(one => new[] { "--set", $"connect.{one.Key}={one.Value}" })]);
        Kafka = (_kafkasBroker.Address, FolderOf("kafka"), new RestCalls(_kafka.Address, FolderOf("kafka")));
        Milena = (_milena.Address, FolderOf("milena"), new RestCalls(new Uri($"http://{address}"), FolderOf("milena")));
        await Kafka.Calls.ReadyAsync();
    }

    public Task DisposeAsync()
    {
        if (_kafka is not null)
        {
            Kafka.Calls.Dispose();
            Milena.Calls.Dispose();
        }

        _kafka?.Dispose();
        _kafkasBroker?.Dispose();
        _milena?.Dispose();
        Directory.Delete(_folder, recursive: true);
        return Task.CompletedTask;
    }

    private string FolderOf(string worker)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_folder, worker)).FullName;
        File.WriteAllText(Path.Combine(folder, "in.txt"), "1\n22\n333\n");
        return folder;
    }
}
