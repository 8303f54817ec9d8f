using System.Net;
using System.Net.Sockets;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Faults.Tests;

/// <summary>
/// Follows the upgrade guide under load, from a cluster of 0.5.0 that asks for a login only at its Kafka listener.
/// </summary>
[Collection(nameof(CampaignTests))]
public sealed class SecuredUpgradeTests(ITestOutputHelper output) : IDisposable
{
    private const string User = "billing";
    private const string OptionalLogin = "milena.cluster-login=optional";
    private const string ConnectorPath = "connectors/lines/config";

    private readonly string _files = Directory.CreateTempSubdirectory("milena-files-").FullName;

    private string ConnectorFile => Path.Combine(_files, "lines.txt");

    public void Dispose() => Directory.Delete(_files, recursive: true);

    [SkippableFact]
    public async Task Two_rounds_of_restarts_close_every_port_and_lose_nothing()
    {
        using var release = ReleaseBuild.Of("0.5.0");
        using var cluster = new SaslCluster(release.Program, (id, line) => output.WriteLine($"node {id}: {line}"));
        await cluster.StartAsync();
        CreateUserAndTopic(cluster);
        await CreateConnectorWithoutLoginAsync(cluster);
        using var load = new UpgradeLoad(cluster.Bootstrap, cluster.CreateLogin(User));
        load.WaitForMore();
        await AssertPortsAsync(cluster, "http", areOpen: true);

        cluster.Settings.AddRange(["milena.http.authentication=basic", "milena.http.tls=true"]);
        await RestartEachNodeAsync(cluster, release.Program, load);
        WaitUntilHealthy(cluster);

        cluster.Settings.AddRange(
            [OptionalLogin, $"milena.connect.files.folders={_files}", $"milena.default-owner=User:{SaslCluster.Admin}"]);
        await RestartEachNodeAsync(cluster, NodeProcess.Program, load);
        Wait.Until(() => cluster.Run("doctor").Output.Contains(OptionalLogin, StringComparison.Ordinal));

        cluster.Settings.Remove(OptionalLogin);
        await RestartEachNodeAsync(cluster, NodeProcess.Program, load);
        WaitUntilHealthy(cluster);
        cluster.Run("cluster upgrade milena.version=6").EnsureSuccess();

        load.WaitForMore();
        load.StopAndCheck();
        await AssertPortsAsync(cluster, "https", areOpen: false);
        var findings = cluster.Run("doctor").Output;
        output.WriteLine(findings);
        Assert.DoesNotContain(OptionalLogin, findings, StringComparison.Ordinal);
    }

    private static void CreateUserAndTopic(SaslCluster cluster)
    {
        WaitUntilHealthy(cluster);
        string[] commands =
        [
            $"user set {User} --password-file {cluster.PasswordFile}",
            $"acl allow {User} produce --topic {UpgradeLoad.Topic}",
            $"acl allow {User} consume --topic {UpgradeLoad.Topic} --group {UpgradeLoad.Group}",
            $"topic create {UpgradeLoad.Topic} --partitions {UpgradeLoad.Partitions}",
        ];
        Array.ForEach(commands, command => cluster.Run(command).EnsureSuccess());
    }

    private static void WaitUntilHealthy(SaslCluster cluster)
    {
        ProgramResult? status = null;
        Wait.Until(
            () =>
            {
                status = cluster.Run("status");
                return status.ExitCode == 0;
            },
            () => status!.Text);
    }

    /// <summary>Tries each port but the Kafka listener without a login.</summary>
    private static async Task AssertPortsAsync(SaslCluster cluster, string scheme, bool areOpen)
    {
        var expected = areOpen ? HttpStatusCode.OK : HttpStatusCode.Unauthorized;
        foreach (var node in cluster.Nodes)
        {
            Assert.Equal(areOpen, await IsServedAsync(node.AkkaPort, ClusterPortProbe.CreateAkkaHandshake()));
            Assert.Equal(areOpen, await IsServedAsync(node.QuorumPort, ClusterPortProbe.CreateKafkaRequest()));
            var metrics = await cluster.RequestAsync(user: null, $"{scheme}://{node.MetricsAddress}/metrics");
            var plugins = await cluster.RequestAsync(user: null, $"{scheme}://{node.ConnectAddress}/connector-plugins");
            Assert.Equal((expected, expected), (metrics.Status, plugins.Status));
        }
    }

    private static async Task<bool> IsServedAsync(int port, byte[] request)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port, Wait.Token());
        return await ClusterPortProbe.IsServedAsync(socket.GetStream(), request);
    }

    private async Task CreateConnectorWithoutLoginAsync(SaslCluster cluster)
    {
        await File.WriteAllTextAsync(ConnectorFile, "");
        var settings = new Dictionary<string, string>
        {
            ["connector.class"] = "FileStreamSource",
            ["file"] = ConnectorFile,
            ["topic"] = "lines",
        };
        await cluster.UntilServedAsync(
            user: null, $"http://{cluster.Nodes[0].ConnectAddress}/{ConnectorPath}", settings);
    }

    /// <summary>After each restart, the load must go on, and the node must have the connector.</summary>
    private async Task RestartEachNodeAsync(SaslCluster cluster, string program, UpgradeLoad load)
    {
        foreach (var node in cluster.Nodes)
        {
            output.WriteLine($"Node {node.Id} restarts as {program}.");
            await cluster.RestartAsync(node, program);
            load.WaitForMore();
            var (_, settings) = await cluster.UntilServedAsync(
                SaslCluster.Admin, $"https://{node.ConnectAddress}/{ConnectorPath}");
            Assert.Contains(ConnectorFile, settings, StringComparison.Ordinal);
        }
    }
}
