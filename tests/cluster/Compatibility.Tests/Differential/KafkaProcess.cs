using System.Net.Sockets;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Runs Apache Kafka as a combined broker and controller in a temporary folder, from the jars in <c>KAFKA_LIBS</c>.
/// </summary>
public sealed class KafkaProcess : IDisposable
{
    public const string ClusterId = "AAAAAAAAAAAAAAAAAAAAAQ";

    /// <summary>
    /// A setting that keeps a stalled machine from fencing the broker. Do not combine it with <see cref="Restart"/>,
    /// which has to wait for the old session to expire.
    /// </summary>
    public const string LongSession = "broker.session.timeout.ms=600000";

    private readonly string _folder = Directory.CreateTempSubdirectory("kafka-").FullName;
    private readonly int _controllerPort;
    private RunningProgram _process;

    public KafkaProcess(params string[] settings)
        : this(first: null, settings)
    {
    }

    private KafkaProcess(KafkaProcess? first, string[] settings)
    {
        Port = FreePorts.One();
        _controllerPort = first?._controllerPort ?? FreePorts.One();
        var listeners = $"listeners=PLAINTEXT://127.0.0.1:{Port}";
        string[] identity = ["process.roles=broker", "node.id=2", listeners];
        var quorumOption = "--no-initial-controllers";
        if (first is null)
        {
            identity =
            [
                "process.roles=broker,controller",
                "node.id=1",
                $"{listeners},CONTROLLER://127.0.0.1:{_controllerPort}",
            ];
            // Format a dynamic quorum, whose voters can be changed as in Milena.
            quorumOption = "--standalone";
        }

        File.WriteAllLines(
            Properties,
            [
                .. identity, $"controller.quorum.bootstrap.servers=127.0.0.1:{_controllerPort}",
                "controller.listener.names=CONTROLLER",
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT", $"log.dirs={_folder}/data",
                "offsets.topic.replication.factor=1",
                "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
                "share.coordinator.state.topic.num.partitions=4",
                // The default takes a quarter of the heap, and is filled with zeros at the start.
                "log.cleaner.dedupe.buffer.size=8388608",
                .. settings,
            ]);
        RunTool("kafka.tools.StorageTool", "format", quorumOption, "-t", ClusterId, "-c", Properties);
        _process = Start();
        Wait.Until(IsReady);
    }

    public static string? Libraries =>
        Environment.GetEnvironmentVariable("KAFKA_LIBS") is { Length: > 0 } path ? path : null;

    public int Port { get; }

    public int ProcessId => _process.Id;

    /// <summary>The log directory.</summary>
    public string Data => Path.Combine(_folder, "data");

    private string Properties => Path.Combine(_folder, "server.properties");

    /// <summary>Starts broker 2 of this broker's cluster.</summary>
    public KafkaProcess StartSecondBroker() => new(first: this, []);

    /// <summary>Kills the process and starts it again with the same data.</summary>
    public void Restart()
    {
        _process.Dispose();
        _process = Start();
        Wait.Until(IsReady);
    }

    /// <summary>Sends SIGTERM and waits for the process to exit.</summary>
    public void Stop() => _process.Stop();

    /// <summary>Runs one of Kafka's own tools.</summary>
    /// <returns>The tool's standard output.</returns>
    public static string RunTool(string mainClass, params string[] arguments) =>
        ExternalProgram.Run(
            "java",
            [.. QuickJava.ClientOptions, "-Xmx512M", "-cp", $"{Libraries}/*", mainClass, .. arguments]).EnsureSuccess();

    public void Dispose()
    {
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private RunningProgram Start() =>
        new(["java", .. QuickJava.ClientOptions, "-Xmx512M", "-cp", $"{Libraries}/*", "kafka.Kafka", Properties]);

    private bool IsReady()
    {
        try
        {
            using var client = new WireClient("127.0.0.1", Port, Wait.Timeout);
            return client.Ask(ApiKey.Metadata, 12, new MetadataRequest { Topics = [] })
                is MetadataResponse { Brokers.Count: > 0 };
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            if (_process.HasExited)
            {
                throw new InvalidOperationException($"Kafka has ended: {_process.Text}", e);
            }

            return false;
        }
    }
}
