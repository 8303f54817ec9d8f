using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// The ports of a node with default addresses, in a network namespace that has nothing but a loopback interface.
/// </summary>
[Trait("Set", "Full")]
public sealed class LoopbackTests : IDisposable
{
    private const int AkkaPort = 4053;
    private const int MetricsPort = 9404;

    private static readonly int[] HttpPorts = [8081, 8082, 8083, 8088, 9021, MetricsPort];
    private static readonly int[] Ports = [9092, 4054, 5432, .. HttpPorts];

    private readonly NodeProcess _node = new();

    public void Dispose() => _node.Dispose();

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_default_node_listens_on_each_loopback_address_that_the_machine_has(bool hasIPv6)
    {
        Skip.IfNot(hasIPv6 || TestProfile.IsNightly, "It starts another node.");
        var setup = hasIPv6 ? "ip address show lo | grep -q ::1" : "echo 1 > /proc/sys/net/ipv6/conf/lo/disable_ipv6";
        string[] unshareArguments =
            ["--user", "--map-root-user", "--net", "sh", "-c", $"ip link set lo up && {setup} && exec \"$@\"", "sh"];
        Skip.If(
            !OperatingSystem.IsLinux() || ExternalProgram.Run("unshare", [.. unshareArguments, "true"]).ExitCode != 0,
            "Namespaces with IPv6 are not permitted here.");
        _node.Variables.Clear();
        _node.StartCommand(
        [
            "unshare", .. unshareArguments, "milena", "start", "--data", _node.Data, "--metrics-listen",
            $"localhost:{MetricsPort}",
        ]);

        string[] hosts = hasIPv6 ? ["127.0.0.1", "[::1]"] : ["127.0.0.1"];
        var expected = hosts.SelectMany(_ => Ports, (host, port) => $"{host}:{port}")
            .Append($"127.0.0.1:{AkkaPort}")
            .ToHashSet();
        Wait.Until(
            () => expected.SetEquals(ListBoundAddresses()),
            () => $"all ports are bound; these are: {string.Join(' ', ListBoundAddresses())}");
        foreach (var host in hosts)
        {
            // The first bytes of the responses to an HTTP request, to ApiVersions, and to PostgreSQL's request for TLS.
            Assert.All(HttpPorts, port => Assert.Equal("HTTP", Exchange(host, port, @"GET / HTTP/1.0\r\n\r\n", 4)));
            Assert.EndsWith("ping", Exchange(host, 9092, @"\0\0\0\x0a\0\x12\0\0ping\0\0", 8), StringComparison.Ordinal);
            Assert.Equal("N", Exchange(host, 5432, @"\0\0\0\x08\x04\xd2\x16\x2f", 1));
        }
    }

    private string RunInNodeNamespace(string script) =>
        ExternalProgram.Run(
            "nsenter", "--target", $"{_node.ProcessId}", "--user", "--net", "--preserve-credentials", "bash", "-c",
            script).Output;

    private IEnumerable<string> ListBoundAddresses() => RunInNodeNamespace("ss --listening --tcp --numeric --no-header")
        .Split('\n', StringSplitOptions.RemoveEmptyEntries)
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[3])
        .Select(address => address.Replace("[::ffff:127.0.0.1]", "127.0.0.1", StringComparison.Ordinal));

    private string Exchange(string host, int port, string request, int responseBytes) =>
        RunInNodeNamespace(
            $"exec 3<>/dev/tcp/{host.Trim('[', ']')}/{port} && printf '{request}' >&3 && head -c {responseBytes} <&3");
}
