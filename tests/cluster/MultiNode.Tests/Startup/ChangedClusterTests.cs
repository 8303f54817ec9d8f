using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Node;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>
/// Tests a running node without the broker role when its cluster loses records, or is replaced by another cluster at
/// the same address.
/// </summary>
[Trait("Set", "Full")]
public sealed class ChangedClusterTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-changed-cluster-");
    private readonly string _address = $"127.0.0.1:{FreePorts.One()}";
    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private readonly CapturedLogs _logs = new();

    private string[] BrokerOptions => ["--set", $"listeners=PLAINTEXT://{_address}", .. NodeProcess.SmallCoordinators];

    [Fact]
    public async Task A_registry_restores_schemas_lost_from_its_topic_and_does_not_reuse_their_ids()
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, BrokerOptions);
        await using var node = await StartAsync("registry");
        Assert.Equal(1, await RegisterAsync(node, "int"));

        await LoseWritesAsync(cluster, async () => Assert.Equal(2, await RegisterAsync(node, "long")));

        await _logs.WhenLoggedAsync("records back to the topic _schemas");
        await using var other = await StartAsync("registry");
        Assert.Equal(3, await RegisterAsync(other, "string"));
        Assert.Equal(
            "\"long\"",
            await _http.GetStringAsync(new Uri(other.AddressOf(RegistryModule.Port)!, "schemas/ids/2/schema")));
    }

    [Fact]
    public async Task SQL_rejects_changes_until_restarted_after_its_topic_loses_statements()
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, BrokerOptions);
        cluster.CreateTopic(askedAt: 1, "orders", replicationFactor: 1);
        await using (var node = await StartAsync("sql"))
        {
            Assert.Equal(HttpStatusCode.OK, await CreateStreamAsync(node, "kept"));
            await LoseWritesAsync(
                cluster, async () => Assert.Equal(HttpStatusCode.OK, await CreateStreamAsync(node, "lost")));
            // Send immediately, possibly before the node has noticed the loss.
            Assert.Equal(HttpStatusCode.BadRequest, await CreateStreamAsync(node, "next"));
            await _logs.WhenLoggedAsync("has lost SQL statements");
        }

        await using var restarted = await StartAsync("sql");
        Assert.Equal(HttpStatusCode.OK, await CreateStreamAsync(restarted, "lost"));
    }

    [Fact]
    public async Task A_node_exits_without_writing_when_another_cluster_takes_over_the_address()
    {
        await using var first = await InProcessCluster.StartedAsync(1, BrokerOptions);
        await using var node = await StartAsync("registry");
        Assert.Equal(1, await RegisterAsync(node, "int"));
        await first.StopAsync(1);

        await using var second = await InProcessCluster.StartedAsync(1, BrokerOptions);

        Assert.Contains(second[1].ClusterId, (await node.Ended.InTime()).Reason, StringComparison.Ordinal);
        await using var next = await StartAsync("registry");
        Assert.Equal("[]", await _http.GetStringAsync(new Uri(next.AddressOf(RegistryModule.Port)!, "subjects")));
    }

    [Fact]
    public async Task A_node_rejects_only_the_connection_to_a_broker_of_another_cluster()
    {
        await using var own = await InProcessCluster.StartedAsync(1, BrokerOptions);
        await using var other = await InProcessCluster.StartedAsync();
        await using var node = await StartAsync("registry");
        var (transport, _) = node.Context.Cluster.Reach(NodeContext.RequesterOf("test"));

        var rejection = await Assert.ThrowsAsync<IOException>(
            () => transport.ConnectAsync("127.0.0.1", other[1].Bound[0].Port, "test", Wait.Timeout, Wait.Token()));

        Assert.Contains(other[1].ClusterId, rejection.Message, StringComparison.Ordinal);
        Assert.False(node.Ended.IsCompleted);
        Assert.Equal(1, await RegisterAsync(node, "int"));
    }

    public void Dispose()
    {
        _http.Dispose();
        _logs.Dispose();
        _folder.Delete(recursive: true);
    }

    /// <summary>
    /// Runs the write, then restarts the broker from an earlier copy of its data to simulate a power failure.
    /// </summary>
    private async Task LoseWritesAsync(InProcessCluster cluster, Func<Task> write)
    {
        var data = cluster.FolderOf(1);
        var backup = Path.Combine(_folder.FullName, "earlier");
        await cluster.StopAsync(1);
        foreach (var file in Directory.GetFiles(data, "*", SearchOption.AllDirectories))
        {
            var copy = Path.Combine(backup, Path.GetRelativePath(data, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        await cluster.StartAsync(1, more: BrokerOptions);
        await write();
        await cluster.StopAsync(1);
        Directory.Delete(data, recursive: true);
        Directory.Move(backup, data);
        await cluster.StartAsync(1, more: BrokerOptions);
    }

    /// <summary>
    /// Registers a schema, retrying while the service starts or reconnects to the broker. Registration is idempotent.
    /// </summary>
    private async Task<int> RegisterAsync(MilenaNode node, string type)
    {
        var versions = new Uri(node.AddressOf(RegistryModule.Port)!, $"subjects/{type}/versions");
        using var response = await Wait.UntilAsync(
            () => _http.PostAsJsonAsync(versions, new { schema = $"\"{type}\"" }),
            posted => posted.StatusCode < HttpStatusCode.InternalServerError);
        return (int)JsonNode.Parse(await response.Content.ReadAsStringAsync())!["id"]!;
    }

    private async Task<HttpStatusCode> CreateStreamAsync(MilenaNode node, string name)
    {
        var statement = new
        {
            ksql = $"CREATE STREAM IF NOT EXISTS {name} (id INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');",
        };
        using var response = await Wait.UntilAsync(
            () => _http.PostAsJsonAsync(new Uri(node.AddressOf(SqlModule.Port)!, "ksql"), statement),
            posted => posted.StatusCode < HttpStatusCode.InternalServerError);
        return response.StatusCode;
    }

    private Task<MilenaNode> StartAsync(string role)
    {
        string[] options =
        [
            "--roles", role, "--bootstrap-server", _address, $"--{role}-listen", "127.0.0.1:0", "--data",
            Path.Combine(_folder.FullName, role),
            "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
        ];
        return MilenaNode.StartAsync(
            NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, options), []),
            _logs,
            TimeProvider.System,
            Wait.Token());
    }
}
