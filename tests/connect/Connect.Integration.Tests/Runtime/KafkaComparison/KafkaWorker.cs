using System.Diagnostics;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.KafkaComparison;

/// <summary>
/// Runs Kafka's distributed Connect worker, from the jars in <c>KAFKA_LIBS</c>, against a Milena broker.
/// </summary>
internal sealed class KafkaWorker : IDisposable
{
    private readonly Process _process;

    /// <param name="folder">The folder in which to write the worker's configuration file.</param>
    public KafkaWorker(string broker, string folder, IEnumerable<KeyValuePair<string, string>> settings)
    {
        Address = new Uri($"http://127.0.0.1:{FreePorts.One()}");
        var file = Path.Combine(folder, "worker.properties");
        var topics = new[] { "config", "offset", "status" }.SelectMany(
            name => new[] { $"{name}.storage.topic=connect-{name}s", $"{name}.storage.replication.factor=1" });
        File.WriteAllLines(
            file,
            [
                $"bootstrap.servers={broker}",
                "group.id=connect-cluster",
                $"listeners={Address.ToString().TrimEnd('/')}",
                // The default mode finds the same plug-ins, but additionally scans every class of every jar.
                "plugin.discovery=service_load",
                .. topics,
                .. settings.Select(setting => $"{setting.Key}={setting.Value}")
            ]);
        _process = Process.Start(
            new ProcessStartInfo(
                "java",
                [
                    .. QuickJava.Options,
                    "-Xmx512M",
                    "-cp",
                    $"{Libraries}/*",
                    "org.apache.kafka.connect.cli.ConnectDistributed",
                    file
                ])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true
            })!;
        // Read and discard the output, so that the process does not block on a full pipe.
        _process.OutputDataReceived += (_, _) => { };
        _process.ErrorDataReceived += (_, _) => { };
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public static string? Libraries =>
        Environment.GetEnvironmentVariable("KAFKA_LIBS") is { Length: > 0 } path ? path : null;

    public Uri Address { get; }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
