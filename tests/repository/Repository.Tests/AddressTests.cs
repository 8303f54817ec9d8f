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
    private static readonly string[] UnshareArguments =
        [
            "--user", "--map-root-user", "--uts", "--net", "sh", "-c",
            "hostname kafka1.example.com && ip link set lo up && exec \"$@\"", "sh",
        ];

    private readonly NodeProcess _node = new();

    [SkippableFact]
    public void A_node_advertises_its_fully_qualified_host_name_and_listens_on_IPv4_and_IPv6()
    {
        Skip.If(
            !OperatingSystem.IsLinux() || ExternalProgram.Run("unshare", [.. UnshareArguments, "true"]).ExitCode != 0,
            "Namespaces are not permitted here.");
        _node.StartCommand(
        [
            "unshare", .. UnshareArguments, "milena", "start", "--data", _node.Data, "--set",
            $"listeners=PLAINTEXT://:{Port}", "--set", "milena.allow-open-listeners=true",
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
