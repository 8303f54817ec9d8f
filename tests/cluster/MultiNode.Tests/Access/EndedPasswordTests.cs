using Milena.Client;
using Milena.Host;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.Wire;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Whether a connection that has outlived its password can get the secret of a delegation token.</summary>
[Trait("Set", "Full")]
public sealed class EndedPasswordTests
{
    private const string Password = "wonderland";
    private const string Scram = "SCRAM-SHA-512";

    private static readonly string[] Mechanisms = [Scram, "PLAIN"];

    private static readonly string[] LenientSettings =
    [
        "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--set", "super.users=User:admin",
        "--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
        "--set", $"sasl.enabled.mechanisms={string.Join(',', Mechanisms)}",
        "--set", $"sasl.mechanism.inter.broker.protocol={Scram}",
        "--set", $"milena.add-scram={Scram}=[name=admin,password={Password}]",
        "--set", $"sasl.jaas.config=Module required username=admin password={Password};",
        "--set", "delegation.token.secret.key=of all brokers",
    ];

    private static readonly string[] StrictSettings =
    [
        .. LenientSettings,
        "--set", "milena.security.strict=true",
        "--set", "milena.http.authentication=basic",
    ];

    private static readonly Func<WireClient, ErrorCode>[] SecretRequests = [CreateToken, ListTokens];

    private enum Ending
    {
        Deleted,
        DeletedAndAddedAgain,
        Changed,
    }

    [Fact]
    public async Task With_the_strict_rules_a_connection_gets_no_secret_after_its_password_has_ended()
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, StrictSettings);
        await using var admin = ConnectAdmin(cluster);
        var cases =
            from mechanism in Mechanisms
            from ending in Enum.GetValues<Ending>()
            from request in SecretRequests
            select (mechanism, ending, request);
        foreach (var (mechanism, ending, requestSecret) in cases)
        {
            var user = $"{mechanism}-{ending}-{requestSecret.Method.Name}";
            await SetPasswordAsync(admin, user, Password);
            using var connection = await LogInAsync(cluster[1], user, mechanism);
            Assert.Equal((user, ErrorCode.None), (user, requestSecret(connection)));

            await EndPasswordAsync(admin, user, ending);

            Assert.Equal((user, ErrorCode.DelegationTokenRequestNotAllowed), (user, requestSecret(connection)));
        }
    }

    [Fact]
    public async Task No_token_survives_a_deletion_that_races_with_its_creation()
    {
        const int Rounds = 20;
        await using var cluster = await InProcessCluster.StartedAsync(2, StrictSettings);
        await using var admin = ConnectAdmin(cluster);
        MilenaNode[] nodes = [cluster[1], cluster[2]];
        for (var round = 0; round < Rounds; round++)
        {
            var user = $"user-{round}";
            await SetPasswordAsync(admin, user, Password);
            await Task.WhenAll(nodes.Select(node => node.WhenAsync(image => image.Access.Users.ContainsKey(user))));
            using var first = await LogInAsync(nodes[0], user, Scram);
            using var second = await LogInAsync(nodes[1], user, Scram);
            var creating = Task.WhenAll(CreateTokensUntilRefusedAsync(first), CreateTokensUntilRefusedAsync(second));
            await nodes[0].WhenAsync(image => !image.Access.Tokens.IsEmpty);

            await EndPasswordAsync(admin, user, Ending.Deleted);

            Assert.All(
                await creating.WaitAsync(Wait.Token()),
                error => Assert.Equal(ErrorCode.DelegationTokenRequestNotAllowed, error));
            await Task.WhenAll(nodes.Select(node => node.WhenAsync(image => image.Access.Tokens.IsEmpty)));
        }
    }

    [Fact]
    public async Task A_client_logs_in_again_after_its_password_was_set_to_the_same_text()
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, StrictSettings);
        await using var admin = ConnectAdmin(cluster);
        await SetPasswordAsync(admin, "alice", Password);
        await using var alice = Connect(cluster, "alice");
        await alice.Admin.CreateDelegationTokenAsync();

        // The new salt hides from the broker that the password is the same.
        await SetPasswordAsync(admin, "alice", Password);

        var refusal = await Assert.ThrowsAsync<ClientException>(() => alice.Admin.CreateDelegationTokenAsync());
        Assert.Equal(ErrorCode.DelegationTokenRequestNotAllowed, refusal.Code);
        Assert.Equal("User:alice", (await alice.Admin.CreateDelegationTokenAsync()).Owner);
    }

    [Fact]
    public async Task Without_the_strict_rules_a_connection_creates_tokens_after_its_password_has_changed()
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, LenientSettings);
        await using var admin = ConnectAdmin(cluster);
        await SetPasswordAsync(admin, "alice", Password);
        using var connection = await LogInAsync(cluster[1], "alice", Scram);

        await EndPasswordAsync(admin, "alice", Ending.Changed);

        Assert.Equal(ErrorCode.None, CreateToken(connection));
    }

    private static async Task EndPasswordAsync(MilenaClient admin, string user, Ending ending)
    {
        if (ending != Ending.Changed)
        {
            await admin.Admin.DeleteScramPasswordAsync(user, ScramMechanism.Sha512);
        }

        if (ending != Ending.Deleted)
        {
            await SetPasswordAsync(admin, user, "another password");
        }
    }

    private static Task SetPasswordAsync(MilenaClient admin, string user, string password) =>
        admin.Admin.SetScramPasswordAsync(user, password, ScramMechanism.Sha512);

    /// <remarks>The client blocks while it waits for a response, so it gets a thread of its own.</remarks>
    private static Task<ErrorCode> CreateTokensUntilRefusedAsync(WireClient connection) => Task.Factory.StartNew(
        () =>
        {
            ErrorCode error;
            do
            {
                error = CreateToken(connection);
            }
            while (error == ErrorCode.None);
            return error;
        },
        CancellationToken.None,
        TaskCreationOptions.LongRunning,
        TaskScheduler.Default);

    private static ErrorCode CreateToken(WireClient connection)
    {
        var request = new CreateDelegationTokenRequest { OwnerPrincipalType = null, OwnerPrincipalName = null };
        return ((CreateDelegationTokenResponse)connection.Ask(ApiKey.CreateDelegationToken, 3, request)!).ErrorCode;
    }

    private static ErrorCode ListTokens(WireClient connection)
    {
        var request = new DescribeDelegationTokenRequest { Owners = null };
        return ((DescribeDelegationTokenResponse)connection.Ask(ApiKey.DescribeDelegationToken, 3, request)!).ErrorCode;
    }

    private static MilenaClient ConnectAdmin(InProcessCluster cluster) => Connect(cluster, "admin");

    private static MilenaClient Connect(InProcessCluster cluster, string user) => MilenaClient.Connect(
        cluster.BootstrapServers, new ClientOptions { Security = new() { Sasl = CreateLogin(user, Scram) } });

    private static SaslOptions CreateLogin(string user, string mechanism) =>
        new() { Mechanism = mechanism, User = user, Password = Password };

    private static async Task<WireClient> LogInAsync(MilenaNode node, string user, string mechanism)
    {
        var connection = new WireClient("127.0.0.1", node.Bound[0].Port, Wait.Timeout);
        await SaslClient.LogInAsync(
            CreateLogin(user, mechanism),
            (step, message) => Task.FromResult(connection.Ask(step, 1, message)!),
            CancellationToken.None);
        return connection;
    }
}
