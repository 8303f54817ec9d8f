using System.Diagnostics;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// What a node makes of a listener without a host, on a machine of its own: a namespace with a host name and nothing but a loopback interface.
/// </summary>
[Trait("Set", "Full")]
public sealed class AddressTests : IDisposable
{
    private const int Port = 9092;
    private static readonly string[] OwnMachine =
        ["--user", "--map-root-user", "--uts", "--net", "sh", "-c", "hostname kafka1.example.com && ip link set lo up && exec \"$@\"", "sh"];

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("milena-address-");
    private Process? _node;

    [SkippableFact]
    public async Task A_node_tells_clients_the_full_name_of_its_machine() =>
        Assert.Contains($"kcat -b kafka1.example.com:{Port}", await StartAsync());

    [SkippableTheory]
    [InlineData("127.0.0.1")]
    [InlineData("::1")]
    public async Task A_listener_without_a_host_is_reached_over_both_protocols(string address)
    {
        await StartAsync();
        Assert.Equal(
            0,
            await RunAsync(
                "nsenter", "--target", $"{_node!.Id}", "--user", "--net", "--preserve-credentials", "bash", "-c",
                $"exec 3<>/dev/tcp/{address}/{Port}"));
    }

    public void Dispose()
    {
        _node?.Kill();
        _node?.WaitForExit();
        _node?.Dispose();
        _data.Delete(recursive: true);
    }

    /// <returns>The last line of the node's greeting, which shows how a client connects.</returns>
    private async Task<string> StartAsync()
    {
        Skip.If(!OperatingSystem.IsLinux() || await RunAsync("unshare", [.. OwnMachine, "true"]) != 0, "Namespaces are not permitted here.");
        string[] node = [NodeProcess.Program, "start", "--data", _data.FullName, "--set", $"listeners=PLAINTEXT://:{Port}"];
        _node = Process.Start(NodeProcess.WithoutHttp(new ProcessStartInfo("unshare", [.. OwnMachine, .. node]) { RedirectStandardOutput = true }))!;
        var timeout = Wait.Token();
        while (await _node.StandardOutput.ReadLineAsync(timeout) is { } line)
        {
            if (line.Contains("kcat -b", StringComparison.Ordinal))
            {
                return line;
            }
        }

        throw new InvalidOperationException("The node ended before it greeted.");
    }

    private static async Task<int> RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true })!;
        await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        return process.ExitCode;
    }
}
