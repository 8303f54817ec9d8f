using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Support;
using Milena.Wire;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Tests which settings let two nodes log in to each other, on one connection and without the nodes.</summary>
public sealed class ClusterLoginTests : IDisposable
{
    private const string Authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    private const string Seeds = "milena.join=127.0.0.1:4053,127.0.0.1:4055";
    private const string Optional = "milena.cluster-login=optional";
    private const string WrongPassword = "does not know the user and password of a node";

    private readonly TestCertificates _certificates = new();
    private readonly CapturedLogs _logs = new();

    public void Dispose()
    {
        _certificates.Dispose();
        _logs.Dispose();
    }

    [Theory]
    [InlineData("SASL_PLAINTEXT", "PLAIN", "username=node password=secret", null)]
    [InlineData("SASL_SSL", "SCRAM-SHA-256", "username=node password=secret", null)]
    [InlineData("SASL_SSL", "PLAIN", "username=node2 password=second", null)]
    [InlineData("SASL_SSL", "PLAIN", "username=node password=old next_password=secret", null)]
    [InlineData("SASL_SSL", "PLAIN", "username=node password=new previous_password=secret", null)]
    [InlineData("SASL_SSL", "PLAIN", "username=node password=second", WrongPassword)]
    [InlineData("SASL_SSL", "PLAIN", "username=alice password=third", WrongPassword)]
    [InlineData("SASL_PLAINTEXT", "PLAIN", "username=alice password=third", WrongPassword)]
    public async Task Only_the_password_of_a_node_passes(string protocol, string mechanism, string login, string? error)
    {
        const string Users = "username=node password=secret user_node2=second user_alice=third";
        string[] settings =
        [
            .. ListenerWith(protocol), $"sasl.mechanism.inter.broker.protocol={mechanism}", "super.users=User:node2",
        ];

        await AssertLoginAsync(
            CreateLogin([.. settings, $"sasl.jaas.config=Module required {login};"]),
            CreateLogin([.. settings, $"sasl.jaas.config=Module required {Users};"]),
            error);
    }

    [Theory]
    [InlineData("CN=node", "ssl.client.auth=required", null)]
    [InlineData("CN=node2", "super.users=User:CN=node2;User:CN=node", null)]
    [InlineData("CN=node,OU=second", "ssl.principal.mapping.rules=RULE:^.*CN=([a-z]+).*$/$1/", null)]
    [InlineData("CN=node2", "listener.name.cluster.ssl.truststore.location={copy}", null)]
    [InlineData("CN=alice", "listener.name.cluster.ssl.truststore.location={ca}", "may be a client's")]
    [InlineData("CN=alice", "ssl.client.auth=required", "add User:CN=alice to super.users")]
    [InlineData("CN=alice", "milena.cluster-tls=true", "add User:CN=alice to super.users")]
    [InlineData("CN=alice", "ssl.principal.mapping.rules=RULE:^CN=(node)$/$1/", "names no user")]
    public async Task Only_the_certificate_of_a_node_passes(string subject, string setting, string? error)
    {
        var copy = _certificates.Write("nodes.pem", await File.ReadAllTextAsync(_certificates.Authority));
        var ofServer = setting.Replace("{copy}", copy, StringComparison.Ordinal)
            .Replace("{ca}", _certificates.Authority, StringComparison.Ordinal);
        string[] trustsServer = [ofServer, $"listener.name.cluster.ssl.truststore.location={copy}"];

        await AssertLoginAsync(
            CreateLogin([.. ListenerWith("SSL", subject), Authorizer, .. trustsServer]),
            CreateLogin([.. ListenerWith("SSL"), Authorizer, ofServer]),
            error);
    }

    [Fact]
    public async Task A_protected_controller_listener_gives_the_login()
    {
        string[] settings =
        [
            "controller.listener.names=CONTROLLER",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "sasl.mechanism.controller.protocol=PLAIN",
            "listener.name.controller.plain.sasl.jaas.config=Module required username=node password=secret;",
        ];
        var server = CreateLogin(settings);

        await AssertLoginAsync(CreateLogin(settings), server, error: null);
        await AssertLoginAsync(CreateLogin([.. ListenerWith("SSL"), Authorizer]), server, "it uses a certificate");
    }

    [Theory]
    [InlineData(Seeds, "PLAINTEXT")]
    [InlineData(Seeds, "SASL_SSL")]
    [InlineData(Optional, "PLAINTEXT")]
    public async Task A_node_with_peers_and_no_credentials_names_the_line_to_add(string setting, string protocol)
    {
        string[] settings = [.. ListenerWith(protocol), "ssl.truststore.location=", Authorizer, setting];

        var error = Assert.Throws<StartupException>(() => CreateLogin(settings));

        var line = error.Message[error.Message.IndexOf("listener.name.cluster.", StringComparison.Ordinal)..];
        string[] corrected = [.. settings, $"ssl.truststore.location={_certificates.Authority}", line];
        await AssertLoginAsync(CreateLogin(corrected), CreateLogin(corrected), error: null);
    }

    [Fact]
    public Task A_sole_node_without_credentials_takes_no_other() =>
        AssertLoginAsync(CreateLogin([Authorizer]), CreateLogin([Authorizer]), "has no credentials for other nodes");

    [Fact]
    public async Task A_proxy_with_a_trusted_certificate_cannot_carry_a_password_login()
    {
        string[] settings =
            [.. ListenerWith("SASL_SSL"), "listener.name.cluster.sasl.jaas.config=M required username=a password=b;"];
        var (client, front) = await ConnectSocketsAsync();
        var (back, server) = await ConnectSocketsAsync();
        await using var fromClient = new SslStream(front);
        await using var toServer = new SslStream(back);
        var connecting = CreateLogin(settings).ConnectAsync(client, "127.0.0.1", ClusterPort.Akka, Wait.Token());
        var accepting = CreateLogin(settings).AcceptAsync(server, "peer", ClusterPort.Akka, Wait.Token());
        await (await NodeGreeting.ReadAsync(front, Wait.Token()))!.WriteAsync(back, Wait.Token());
        await (await NodeGreeting.ReadAsync(back, Wait.Token()))!.WriteAsync(front, Wait.Token());
        using var ofProxy = _certificates.IssueForTls("CN=proxy");
        var stores = new CertificateStores(new() { TrustStoreFile = _certificates.Authority }, TimeProvider.System);
        await fromClient.AuthenticateAsServerAsync(new() { ServerCertificate = ofProxy }, Wait.Token());
        var policy = PeerCertificate.PolicyFor(stores.Current.Trusted);
        await toServer.AuthenticateAsClientAsync(
            new() { TargetHost = "localhost", CertificateChainPolicy = policy }, Wait.Token());

        await Task.WhenAny(fromClient.CopyToAsync(toServer), toServer.CopyToAsync(fromClient)).InTime();
        back.Close();

        var error = await Assert.ThrowsAsync<IOException>(() => connecting);
        Assert.Contains("does not take the user 'a'", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<IOException>(() => accepting);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Either_side_closes_a_connection_when_it_no_longer_trusts_the_certificate(bool isServer)
    {
        using var otherAuthority = new TestCertificates("Another CA");
        var trusted = _certificates.Write("nodes.pem", await File.ReadAllTextAsync(_certificates.Authority));
        var changing = CreateLogin([.. ListenerWith("SSL"), Authorizer, $"ssl.truststore.location={trusted}"]);
        var unchanged = CreateLogin([.. ListenerWith("SSL"), Authorizer]);

        await AssertClosedAsync(
            isServer ? unchanged : changing,
            isServer ? changing : unchanged,
            () => File.Copy(otherAuthority.Authority, trusted, overwrite: true));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Either_side_closes_a_connection_when_it_drops_the_password(bool isServer)
    {
        const string Login = "listener.name.cluster.sasl.jaas.config=M required username=node reload=true password=";
        var file = _certificates.Write("node.properties", $"{Login}old;");
        var changing = CreateLogin([Authorizer], "--config", file);
        var unchanged = CreateLogin([Authorizer, $"{Login}old;"]);

        await AssertClosedAsync(
            isServer ? unchanged : changing,
            isServer ? changing : unchanged,
            () => File.WriteAllText(file, $"{Login}new;"));
    }

    private static async Task AssertClosedAsync(ClusterLogin client, ClusterLogin server, Action endCredential)
    {
        var (outgoing, incoming) = await ConnectSocketsAsync();
        var accepting = server.AcceptAsync(incoming, "peer", ClusterPort.Quorum, Wait.Token());
        await using var ofClient = await client.ConnectAsync(outgoing, "127.0.0.1", ClusterPort.Quorum, Wait.Token());
        await using var ofServer = await accepting;

        endCredential();

        await Assert.ThrowsAnyAsync<IOException>(() => ofClient.ReadExactlyAsync(new byte[1], Wait.Token()).AsTask());
        await Assert.ThrowsAnyAsync<IOException>(() => ofServer.ReadExactlyAsync(new byte[1], Wait.Token()).AsTask());
    }

    private async Task AssertLoginAsync(ClusterLogin client, ClusterLogin server, string? error)
    {
        var (outgoing, incoming) = await ConnectSocketsAsync();
        await using (outgoing)
        await using (incoming)
        {
            var connecting = client.ConnectAsync(outgoing, "127.0.0.1", ClusterPort.Quorum, Wait.Token());
            var accepting = server.AcceptAsync(incoming, "peer", ClusterPort.Quorum, Wait.Token());
            if (error is not null)
            {
                var rejection = await Assert.ThrowsAsync<IOException>(() => accepting);
                Assert.Contains(error, rejection.Message, StringComparison.Ordinal);
                return;
            }

            await (await connecting).WriteAsync(new byte[] { 7 }, Wait.Token());
            var received = new byte[1];
            await (await accepting).ReadExactlyAsync(received, Wait.Token());
            Assert.Equal([7], received);
        }
    }

    private static async Task<(NetworkStream Outgoing, NetworkStream Incoming)> ConnectSocketsAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var outgoing = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await outgoing.ConnectAsync(listener.LocalEndpoint, Wait.Token());
        var incoming = await listener.AcceptSocketAsync(Wait.Token());
        return (new NetworkStream(outgoing, ownsSocket: true), new NetworkStream(incoming, ownsSocket: true));
    }

    private string[] ListenerWith(string protocol, string subject = "CN=node") =>
    [
        $"listener.security.protocol.map=PLAINTEXT:{protocol}",
        $"ssl.keystore.location={_certificates.IssueFile($"{Guid.NewGuid()}.pem", subject)}",
        $"ssl.truststore.location={_certificates.Authority}",
    ];

    private ClusterLogin CreateLogin(string[] settings, params string[] options)
    {
        string[] arguments = ["start", .. options, .. settings.SelectMany(setting => new[] { "--set", setting })];
        var configuration = NodeConfiguration.Load(CommandLine.Parse([], arguments), []);
        return ClusterLogin.Of(configuration, TimeProvider.System, _logs)!;
    }
}
