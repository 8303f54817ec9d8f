using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Tests how a node handles a listener without a host. The node runs in Linux namespaces that have their own host name
/// and only a loopback interface.
/// </summary>
[Trait("Set", "Full")]
public sealed class AddressTests : IDisposable
{
    private const int Port = 9092;
    private static readonly string[] OwnMachine =
        [
            "--user", "--map-root-user", "--uts", "--net", "sh", "-c",
            "hostname kafka1.example.com && ip link set lo up && exec \"$@\"", "sh",
        ];

    private readonly NodeProcess _node = new();

    [SkippableFact]
    public void A_node_tells_clients_the_full_name_of_its_machine_and_is_reached_over_both_protocols()
    {
        Skip.If(
            !OperatingSystem.IsLinux() || ExternalProgram.Run("unshare", [.. OwnMachine, "true"]).ExitCode != 0,
            "Namespaces are not permitted here.");
        _node.StartCommand(
        [
            "unshare", .. OwnMachine, "milena", "start", "--data", _node.Data, "--set",
            $"listeners=PLAINTEXT://:{Port}",
        ]);
        _node.AwaitOutput("kcat -b");
        Assert.Contains($"kcat -b kafka1.example.com:{Port}", _node.Greeting, StringComparison.Ordinal);

        string[] nsenterArguments = ["--target", $"{_node.ProcessId}", "--user", "--net", "--preserve-credentials"];
        Assert.All(
            ["127.0.0.1", "::1"],
            (string address) => ExternalProgram.Run(
                "nsenter", [.. nsenterArguments, "bash", "-c", $"exec 3<>/dev/tcp/{address}/{Port}"]).EnsureSuccess());
    }

    public void Dispose() => _node.Dispose();
}
