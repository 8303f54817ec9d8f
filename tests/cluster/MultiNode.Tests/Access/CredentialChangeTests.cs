using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Akka.Actor;
using Milena.Client;
using Milena.Host;
using Milena.Host.Commands.Secure;
using Milena.Host.Configuration;
using Milena.Remoting;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.Wire;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Changes the certificates and the password of running nodes from <c>milena secure init</c>.</summary>
[Trait("Set", "Full")]
public sealed class CredentialChangeTests
{
    [Fact]
    public async Task A_node_that_was_never_restarted_admits_one_that_knows_only_the_new_CA_and_password()
    {
        using var files = await SecuredFiles.CreateAsync(nodes: 2);
        using var logs = new CapturedLogs();
        await using var cluster = new InProcessCluster(1);
        var first = await cluster.StartAsync(1, logs, more: files.ArgumentsOf(1));
        var oldChain = ReadStatus(first).Trust!.Chain;

        foreach (var step in new[] { "trust", "issue", "drop" })
        {
            await files.RunAsync(new SecureChangeAuthorityCommand(TimeProvider.System), "--step", step);
        }

        await files.RunAsync(new SecureChangePasswordCommand(), "--step", "accept");
        await Wait.UntilAsync(() => ReadStatus(first).PasswordStep == "accept");
        await files.RunAsync(new SecureChangePasswordCommand(), "--step", "use");
        await files.RunAsync(new SecureChangePasswordCommand(), "--step", "drop");
        await Wait.UntilAsync(() => ReadStatus(first).PasswordStep is null);
        await cluster.StartAsync(2, more: files.ArgumentsOf(2));
        await first.WhenBrokersAreAsync(1, 2);

        // Each node follows one partition, so each logs in at the other. So does a client over Akka remoting.
        await using var client = MilenaClient.Connect(
            $"akka.ssl.tcp://milena@127.0.0.1:{cluster.ClusterPortOf(1)}",
            new ClientOptions { Security = files.Admin });
        var settings = new Dictionary<string, string> { ["min.insync.replicas"] = "2" };
        await client.Admin.CreateTopicAsync("orders", partitions: 2, replicationFactor: 2, settings);
        await client.SendAsync("orders", "a", "kept", partition: 0).AsTask().InTime();
        await client.SendAsync("orders", "b", "kept", partition: 1).AsTask().InTime();
        Assert.Empty(ReadStatus(first).Trust!.Chain.Intersect(oldChain));
        Assert.False(first.Ended.IsCompleted);

        // A change of the CA closes the connections between the nodes, and they connect again.
        foreach (var step in new[] { "trust", "issue", "drop" })
        {
            var before = new[] { first, cluster[2] }.Select(node => (Node: node, Trust: DescribeTrust(node))).ToList();
            await files.RunAsync(new SecureChangeAuthorityCommand(TimeProvider.System), "--step", step);
            await Wait.UntilAsync(() => before.TrueForAll(entry => DescribeTrust(entry.Node) != entry.Trust));
        }

        await logs.WhenLoggedAsync("because its password or certificate is no longer valid");

        // The next change of the password closes the connections with the old one, and the followers log in again.
        var lines = await File.ReadAllLinesAsync(files.PathOf("node-1.properties"));
        var oldLogin = NodePassword.Parse(lines.Single(line => line.Contains("jaas", StringComparison.Ordinal)))!;
        var ofNode = new SaslOptions { Mechanism = "PLAIN", User = oldLogin.User, Password = oldLogin.Password };
        await using var transport = RemotingTransport.WithTls(
            files.Admin with { Sasl = ofNode },
            settings: new() { OpenTimeout = Wait.Timeout, MaxSilence = Wait.Timeout });
        await using var stolen = await transport.ConnectAsync(
            "127.0.0.1", cluster.ClusterPortOf(1), "test", Wait.Timeout, CancellationToken.None);
        foreach (var step in new[] { "accept", "use", "drop" })
        {
            await files.RunAsync(new SecureChangePasswordCommand(), "--step", step);
            var expected = step == "drop" ? null : step;
            await Wait.UntilAsync(() => ReadStatus(first).PasswordStep == expected);
            await Wait.UntilAsync(() => ReadStatus(cluster[2]).PasswordStep == expected);
        }

        await Wait.UntilAsync(() => stolen.IsClosed);
        await client.SendAsync("orders", "a", "later", partition: 0).AsTask().InTime();
        await client.SendAsync("orders", "b", "later", partition: 1).AsTask().InTime();
    }

    [Fact]
    public async Task The_ports_between_nodes_refuse_a_client_certificate_and_a_failed_handshake_ends_nothing()
    {
        using var files = await SecuredFiles.CreateAsync(nodes: 1);
        using var ofClients = new TestCertificates("CA of the clients");
        await File.AppendAllTextAsync(files.PathOf("ca.pem"), await File.ReadAllTextAsync(ofClients.Authority));
        using var logs = new CapturedLogs();
        await using var cluster = new InProcessCluster(1);
        var node = await cluster.StartAsync(1, logs, more: files.ArgumentsOf(1));
        using var alice = ofClients.IssueForTls("CN=alice");

        await ShowCertificateAsync(cluster.ClusterPortOf(1), alice, files);
        await logs.WhenLoggedAsync("127.0.0.1 is refused: its certificate (CN=alice) lacks the name");
        await ShowCertificateAsync(cluster.ClusterPortOf(1) + 1, alice, files);
        await logs.WhenLoggedAsync("quorum is refused: its certificate (CN=alice) lacks the name");

        using var peer = new TcpListener(IPAddress.Loopback, 0);
        peer.Start();
        node.System.ActorSelection($"akka.ssl.tcp://milena@{peer.LocalEndpoint}/user/any").Tell("a text");
        using (var connection = await peer.AcceptSocketAsync(Wait.Token()))
        {
            await connection.ReceiveAsync(new byte[1], Wait.Token());
        }

        await logs.WhenLoggedAsync("the handshake with 127.0.0.1 has failed");
        Assert.Null(CoordinatedShutdown.Get(node.System).ShutdownReason);
    }

    [Theory]
    [InlineData("lacks the name other.example.com", "milena.cluster-tls-name=other.example.com")]
    [InlineData("it takes one DNS name", "milena.cluster-tls-name=*.example.com")]
    [InlineData("it takes the name of a listener", "milena.remoting-listener=OTHER")]
    [InlineData("it takes required or optional", "milena.cluster-login=never")]
    public async Task A_setting_that_cannot_work_fails_the_start(string reason, string setting)
    {
        using var files = await SecuredFiles.CreateAsync(nodes: 1);
        await using var cluster = new InProcessCluster(1);

        var error = await Assert.ThrowsAsync<StartupException>(
            () => cluster.StartAsync(1, more: files.ArgumentsOf(1, setting)));

        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_Akka_port_does_not_open_a_loopback_listener_to_other_machines()
    {
        using var files = await SecuredFiles.CreateAsync(nodes: 1);
        await using var cluster = new InProcessCluster(1);

        var error = await Assert.ThrowsAsync<StartupException>(
            () => cluster.StartAsync(1, more: [.. files.ArgumentsOf(1), "--cluster-listen", "0.0.0.0:0"]));

        Assert.Contains("CLIENTS is only for this machine", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_Akka_port_keeps_to_the_TLS_versions_and_the_connection_limits()
    {
        using var files = await SecuredFiles.CreateAsync(nodes: 1);
        using var logs = new CapturedLogs();
        await using var cluster = new InProcessCluster(1);
        var arguments = files.ArgumentsOf(
            1,
            "ssl.enabled.protocols=TLSv1.3",
            "max.connections.per.ip=0",
            "max.connections.per.ip.overrides=10.0.0.1:1");
        await cluster.StartAsync(1, logs, more: arguments);

        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, cluster.ClusterPortOf(1), Wait.Token());
        var withTls12 = files.Admin.Tls! with
        {
            KeyStoreFile = files.PathOf("node-1.pem"),
            Protocols = SslProtocols.Tls12,
        };
        var stores = new CertificateStores(withTls12, TimeProvider.System);
        await Assert.ThrowsAnyAsync<IOException>(
            async () => await ClientTls.OpenAsync(socket.GetStream(), "localhost", stores, Wait.Token()));

        await using var transport =
            RemotingTransport.WithTls(files.Admin, settings: new() { OpenTimeout = Wait.Timeout });
        await Assert.ThrowsAsync<IOException>(() => transport.ConnectAsync(
            "127.0.0.1", cluster.ClusterPortOf(1), "test", Wait.Timeout, CancellationToken.None));
        await logs.WhenLoggedAsync("connections from this address already");
    }

    private static CredentialStatus ReadStatus(MilenaNode node) => node.Context.Broker!.ReadCredentialStatus();

    private static string DescribeTrust(MilenaNode node) => JsonSerializer.Serialize(ReadStatus(node).Trust);

    /// <summary>Returns when the node has closed the connection.</summary>
    private static async Task ShowCertificateAsync(int port, X509Certificate2 certificate, SecuredFiles files)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port, Wait.Token());
        await using var tls = new SslStream(socket.GetStream());
        var trusted = new CertificateStores(files.Admin.Tls!, TimeProvider.System).Current.Trusted;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            CertificateChainPolicy = PeerCertificate.PolicyFor(trusted),
            ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
        };
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            await tls.AuthenticateAsClientAsync(options, Wait.Token());
            await tls.ReadExactlyAsync(new byte[1], Wait.Token());
        });
    }
}
