using System.Diagnostics;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>Nodes of Apache Kafka, each a broker and a controller, with default settings.</summary>
/// <param name="settings">Each is KEY=VALUE.</param>
internal sealed class KafkaCluster(string libraries, int nodes, string[] settings, CancellationToken cancellationToken)
    : MeasuredCluster(SystemNames.Kafka, nodes, cancellationToken)
{
    private const string ClusterId = "YmVuY2gtY29tcGFyZS0wMQ";

    /// <summary>The heap and the collector that Kafka's own start script chooses.</summary>
    private static readonly string[] ServerOptions =
    [
        "-server", "-Xms1G", "-Xmx1G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
        "-XX:InitiatingHeapOccupancyPercent=35",
        "-XX:+ExplicitGCInvokesConcurrent",
    ];

    private readonly string[] _controllers = [.. ReservePorts(nodes).Select(FormatAddress)];
    private readonly string _classPath = Path.Combine(libraries, "*");

    /// <returns>The major version, from a first line such as <c>openjdk 25.0.1 2025-10-21</c>.</returns>
    public static string ReadJavaVersion() =>
        ExternalProgram.Run("java", "--version").EnsureSuccess().Split(' ', '.', '-')[1];

    /// <returns>Null if the folder does not have Kafka's jars.</returns>
    public static string? FindVersion(string libraries)
    {
        const string prefix = "kafka-clients-";
        if (!Directory.Exists(libraries))
        {
            return null;
        }

        var jar = Directory.EnumerateFiles(libraries, $"{prefix}*.jar").FirstOrDefault();
        return Path.GetFileNameWithoutExtension(jar)?[prefix.Length..];
    }

    public override void FormatStorage()
    {
        var voters = _controllers.Select((address, node) => $"{node + 1}@{address}");
        for (var node = 0; node < Ports.Count; node++)
        {
            string[] lines =
            [
                "process.roles=broker,controller",
                $"node.id={node + 1}",
                $"controller.quorum.voters={string.Join(',', voters)}",
                "controller.listener.names=CONTROLLER",
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
                .. BuildListenerSettings(node, $"CONTROLLER://{_controllers[node]}"),
                $"log.dirs={GetDataFolder(node)}",
                $"offsets.topic.replication.factor={Ports.Count}",
                $"transaction.state.log.replication.factor={Ports.Count}",
                $"transaction.state.log.min.isr={Math.Min(Ports.Count, 2)}",

                // By default, a node deletes no files in its first 30 s, and the first round would wait for that.
                "log.initial.task.delay.ms=1000",
                .. settings,
            ];
            var file = GetSettingsFile(node);
            File.WriteAllLines(file, lines);
            ExternalProgram.Run(
                "java", "-cp", _classPath, "kafka.tools.StorageTool", "format", "-t", ClusterId, "-c",
                file).EnsureSuccess();
        }
    }

    protected override ProcessStartInfo BuildCommand(int node) =>
        new("java", [.. ServerOptions, "-cp", _classPath, "kafka.Kafka", GetSettingsFile(node)]);

    private string GetSettingsFile(int node) => $"{GetDataFolder(node)}.properties";
}
