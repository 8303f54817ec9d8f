using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Tests <c>three-nodes.sh</c> and the node configuration that it uses.</summary>
[Trait("Set", "Full")]
public sealed class ThreeNodesTests : IDisposable
{
    private const int PortCount = 41;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-three-");

    [SkippableFact]
    public async Task The_script_starts_and_stops_a_cluster_with_replication_factor_3()
    {
        Skip.If(OperatingSystem.IsWindows(), "The script is for a POSIX shell.");
        var port = FreePorts.InARow(PortCount);
        using var script = Start(port);
        script.AwaitOutput(() => script.Output.Split("Kafka clients").Length > 3, "three greetings");
        AssertCreatesThreeCopies(port);

        // The second node serves health checks at port + 5, and the registry at port + 26.
        await NodeHealth.WaitUntilReadyAsync(port + 5);
        using var client = new HttpClient { Timeout = Wait.Timeout };
        await WaitForResponseAsync("[]", () => client.GetAsync(new Uri($"http://127.0.0.1:{port + 26}/subjects")));
        await WaitForResponseAsync(
            """{"drained":true}""", () => client.PostAsync(new Uri($"http://127.0.0.1:{port + 5}/drain"), null));
        script.Stop();

        Assert.All(
            [port, port + 1, port + 2],
            number => Assert.Throws<SocketException>(() => new WireClient("127.0.0.1", number)));
    }

    [SkippableFact]
    public void The_script_fails_with_an_explanation_if_a_port_is_in_use()
    {
        Skip.If(OperatingSystem.IsWindows(), "The script is for a POSIX shell.");
        var port = FreePorts.InARow(PortCount);
        // The second node's cluster port.
        using var listener = new TcpListener(IPAddress.Loopback, port + 12);
        listener.Start();
        using var script = Start(port);
        Assert.Equal(2, script.WaitForExit());
        Assert.Matches($"(?m)^milena: .*127.0.0.1:{port + 12}.*Stop what listens there", script.Error);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private RunningProgram Start(int port) => new(new ProcessStartInfo(
        "sh", [Path.Combine(AppContext.BaseDirectory, "deploy", "scripts", "three-nodes.sh"), _folder.FullName])
    {
        Environment =
        {
            ["MILENA"] = NodeProcess.Program,
            ["PORT"] = $"{port}",
            ["HEALTH_PORT"] = $"{port + 4}",
            ["CLUSTER_PORT"] = $"{port + 10}",
            ["REGISTRY_PORT"] = $"{port + 16}",
            ["REST_PORT"] = $"{port + 17}",
            ["CONNECT_PORT"] = $"{port + 18}",
            ["SQL_PORT"] = $"{port + 19}",
            ["CONSOLE_PORT"] = $"{port + 20}",
            // A long timeout keeps a stalled test machine from fencing a broker.
            ["KAFKA_BROKER_SESSION_TIMEOUT_MS"] = "120000",
        },
    });

    /// <summary>Retries until it gets this response: a node refuses requests during an election.</summary>
    private static async Task WaitForResponseAsync(string expected, Func<Task<HttpResponseMessage>> sendRequest)
    {
        var reported = "";
        await Wait.UntilAsync(
            async () =>
            {
                using var response = await sendRequest();
                reported = await response.Content.ReadAsStringAsync();
                return reported == expected;
            },
            () => $"{expected}, not {reported}");
    }

    private static void AssertCreatesThreeCopies(int port)
    {
        using var client = new WireClient("127.0.0.1", port);
        var create = new CreateTopicsRequest
        {
            TimeoutMs = 60_000,
            Topics = [new() { Name = "copied", NumPartitions = 3, ReplicationFactor = -1 }],
        };
        var describe = new MetadataRequest { Topics = [new() { Name = "copied" }], AllowAutoTopicCreation = false };
        List<MetadataResponse.MetadataResponsePartition> partitions = [];
        IResponseMessage? created = null;
        // During an election, the request may report an error even though the topic is created.
        Wait.Until(
            () =>
            {
                created = client.Ask(ApiKey.CreateTopics, 7, create);
                partitions = ((MetadataResponse)client.Ask(ApiKey.Metadata, 12, describe)!).Topics[0].Partitions;
                return partitions.Count > 0;
            },
            () => $"{(created as CreateTopicsResponse)?.Topics[0].ErrorMessage}");
        Assert.Equal([3, 3, 3], partitions.Select(partition => partition.ReplicaNodes.Count));
    }
}
