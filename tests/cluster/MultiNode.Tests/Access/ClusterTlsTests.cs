using System.Net;
using System.Net.Sockets;
using Milena.Client;
using Milena.Host.Configuration;
using Milena.Node;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Tests nodes whose Akka and quorum ports take TLS and the login from Kafka's settings.</summary>
[Trait("Set", "Full")]
public sealed class ClusterTlsTests : IDisposable
{
    private const string Login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"broker\" password=\"among brokers\" user_broker=\"among brokers\" user_alice=\"secret\";";

    private readonly TestCertificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task Nodes_bootstrap_and_replicate_over_TLS_and_reject_nodes_without_their_credentials()
    {
        var settings = SettingsWith(_certificates);
        using var logsOfMembers = new CapturedLogs();
        await using var cluster = new InProcessCluster(1, 2, 3);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(id => cluster.StartAsync(id, logsOfMembers, more: settings)));
        await cluster[1].WhenBrokersAreAsync(1, 2, 3);
        var akkaAddress = $"akka.ssl.tcp://milena@127.0.0.1:{cluster.ClusterPortOf(1)}";
        await using var client = MilenaClient.Connect(akkaAddress, new ClientOptions
        {
            Security = new()
            {
                Tls = new() { TrustStoreFile = _certificates.Authority },
                Sasl = new() { Mechanism = "PLAIN", User = "alice", Password = "secret" }
            },
        });
        await client.Admin.CreateTopicAsync("orders", partitions: 3, replicationFactor: 3).InTime();
        for (var i = 0; i < 9; i++)
        {
            // With min.insync.replicas=3, a send completes only after all three nodes have the record.
            await client.SendAsync("orders", $"{i}", "2 apples").AsTask().InTime();
        }

        using var untrustedCertificates = new TestCertificates("Another CA");
        using var logs = new CapturedLogs();
        var untrustedNodeStartup = cluster.StartAsync(4, logs, more: SettingsWith(untrustedCertificates));

        Assert.Contains("TLS between nodes", await logs.WhenLoggedAsync("not trusted here"), StringComparison.Ordinal);
        Assert.False(untrustedNodeStartup.IsCompleted);

        var openNodeStartup = cluster.StartAsync(5);

        await logsOfMembers.WhenLoggedAsync("127.0.0.1 has failed: it does not log in as a node");
        Assert.False(openNodeStartup.IsCompleted);
    }

    [SkippableFact]
    public async Task Nodes_with_open_ports_take_up_the_login_in_two_rounds_of_restarts()
    {
        Skip.IfNot(TestProfile.IsNightly, "It restarts three nodes twice.");
        string[] required =
        [
            "--set", "controller.listener.names=CONTROLLER",
            "--set", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL",
            "--set", "sasl.mechanism.controller.protocol=PLAIN",
            "--set", $"listener.name.controller.plain.sasl.jaas.config={Login}",
            "--set", $"ssl.keystore.location={_certificates.IssueFile("node.pem", "CN=node")}",
            "--set", $"ssl.truststore.location={_certificates.Authority}",
        ];
        string[] optional = [.. required, "--set", "milena.cluster-login=optional"];
        await using var cluster = await InProcessCluster.StartedAsync(3);
        cluster.CreateTopic(askedAt: 1, "orders", replicationFactor: 3);
        foreach (var settings in new[] { optional, required })
        {
            foreach (var id in new[] { 1, 2, 3 })
            {
                var other = (id % 3) + 1;
                await using var load = new TopicUnderLoad(cluster, "orders", partitions: 1, askedAt: other);
                await cluster.StopAsync(id);
                await load.WhenMoreAreAcknowledgedAsync(10);
                var node = await cluster.StartAsync(id, more: settings);
                await node.WhenAsync(image => image.FindTopic("orders")!.Partitions[0].Isr.Length == 3);
                Assert.Equal(0, await load.LostAsync(askedAt: other));
            }
        }
    }

    [Fact]
    public async Task Nodes_bootstrap_a_cluster_after_an_interrupted_TLS_handshake()
    {
        var settings = SettingsWith(_certificates);
        await using var cluster = new InProcessCluster(1, 2);
        using var listener = new TcpListener(IPAddress.Loopback, cluster.ClusterPortOf(2));
        listener.Start();
        var first = cluster.StartAsync(1, more: settings);
        using (var connection = await listener.AcceptSocketAsync(Wait.Token()))
        {
            await connection.ReceiveAsync(new byte[1], Wait.Token());
        }

        listener.Stop();
        await Task.WhenAll(first, cluster.StartAsync(2, more: settings));

        await cluster[1].WhenBrokersAreAsync(1, 2);
    }

    [Theory]
    [InlineData("HTTP lets in every client at 0.0.0.0:0 (REST proxy)", "--rest-listen", "0.0.0.0:0")]
    [InlineData("the listener PLAINTEXT at 0.0.0.0:0 lets in every client", "--listen", "0.0.0.0:0")]
    [InlineData("the address for other nodes, 0.0.0.0:0, lets in every node", "--cluster-listen", "0.0.0.0:0")]
    [InlineData(
        "the metadata quorum at 0.0.0.0:0 gives every client the cluster's metadata", "--quorum-listen", "0.0.0.0:0")]
    [InlineData("every client at 0.0.0.0:0 (metrics) reads the names", "--metrics-listen", "0.0.0.0:0")]
    public async Task An_unauthenticated_listener_fails_startup_by_default(
        string what, string option, string address)
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var error = await Assert.ThrowsAsync<StartupException>(
            () => cluster.StartAsync(1, join: "", more: [option, address]));
        Assert.Contains(what, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unsupported_SASL_mechanism_fails_startup_and_commas_between_super_users_cause_a_warning()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var error = await Assert.ThrowsAsync<StartupException>(() => cluster.StartAsync(
            1,
            join: "",
            more:
            [
                "--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "--set",
                "sasl.enabled.mechanisms=GSSAPI",
            ]));
        Assert.Contains(
            "sasl.enabled.mechanisms has GSSAPI, which does not exist here", error.Message, StringComparison.Ordinal);
        Assert.Contains(
            "'User:a,User:b'", Assert.Single(Load("User:a,User:b;User:c").Warnings), StringComparison.Ordinal);
        Assert.Empty(Load("User:CN=a,O=b;User:c").Warnings);

        static NodeConfiguration Load(string users) =>
            NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, ["start", "--set", $"super.users={users}"]), []);
    }

    private static string[] SettingsWith(TestCertificates certificates) =>
    [
        "--set", "milena.remoting-listener=PLAINTEXT",
        "--set", "listener.security.protocol.map=PLAINTEXT:SASL_SSL",
        "--set", $"ssl.keystore.location={certificates.IssueFile("node.pem", "CN=node")}",
        "--set", $"ssl.truststore.location={certificates.Authority}",
        "--set", "sasl.enabled.mechanisms=PLAIN",
        "--set", "sasl.mechanism.inter.broker.protocol=PLAIN",
        "--set", $"listener.name.plaintext.plain.sasl.jaas.config={Login}",
        "--set", "min.insync.replicas=3",
    ];
}
