using Milena.Client;
using Milena.Host;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.Wire;

namespace Milena.MultiNode.Tests.Access;

/// <summary>What happens to a connection when its password or delegation token ends.</summary>
[Trait("Set", "Full")]
public sealed class EndedPasswordTests
{
    private const string Password = "wonderland";
    private const string Scram = "SCRAM-SHA-512";

    private static readonly string[] Mechanisms = [Scram, "PLAIN"];

    private static readonly string[] Settings =
    [
        "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--set", "super.users=User:admin",
        "--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
        "--set", $"sasl.enabled.mechanisms={string.Join(',', Mechanisms)}",
        "--set", $"sasl.mechanism.inter.broker.protocol={Scram}",
        "--set", $"milena.add-scram={Scram}=[name=admin,password={Password}]",
        "--set", $"sasl.jaas.config=Module required username=admin password={Password};",
        "--set", "delegation.token.secret.key=of all brokers",
        "--set", "milena.http.authentication=basic",
    ];

    private static readonly Func<WireClient, ErrorCode?>[] SecretRequests = [CreateToken, ListTokens];

    private enum Ending
    {
        Deleted,
        DeletedAndAddedAgain,
        Changed,
    }

    [Fact]
    public async Task A_connection_gets_no_secret_after_its_password_has_ended_and_is_closed()
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, Settings);
        await using var admin = ConnectAdmin(cluster);
        var silentConnections = new List<WireClient>();
        var cases =
            from mechanism in Mechanisms
            from ending in Enum.GetValues<Ending>()
            from request in SecretRequests
            select (mechanism, ending, request);
        foreach (var (mechanism, ending, requestSecret) in cases)
        {
            var user = $"{mechanism}-{ending}-{requestSecret.Method.Name}";
            await SetPasswordAsync(admin, user, Password);
            silentConnections.Add(await LogInAsync(cluster[1], CreateLogin(user, mechanism)));
            using var connection = await LogInAsync(cluster[1], CreateLogin(user, mechanism));
            Assert.Equal((user, ErrorCode.None), (user, requestSecret(connection)));

            await EndPasswordAsync(admin, user, ending);

            Assert.Equal((user, true), (user, IsRefused(connection, requestSecret)));
        }

        var token = await admin.Admin.CreateDelegationTokenAsync();
        var tokenLogin = CreateLogin(token.Id, Scram) with
        {
            Password = Convert.ToBase64String(token.Hmac.Span),
            IsDelegationToken = true,
        };
        silentConnections.Add(await LogInAsync(cluster[1], tokenLogin));
        await admin.Admin.ExpireDelegationTokenAsync(token.Hmac);
        foreach (var connection in silentConnections)
        {
            await UntilClosedAsync(connection);
            connection.Dispose();
        }
    }

    [Fact]
    public async Task No_token_survives_a_racing_deletion_and_the_brokers_own_login_outlasts_a_new_password()
    {
        const int Rounds = 20;
        await using var cluster = await InProcessCluster.StartedAsync(2, Settings);
        await using var admin = ConnectAdmin(cluster);
        MilenaNode[] nodes = [cluster[1], cluster[2]];
        for (var round = 0; round < Rounds; round++)
        {
            var user = $"user-{round}";
            await SetPasswordAsync(admin, user, Password);
            await Task.WhenAll(nodes.Select(node => node.WhenAsync(image => image.Access.Users.ContainsKey(user))));
            using var first = await LogInAsync(nodes[0], CreateLogin(user, Scram));
            using var second = await LogInAsync(nodes[1], CreateLogin(user, Scram));
            var creating = Task.WhenAll(CreateTokensUntilRefusedAsync(first), CreateTokensUntilRefusedAsync(second));
            await nodes[0].WhenAsync(image => !image.Access.Tokens.IsEmpty);

            await EndPasswordAsync(admin, user, Ending.Deleted);

            await creating.WaitAsync(Wait.Token());
            await Task.WhenAll(nodes.Select(node => node.WhenAsync(image => image.Access.Tokens.IsEmpty)));
        }

        // The brokers log in as admin, and could not do so again before they restart with the new password.
        using var ofBroker = await LogInAsync(nodes[0], CreateLogin("admin", Scram));
        using var ofClient = await LogInAsync(nodes[0], CreateLogin("admin", "PLAIN"));
        await SetPasswordAsync(admin, "admin", "another password");
        await UntilClosedAsync(ofClient);
        Assert.Equal(ErrorCode.None, ListTokens(ofBroker));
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
    private static Task CreateTokensUntilRefusedAsync(WireClient connection) => Task.Factory.StartNew(
        () =>
        {
            bool isRefused;
            do
            {
                isRefused = IsRefused(connection, CreateToken);
            }
            while (!isRefused);
        },
        CancellationToken.None,
        TaskCreationOptions.LongRunning,
        TaskScheduler.Default);

    /// <summary>On a slow machine, the broker closes the connection before it refuses a request.</summary>
    private static bool IsRefused(WireClient connection, Func<WireClient, ErrorCode?> request)
    {
        try
        {
            var error = request(connection);
            Assert.True(error is null or ErrorCode.None or ErrorCode.DelegationTokenRequestNotAllowed, $"{error}");
            return error != ErrorCode.None;
        }
        catch (IOException)
        {
            return true;
        }
    }

    private static Task UntilClosedAsync(WireClient connection) =>
        Wait.UntilAsync(() => IsRefused(connection, ListVersions), () => "the connection is closed");

    private static ErrorCode? ListVersions(WireClient connection) =>
        (connection.Ask(ApiKey.ApiVersions, 0, new ApiVersionsRequest()) as ApiVersionsResponse)?.ErrorCode;

    private static ErrorCode? CreateToken(WireClient connection)
    {
        var request = new CreateDelegationTokenRequest { OwnerPrincipalType = null, OwnerPrincipalName = null };
        return (connection.Ask(ApiKey.CreateDelegationToken, 3, request) as CreateDelegationTokenResponse)?.ErrorCode;
    }

    private static ErrorCode? ListTokens(WireClient connection)
    {
        var request = new DescribeDelegationTokenRequest { Owners = null };
        var response = connection.Ask(ApiKey.DescribeDelegationToken, 3, request);
        return (response as DescribeDelegationTokenResponse)?.ErrorCode;
    }

    private static MilenaClient ConnectAdmin(InProcessCluster cluster) => Connect(cluster, "admin");

    private static MilenaClient Connect(InProcessCluster cluster, string user) => MilenaClient.Connect(
        cluster.BootstrapServers, new ClientOptions { Security = new() { Sasl = CreateLogin(user, Scram) } });

    private static SaslOptions CreateLogin(string user, string mechanism) =>
        new() { Mechanism = mechanism, User = user, Password = Password };

    private static async Task<WireClient> LogInAsync(MilenaNode node, SaslOptions login)
    {
        var connection = new WireClient("127.0.0.1", node.Bound[0].Port, Wait.Timeout);
        await SaslClient.LogInAsync(
            login, (step, message) => Task.FromResult(connection.Ask(step, 1, message)!), CancellationToken.None);
        return connection;
    }
}
