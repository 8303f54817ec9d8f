using Akka.Actor;
using Akka.Configuration;
using Milena.Client;
using Milena.Host;
using Milena.Model;
using Milena.Protocol;
using Milena.Remoting;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.Wire;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Clients over Akka remoting at a node from <c>milena secure init</c>.</summary>
[Trait("Set", "Full")]
public sealed class SecuredRemotingTests(SecuredRemotingTests.SecuredNode node)
    : IClassFixture<SecuredRemotingTests.SecuredNode>
{
    private static readonly TimeSpan LoginLifetime = TimeSpan.FromSeconds(5);

    private static readonly SessionSettings LongTimeouts =
        new() { OpenTimeout = Wait.Timeout, MaxSilence = Wait.Timeout };

    public sealed class SecuredNode : IAsyncLifetime
    {
        private readonly InProcessCluster _cluster = new(1);

        internal SecuredFiles Files { get; private set; } = null!;

        public MilenaNode Node => _cluster[1];

        public int Port => _cluster.ClusterPortOf(1);

        public MilenaClient ConnectAsAdmin() =>
            MilenaClient.Connect(_cluster.BootstrapServers, new ClientOptions { Security = Files.Admin });

        public async Task InitializeAsync()
        {
            Files = await SecuredFiles.CreateAsync(nodes: 1);
            var arguments = Files.ArgumentsOf(
                1,
                "milena.audit.topic=audit",
                "offsets.topic.num.partitions=1",
                "group.initial.rebalance.delay.ms=0",
                $"listener.name.clients.scram-sha-256.connections.max.reauth.ms={LoginLifetime.TotalMilliseconds}",
                "sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256,PLAIN");
            await _cluster.StartAsync(1, more: arguments);
            await Node.WhenAsync(image => image.Access.Users.ContainsKey("admin"));
            await using var client = ConnectAsAdmin();
            await client.Admin.SetScramPasswordAsync("alice", "secret");
            await client.Admin.SetScramPasswordAsync("bob", "secret", ScramMechanism.Sha256);
            await Node.WhenAsync(image => image.Access.Users.ContainsKey("bob"));
        }

        public async Task DisposeAsync()
        {
            await _cluster.DisposeAsync();
            Files.Dispose();
        }
    }

    [Fact]
    public async Task A_client_has_the_rights_of_its_user_and_its_denials_are_audited()
    {
        await using var admin = node.ConnectAsAdmin();
        await admin.Admin.CreateTopicAsync("orders", partitions: 1);
        await admin.Admin.CreateAclsAsync(
            [new AclRule(AclResourceType.Topic, "orders", "User:alice", AclOperation.Write)]);
        await node.Node.WhenAsync(image => image.Access.Rules.Count == 1);
        await using var alice = MilenaClient.Connect(
            $"akka.ssl.tcp://milena@localhost:{node.Port}",
            new ClientOptions { Security = LoginOf("alice", "secret") });

        // The value takes several pieces.
        var position = await alice.SendAsync("orders", "a", new string('x', 300_000)).AsTask().InTime();
        var denial = await Assert.ThrowsAsync<ClientException>(() => alice.Admin.DeleteTopicAsync("orders").InTime());

        Assert.Equal(0, position.Offset);
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, denial.Code);
        await WhenAuditedAsync(admin, "User:alice", "DeleteTopics");
    }

    [Fact]
    public async Task A_wrong_password_is_refused_and_audited()
    {
        await using var transport = RemotingTransport.WithTls(LoginOf("mallory", "guessed"), settings: LongTimeouts);

        await Assert.ThrowsAsync<LoginRefusedException>(() => ConnectAsync(transport));

        await using var admin = node.ConnectAsAdmin();
        await WhenAuditedAsync(admin, "mallory", "SCRAM-SHA-512");
    }

    [Fact]
    public async Task A_client_without_a_login_gets_no_response()
    {
        await using var transport =
            RemotingTransport.WithTls(node.Files.Admin with { Sasl = null }, settings: LongTimeouts);
        await using var connection = await ConnectAsync(transport);

        var error = await Assert.ThrowsAsync<IOException>(() => RequestMetadataAsync(connection));

        Assert.Contains("without having authenticated", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_session_ends_with_its_password()
    {
        await using var admin = node.ConnectAsAdmin();
        await admin.Admin.SetScramPasswordAsync("carol", "secret");
        await using var transport = RemotingTransport.WithTls(LoginOf("carol", "secret"), settings: LongTimeouts);
        await using var connection = await ConnectAsync(transport);

        await admin.Admin.DeleteScramPasswordAsync("carol");

        var error = await Assert.ThrowsAsync<IOException>(
            () => Wait.UntilAsync(async () => await RequestMetadataAsync(connection) == 0, () => "the session ends"));
        Assert.Contains("no longer valid", error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_refuses_a_node_that_it_does_not_trust()
    {
        using var other = new TestCertificates("Another CA");
        var security = node.Files.Admin with { Tls = new() { TrustStoreFile = other.Authority } };
        await using var transport = RemotingTransport.WithTls(security, settings: LongTimeouts);

        var error = await Assert.ThrowsAsync<IOException>(() => ConnectAsync(transport));

        Assert.Contains("not trusted here", error.Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_session_outlasts_its_login()
    {
        Skip.IfNot(TestProfile.IsNightly, "Waits for a login to expire: nightly.");
        var security = LoginOf("bob", "secret");
        security = security with { Sasl = security.Sasl! with { Mechanism = "SCRAM-SHA-256" } };
        await using var transport = RemotingTransport.WithTls(security, settings: LongTimeouts);
        await using var connection = await ConnectAsync(transport);
        var connectedAt = TimeProvider.System.GetTimestamp();

        await Wait.UntilAsync(() => TimeProvider.System.GetElapsedTime(connectedAt) > LoginLifetime);

        Assert.Equal(1, await RequestMetadataAsync(connection));
    }

    [Fact]
    public async Task A_client_reaches_no_actor_of_the_node()
    {
        Recorded<object> received = [];
        var recorder = node.Node.System.ActorOf(Props.Create(() => new RecorderActor(received)), "recorder");
        var config = ConfigurationFactory.ParseString(ClientTlsTransport.Settings)
            .WithFallback("akka { actor.provider = remote, loglevel = OFF, stdout-loglevel = OFF }")
            .WithFallback("akka.remote.dot-netty.tcp.connection-timeout = 1m")
            .WithFallback(SessionSerializer.Settings);
        var tls = new ClientTlsSetup(new ClientSecurity(node.Files.Admin));
        using var client = ActorSystem.Create("client", BootstrapSetup.Create().WithConfig(config).And(tls));
        var target = client.ActorSelection($"akka.ssl.tcp://milena@127.0.0.1:{node.Port}/user/recorder");

        target.Tell("a text");
        target.Tell(new Dictionary<string, int> { ["as JSON"] = 1 });
        target.Tell(new BytesTaken(1));
        target.Tell(PoisonPill.Instance);
        var response = await target.Ask<object>(new OpenSession(1, 1, 1000), Wait.Timeout);

        // Frames are handled in order, so the earlier ones would be in the mailbox by now.
        Assert.IsType<SessionOpened>(response);
        recorder.Tell("the end");
        Assert.Equal(["the end"], await received.WhenCountAsync(1));
    }

    private static async Task<int> RequestMetadataAsync(IBrokerConnection connection)
    {
        using var response = await connection.AskAsync<MetadataResponse>(
            ApiKey.Metadata, new MetadataRequest { Topics = [] }, Wait.Timeout, CancellationToken.None);
        return response.Message.Brokers.Count;
    }

    private async Task WhenAuditedAsync(MilenaClient admin, params string[] words)
    {
        await node.Node.WhenAsync(image => image.FindTopic("audit") is not null);
        await foreach (var record in admin.ConsumeAsync<string, string>("audit", group: words[0], Wait.Token()))
        {
            if (words.All(word => record.Value!.Contains(word, StringComparison.Ordinal)))
            {
                return;
            }
        }

        Assert.Fail($"No audit event has {string.Join(" and ", words)}.");
    }

    private SecurityOptions LoginOf(string user, string password) =>
        node.Files.Admin with { Sasl = new() { User = user, Password = password } };

    private Task<IBrokerConnection> ConnectAsync(RemotingTransport transport) =>
        transport.ConnectAsync("127.0.0.1", node.Port, "test", Wait.Timeout, CancellationToken.None);

    private sealed class RecorderActor : ReceiveActor
    {
        public RecorderActor(Recorded<object> received) => ReceiveAny(received.Add);
    }
}
