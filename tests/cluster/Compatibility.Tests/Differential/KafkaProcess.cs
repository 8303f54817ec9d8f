using System.Diagnostics;
using System.Net.Sockets;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Apache Kafka, one broker with its controller, from the jars in <c>KAFKA_LIBS</c>; with a folder of its own.</summary>
public sealed class KafkaProcess : IDisposable
{
    public const string ClusterId = "AAAAAAAAAAAAAAAAAAAAAQ";

    private readonly string _folder = Directory.CreateTempSubdirectory("kafka-").FullName;
    private Process _process;

    public KafkaProcess(params string[] settings)
    {
        Port = FreePorts.One();
        var controller = FreePorts.One();
        File.WriteAllLines(
            Properties,
            [
                "process.roles=broker,controller", "node.id=1", $"controller.quorum.bootstrap.servers=127.0.0.1:{controller}",
                "controller.listener.names=CONTROLLER",
                $"listeners=PLAINTEXT://127.0.0.1:{Port},CONTROLLER://127.0.0.1:{controller}",
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT", $"log.dirs={_folder}/data",
                "offsets.topic.replication.factor=1",
                "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
                "share.coordinator.state.topic.num.partitions=4",
                .. settings,
            ]);
        // Standalone: a quorum whose voters can be changed, as Milena's are.
        using (var format = Java(
            "kafka.tools.StorageTool", "format", "--standalone", "-t", ClusterId, "-c", Properties))
        {
            format.WaitForExit();
        }

        _process = Java("kafka.Kafka", Properties);
        Wait.Until(Responds);
    }

    public static string? Libraries => Environment.GetEnvironmentVariable("KAFKA_LIBS") is { Length: > 0 } path ? path : null;

    public int Port { get; }

    /// <summary>Where its partitions' folders lie.</summary>
    public string Data => Path.Combine(_folder, "data");

    private string Properties => Path.Combine(_folder, "server.properties");

    /// <summary>As <c>kill -9</c>, and a start with the same data.</summary>
    public void Restart()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _process = Java("kafka.Kafka", Properties);
        Wait.Until(Responds);
    }

    /// <summary>As SIGTERM; waits for the end.</summary>
    public void Stop()
    {
        using var kill = Process.Start("kill", ["-TERM", _process.Id.ToString(System.Globalization.CultureInfo.InvariantCulture)]);
        kill.WaitForExit();
        if (!_process.WaitForExit(Wait.Timeout))
        {
            throw new TimeoutException("Kafka did not stop on SIGTERM.");
        }
    }

    /// <summary>Runs one of Kafka's own tools.</summary>
    /// <returns>What it printed.</returns>
    public static string RunTool(string mainClass, params string[] arguments)
    {
        using var process = Process.Start(
            new ProcessStartInfo(
                "java", [.. QuickJava.Options, "-Xmx512M", "-cp", $"{Libraries}/*", mainClass, .. arguments])
            { RedirectStandardOutput = true })!;
        var output = process.StandardOutput.ReadToEnd();
        return process.WaitForExit(Wait.Timeout) && process.ExitCode == 0
            ? output
            : throw new InvalidOperationException($"{mainClass} failed: {output}");
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
            _process.WaitForExit();
        }

        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static Process Java(params string[] arguments)
    {
        // Its log goes nowhere: the pipe's reader throws the lines away.
        var process = Process.Start(
            new ProcessStartInfo(
                "java",
                [.. QuickJava.Options, "-Xmx512M", "-cp", $"{Libraries}/*", .. arguments])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true
            })!;
        process.OutputDataReceived += (_, _) => { };
        process.ErrorDataReceived += (_, _) => { };
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private bool Responds()
    {
        try
        {
            using var client = new WireClient("127.0.0.1", Port, Wait.Timeout);
            return client.Ask(ApiKey.Metadata, 12, new MetadataRequest { Topics = [] }) is MetadataResponse { Brokers.Count: > 0 };
        }
        catch (Exception e) when (e is SocketException or IOException && !_process.HasExited)
        {
            return false;
        }
    }
}
