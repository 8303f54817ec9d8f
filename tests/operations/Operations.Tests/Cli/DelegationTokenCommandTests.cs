using System.Globalization;
using Milena.Client;
using Milena.Commands;
using Milena.Model;
using Milena.Operations.Access;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Operations.Tests.Cli;

/// <summary>A node with logins, ACLs and delegation tokens. Its super user is "admin".</summary>
public sealed class TokenCluster() : MilenaFixture(new TestBrokerOptions
{
    Settings = new Dictionary<string, string>
    {
        ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT",
        ["milena.add-scram"] = $"SCRAM-SHA-512=[name=admin,password={Password}]",
        ["sasl.mechanism.inter.broker.protocol"] = "SCRAM-SHA-512",
        ["sasl.jaas.config"] = $"ScramLoginModule required username=\"admin\" password=\"{Password}\";",
        ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ["super.users"] = "User:admin;User:ANONYMOUS",
        ["delegation.token.secret.key"] = "the key of the tests",
    },
})
{
    public const string Password = "wonderland";
}

public sealed class DelegationTokenCommandTests(TokenCluster cluster) : IClassFixture<TokenCluster>, IDisposable
{
    private readonly string _configFile = Path.GetTempFileName();

    public void Dispose() => File.Delete(_configFile);

    [Fact]
    public async Task Deleting_a_user_warns_of_its_live_tokens_and_leaves_nothing_to_a_namesake()
    {
        await AddUsersAsync("alice", "bob");
        var admin = cluster.Broker.Client.Admin;
        AclRule ofBob = new(AclResourceType.Topic, "orders", "User:bob", AclOperation.Read);
        AclRule[] ofAlice =
        [
            ofBob with { Principal = "User:alice" },
            new(AclResourceType.Group, "a", "User:alice", AclOperation.All, AclPermission.Deny, AclPattern.Prefixed),
            new(AclResourceType.Cluster, "kafka-cluster", "User:alice", AclOperation.Alter, Host: "10.0.0.7"),
        ];
        (await admin.CreateAclsAsync([ofBob, .. ofAlice])).ThrowIfFailed();
        await CreateTokenAsync("alice");
        await CreateTokenAsync("alice", lifetime: TimeSpan.FromMilliseconds(1));
        await CreateTokenAsync("bob", renewer: "User:alice");

        var unconfirmed = await RunAsync("admin", "user", "delete", "alice");
        var deleted = await RunAsync("admin", "user", "delete", "alice", "--yes");

        Assert.Equal((ExitCodes.Usage, ExitCodes.Success), (unconfirmed.ExitCode, deleted.ExitCode));
        Assert.StartsWith("milena: alice owns, has requested or may renew 2 delegation tokens. ", deleted.Errors);
        Assert.StartsWith(deleted.Errors.TrimEnd(), unconfirmed.Errors);

        Assert.Empty(await admin.DescribeAclsAsync(new(Principal: "User:alice")));
        Assert.Equal([ofBob], await admin.DescribeAclsAsync(new(Principal: "User:bob")));
        Assert.DoesNotContain("User:alice", (await RunAsync("admin", "delegation-token", "list")).Succeeded());
    }

    [Fact]
    public async Task Deleting_a_user_warns_of_the_tokens_that_it_has_requested_for_others()
    {
        var port = int.Parse(cluster.Broker.BootstrapServers.Split(':')[^1], CultureInfo.InvariantCulture);
        using var client = new WireClient("127.0.0.1", port, Wait.Timeout);
        await SaslClient.LogInAsync(
            new SaslOptions { User = "admin", Password = TokenCluster.Password },
            (step, message) => Task.FromResult(client.Ask(step, 1, message)!),
            CancellationToken.None);
        var request = new CreateDelegationTokenRequest { OwnerPrincipalType = "User", OwnerPrincipalName = "job" };
        var response = (CreateDelegationTokenResponse)client.Ask(ApiKey.CreateDelegationToken, 3, request)!;
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        await cluster.Broker.WaitForMetadataAsync(Wait.Token());

        var run = await RunAsync("admin", "user", "delete", "admin");

        Assert.Contains("admin owns, has requested or may renew 1 delegation token. ", run.Errors);
    }

    [Fact]
    public async Task A_client_that_may_not_list_the_tokens_deletes_a_user_without_the_warning()
    {
        await AddUsersAsync("carol", "operator");
        await CreateTokenAsync("carol");
        var anonymous = cluster.Broker.Client.Admin;
        AclRule rule = new(AclResourceType.Cluster, "kafka-cluster", "User:operator", AclOperation.Alter);
        (await anonymous.CreateAclsAsync([rule])).ThrowIfFailed();
        await cluster.Broker.WaitForMetadataAsync(Wait.Token());

        Assert.Equal([], await anonymous.WarnOfDeletingAsync("carol"));
        (await RunAsync("operator", "user", "delete", "carol", "--yes")).Succeeded();
    }

    [Fact]
    public async Task A_user_without_a_password_loses_its_ACLs_and_is_denied_what_everybody_may_do()
    {
        var admin = cluster.Broker.Client.Admin;
        AclRule own = new(AclResourceType.Topic, "visits", "User:guest", AclOperation.Read);
        AclRule ofEverybody = own with { ResourceName = "menus", Principal = "User:*" };
        (await admin.CreateAclsAsync([own, own with { Principal = "User:host" }, ofEverybody])).ThrowIfFailed();
        await cluster.Broker.WaitForMetadataAsync(Wait.Token());

        var run = await RunAsync("admin", "user", "delete", "guest", "--yes");
        var withoutAcls = await RunAsync("admin", "user", "delete", "visitor", "--yes");

        await admin.DeleteRuleAsync(ofEverybody);
        await cluster.Broker.WaitForMetadataAsync(Wait.Token());
        Assert.Contains("visitor keeps ACLs that deny it the topic 'menus'", withoutAcls.Errors);
        Assert.Contains("guest has no password in the cluster", run.Errors);
        Assert.Equal(
            [own with { ResourceName = "menus", Permission = AclPermission.Deny }],
            await admin.DescribeAclsAsync(new(Principal: "User:guest")));
    }

    /// <remarks>This client may not read whether a resource without ACLs is open.</remarks>
    [Fact]
    public async Task A_resource_that_could_become_open_keeps_a_denial_of_its_last_user()
    {
        await AddUsersAsync("frank", "clerk");
        var admin = cluster.Broker.Client.Admin;
        AclRule own = new(AclResourceType.Topic, "wages", "User:frank", AclOperation.Read);
        AclRule shared = own with { ResourceName = "news" };
        AclRule alters = new(AclResourceType.Cluster, "kafka-cluster", "User:clerk", AclOperation.Alter);
        (await admin.CreateAclsAsync([own, shared, shared with { Principal = "User:clerk" }, alters])).ThrowIfFailed();
        await cluster.Broker.WaitForMetadataAsync(Wait.Token());

        var run = await RunAsync("clerk", "user", "delete", "frank", "--yes");

        Assert.Contains("frank keeps ACLs that deny it the topic 'wages'. ", run.Errors);
        Assert.Equal(
            [own with { Operation = AclOperation.All, Permission = AclPermission.Deny }],
            await admin.DescribeAclsAsync(new(Principal: "User:frank")));
    }

    [Theory]
    [InlineData("renew")]
    [InlineData("expire", "--yes")]
    public async Task A_super_user_is_told_who_may_renew_or_end_a_token(params string[] command)
    {
        await AddUsersAsync("dave");
        var token = await CreateTokenAsync("dave");

        var run = await RunAsync("admin", ["delegation-token", .. command, "--", token.Id]);

        Assert.Equal(ExitCodes.Failure, run.ExitCode);
        Assert.Contains("token: only its owner, its requester and its renewers may do that", run.Errors);
    }

    [Theory]
    [InlineData("create")]
    [InlineData("list")]
    public async Task A_token_holder_is_told_that_it_cannot_manage_tokens(string command)
    {
        await AddUsersAsync("erin");
        var token = await CreateTokenAsync("erin");
        var hmac = Convert.ToBase64String(token.Hmac.Span);
        var login = $"username=\"{token.Id}\" password=\"{hmac}\" tokenauth=\"true\"";

        var run = await RunWithLoginAsync(login, "delegation-token", command);

        Assert.Equal(ExitCodes.Failure, run.ExitCode);
        Assert.Contains(": anonymous clients and token holders cannot manage tokens", run.Errors);
    }

    private async Task AddUsersAsync(params string[] users)
    {
        foreach (var user in users)
        {
            await cluster.Broker.Client.Admin.SetPasswordAsync(user, TokenCluster.Password);
        }

        await cluster.Broker.WaitForMetadataAsync(Wait.Token());
    }

    private async Task<DelegationToken> CreateTokenAsync(
        string owner, string? renewer = null, TimeSpan? lifetime = null)
    {
        var login = new SaslOptions { User = owner, Password = TokenCluster.Password };
        await using var client = MilenaClient.Connect(
            cluster.Broker.BootstrapServers, new ClientOptions { Security = new() { Sasl = login } });
        var token = await client.Admin.CreateDelegationTokenAsync(renewer is null ? [] : [renewer], lifetime);
        await cluster.Broker.WaitForMetadataAsync(Wait.Token());
        return token;
    }

    private Task<Run> RunAsync(string user, params string[] arguments) =>
        RunWithLoginAsync($"username=\"{user}\" password=\"{TokenCluster.Password}\"", arguments);

    private async Task<Run> RunWithLoginAsync(string login, params string[] arguments)
    {
        await File.WriteAllLinesAsync(
            _configFile,
            [
                $"bootstrap.servers={cluster.Broker.BootstrapServers}",
                "security.protocol=SASL_PLAINTEXT",
                "sasl.mechanism=SCRAM-SHA-512",
                $"sasl.jaas.config=ScramLoginModule required {login};",
            ]);
        var run = await Run.OfAsync([.. arguments[..2], "--config", _configFile, .. arguments[2..]]);
        await cluster.Broker.WaitForMetadataAsync(Wait.Token());
        return run;
    }
}
