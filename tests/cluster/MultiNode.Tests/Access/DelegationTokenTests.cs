using Milena.Client;
using Milena.Host;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.Wire;

namespace Milena.MultiNode.Tests.Access;

[Trait("Set", "Full")]
public sealed class DelegationTokenTests
{
    private static readonly string[] Settings =
    [
        "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--set", "super.users=User:broker;User:ANONYMOUS",
        "--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
        "--set", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
        "--set", "sasl.mechanism.inter.broker.protocol=PLAIN",
        "--set",
        "sasl.jaas.config=Module required username=broker password=secret user_broker=secret user_alice=secret user_bob=secret "
            + "user_carol=secret;",
        "--set", "delegation.token.secret.key=of all brokers",
        "--set", "delegation.token.expiry.check.interval.ms=200",
    ];

    [Fact]
    public async Task A_token_authenticates_as_its_owner_on_all_brokers_until_it_expires()
    {
        await using var cluster = await InProcessCluster.StartedAsync(2, Settings);
        var create = new CreateDelegationTokenRequest
        {
            OwnerPrincipalType = null,
            OwnerPrincipalName = null,
            MaxLifetimeMs = -1,
        };
        await using var admin = Connect(CreatePlainLogin("broker"));
        await using var alice = Connect(CreatePlainLogin("alice"));
        await using var bob = Connect(CreatePlainLogin("bob"));
        await using var carol = Connect(CreatePlainLogin("carol"));
        await admin.Admin.CreateTopicAsync("orders", replicationFactor: 1);
        await admin.Admin.CreateTopicAsync("salaries", replicationFactor: 1);
        (await admin.Admin.CreateAclsAsync([new(AclResourceType.Topic, "orders", "User:alice", AclOperation.Read)]))
            .ThrowIfFailed();
        var token = await alice.Admin.CreateDelegationTokenAsync(["User:bob"], TimeSpan.FromDays(30));
        Assert.Equal(
            ("User:alice", TimeSpan.FromDays(1), TimeSpan.FromDays(7)),
            (token.Owner, token.Expires - token.Issued, token.ExpiresForGood - token.Issued));
        await Task.WhenAll(new[] { 1, 2 }.Select(id => cluster[id].WhenAsync(image => image.Access.Tokens.Count == 1)));

        // A token login has the owner's permissions, but cannot create further tokens.
        var login = SaslOptions.From(
            name => name == "sasl.jaas.config"
                ? $"Module required username=\"{token.Id}\" password=\"{Convert.ToBase64String(token.Hmac.Span)}\" tokenauth=\"true\";"
                : null,
            "SCRAM-SHA-256");
        foreach (var node in new[] { cluster[1], cluster[2] })
        {
            var seen = await RequestAsync<MetadataResponse>(
                node, login, ApiKey.Metadata, new MetadataRequest { Topics = null });
            Assert.Equal(["orders"], seen.Topics.Select(topic => topic.Name));
            Assert.Equal(
                ErrorCode.DelegationTokenRequestNotAllowed, (await CreateTokenAsync(node, login, create)).ErrorCode);
        }

        await Assert.ThrowsAsync<LoginRefusedException>(
            () => CreateTokenAsync(cluster[1], login with { Password = "wrong" }, create));
        await Assert.ThrowsAsync<LoginRefusedException>(
            () => CreateTokenAsync(cluster[1], login with { IsDelegationToken = false }, create));
        await Assert.ThrowsAsync<LoginRefusedException>(
            () => CreateTokenAsync(cluster[1], login with { ActAs = "User:broker" }, create));

        // The renewer (bob) and a super user can see the token. An unrelated user (carol) cannot.
        Assert.Equal(
            token.Hmac.ToArray(), Assert.Single(await bob.Admin.DescribeDelegationTokensAsync()).Hmac.ToArray());
        Assert.Single(await admin.Admin.DescribeDelegationTokensAsync(["User:alice"]));
        Assert.Empty(await admin.Admin.DescribeDelegationTokensAsync(["User:carol"]));
        Assert.Empty(await carol.Admin.DescribeDelegationTokensAsync());
        Assert.Equal(
            ErrorCode.DelegationTokenOwnerMismatch,
            await GetRejectionCodeAsync(carol.Admin.ExpireDelegationTokenAsync(token.Hmac)));
        Assert.Equal(
            ErrorCode.DelegationTokenNotFound,
            await GetRejectionCodeAsync(alice.Admin.RenewDelegationTokenAsync(new byte[64])));
        Assert.InRange(
            await bob.Admin.RenewDelegationTokenAsync(token.Hmac, TimeSpan.FromHours(1)),
            token.Issued.AddHours(1),
            token.Expires);

        // Creating a token for another owner requires permission, and the owner must be a user.
        foreach (var (user, type, error) in new[]
        {
            ("carol", "User", ErrorCode.DelegationTokenAuthorizationFailed),
            ("broker", "Service", ErrorCode.InvalidPrincipalType),
            ("broker", "User", ErrorCode.None),
        })
        {
            var forAnother = new CreateDelegationTokenRequest
            {
                OwnerPrincipalType = type,
                OwnerPrincipalName = "sql",
                MaxLifetimeMs = 1,
            };
            Assert.Equal(error, (await CreateTokenAsync(cluster[2], CreatePlainLogin(user), forAnother)).ErrorCode);
        }

        await alice.Admin.ExpireDelegationTokenAsync(token.Hmac);
        await cluster[1].WhenAsync(image => image.Access.Tokens.IsEmpty);
        await Assert.ThrowsAsync<LoginRefusedException>(() => CreateTokenAsync(cluster[1], login, create));

        MilenaClient Connect(SaslOptions sasl) =>
            MilenaClient.Connect(cluster.BootstrapServers, new ClientOptions { Security = new() { Sasl = sasl } });
    }

    private static SaslOptions CreatePlainLogin(string name) =>
        new() { Mechanism = "PLAIN", User = name, Password = "secret" };

    private static async Task<ErrorCode> GetRejectionCodeAsync(Task call) =>
        (await Assert.ThrowsAsync<ClientException>(() => call)).Code;

    private static Task<CreateDelegationTokenResponse> CreateTokenAsync(
        MilenaNode node, SaslOptions login, CreateDelegationTokenRequest request) =>
        RequestAsync<CreateDelegationTokenResponse>(node, login, ApiKey.CreateDelegationToken, request);

    private static async Task<T> RequestAsync<T>(
        MilenaNode node, SaslOptions login, ApiKey key, IRequestMessage request)
    {
        using var client = new WireClient("127.0.0.1", node.Bound[0].Port, Wait.Timeout);
        await SaslClient.LogInAsync(
            login, (step, message) => Task.FromResult(client.Ask(step, 1, message)!), CancellationToken.None);
        return (T)client.Ask(key, ApiCatalog.Find((short)key)!.MaxVersion, request)!;
    }
}
