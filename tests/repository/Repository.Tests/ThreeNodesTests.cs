using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>The script that starts a cluster, and with it the configuration of its nodes.</summary>
[Trait("Set", "Full")]
public sealed class ThreeNodesTests : IDisposable
{
    private const int Ports = 41;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-three-");

    [SkippableFact]
    public async Task The_script_starts_three_nodes_that_hold_three_copies_and_stops_them()
    {
        Skip.If(OperatingSystem.IsWindows(), "The script is for a POSIX shell.");
        var port = FreePorts.InARow(Ports);
        using var script = Start(port);
        try
        {
            var created = await CreateAsync(port, script);
            Assert.Equal((3, 3), (created.NumPartitions, (int)created.ReplicationFactor));
            await NodeHealth.ReadyAsync(port + 5);
            using var client = new HttpClient();
            await AnswerAsync("[]", () => client.GetAsync(new Uri($"http://127.0.0.1:{port + 26}/subjects")));
            await AnswerAsync("""{"drained":true}""", () => client.PostAsync(new Uri($"http://127.0.0.1:{port + 5}/drain"), null));
        }
        finally
        {
            using var kill = Process.Start("kill", ["-TERM", $"{script.Id}"]);
            await kill.WaitForExitAsync();
            await script.WaitForExitAsync().InTime();
        }

        Assert.All([port, port + 1, port + 2], one => Assert.Throws<SocketException>(() => new WireClient("127.0.0.1", one)));
    }

    [SkippableFact]
    public async Task The_script_ends_with_the_reason_where_a_port_is_taken()
    {
        Skip.If(OperatingSystem.IsWindows(), "The script is for a POSIX shell.");
        var port = FreePorts.InARow(Ports);
        // The second node's for other nodes.
        using var listener = new TcpListener(IPAddress.Loopback, port + 12);
        listener.Start();
        using var script = Start(port, readsErrors: true);
        var errors = await script.StandardError.ReadToEndAsync().InTime();
        await script.WaitForExitAsync().InTime();
        Assert.Matches($"(?m)^milena: .*127.0.0.1:{port + 12}.*Stop what listens there", errors);
        Assert.Equal(2, script.ExitCode);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private Process Start(int port, bool readsErrors = false) => Process.Start(new ProcessStartInfo(
        "sh", [Path.Combine(AppContext.BaseDirectory, "deploy", "scripts", "three-nodes.sh"), _folder.FullName])
    {
        Environment =
        {
            ["MILENA"] = NodeProcess.Program, ["PORT"] = $"{port}", ["HEALTH_PORT"] = $"{port + 4}", ["CLUSTER_PORT"] = $"{port + 10}",
            ["REGISTRY_PORT"] = $"{port + 16}", ["REST_PORT"] = $"{port + 17}", ["CONNECT_PORT"] = $"{port + 18}",
            ["SQL_PORT"] = $"{port + 19}", ["CONSOLE_PORT"] = $"{port + 20}",
        },
        RedirectStandardError = readsErrors,
    })!;

    /// <summary>Asks until it is told so: a node whose cluster elects somebody at the moment refuses.</summary>
    private static async Task AnswerAsync(string expected, Func<Task<HttpResponseMessage>> ask)
    {
        var told = "";
        await Wait.UntilAsync(
            async () =>
            {
                using var response = await ask();
                told = await response.Content.ReadAsStringAsync();
                return told == expected;
            },
            () => $"{expected}, not {told}");
    }

    /// <summary>Asks until all three are there: a topic with three copies needs them.</summary>
    private static async Task<CreateTopicsResponse.CreatableTopicResult> CreateAsync(int port, Process script)
    {
        var request = new CreateTopicsRequest { TimeoutMs = 60_000, Topics = [new() { Name = "copied", NumPartitions = 3, ReplicationFactor = -1 }] };
        return (await Wait.UntilAsync(() => Task.FromResult(TryCreate()), topic => topic is { ErrorCode: Model.ErrorCode.None }))!;

        CreateTopicsResponse.CreatableTopicResult? TryCreate()
        {
            Assert.False(script.HasExited, "The script has ended: a node refuses its settings.");
            try
            {
                using var client = new WireClient("127.0.0.1", port);
                return (client.Ask(ApiKey.CreateTopics, 7, request) as CreateTopicsResponse)?.Topics[0];
            }
            catch (SocketException)
            {
                // Not listening yet.
                return null;
            }
        }
    }
}
