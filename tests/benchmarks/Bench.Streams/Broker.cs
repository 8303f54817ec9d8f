using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Milena.Client;

namespace Milena.Bench.Streams;

/// <summary>A single broker on free loopback ports, which is killed at the end.</summary>
internal sealed class Broker : IAsyncDisposable
{
    private const string NoRebalanceDelay = "group.initial.rebalance.delay.ms=0";

    private readonly Process _process;

    private Broker(string name, string address, Process process)
    {
        Name = name;
        Address = address;
        _process = process;
        Client = MilenaClient.Connect(address);
    }

    public string Name { get; }

    public string Address { get; }

    public MilenaClient Client { get; }

    public static Broker StartMilena(string program, string folder)
    {
        var address = FindFreeAddress();
        return new Broker("Milena", address, Start(Path.Combine(folder, "milena.log"), program,
        [
            "start", "--data", Path.Combine(folder, "milena"), "--listen", address, "--cluster-listen",
            FindFreeAddress(),
            "--quorum-listen", FindFreeAddress(), "--roles", "broker", "--set", NoRebalanceDelay,
        ]));
    }

    public static async Task<Broker> StartKafkaAsync(string libraries, string folder)
    {
        var address = FindFreeAddress();
        var controller = FindFreeAddress();
        var settings = Path.Combine(folder, "kafka.properties");
        var log = Path.Combine(folder, "kafka.log");
        await File.WriteAllLinesAsync(settings,
        [
            "process.roles=broker,controller",
            "node.id=1",
            $"controller.quorum.voters=1@{controller}",
            "controller.listener.names=CONTROLLER",
            $"listeners=PLAINTEXT://{address},CONTROLLER://{controller}",
            $"log.dirs={Path.Combine(folder, "kafka").Replace('\\', '/')}",
            "offsets.topic.replication.factor=1",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
            "log.segment.delete.delay.ms=1000",
            NoRebalanceDelay,
        ]);
        string[] java = ["-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-cp", Path.Combine(libraries, "*")];
        using var format = Start(
            log,
            "java",
            [.. java, "kafka.tools.StorageTool", "format", "-t", "YmVuY2gtc3RyZWFtcy0wMQ", "-c", settings]);
        await format.WaitForExitAsync();
        if (format.ExitCode != 0)
        {
            throw new InvalidOperationException(
                $"Kafka's folder cannot be formatted: {await File.ReadAllTextAsync(log)}");
        }

        return new Broker("Kafka", address, Start(log, "java", [.. java, "kafka.Kafka", settings]));
    }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    /// <param name="log">The file that receives the standard output. Standard error is not redirected.</param>
    private static Process Start(string log, string program, string[] arguments)
    {
        var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        process.OutputDataReceived += (_, line) => File.AppendAllText(log, $"{line.Data}\n");
        process.BeginOutputReadLine();
        return process;
    }

    private static string FindFreeAddress()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return listener.LocalEndpoint.ToString()!;
    }
}
