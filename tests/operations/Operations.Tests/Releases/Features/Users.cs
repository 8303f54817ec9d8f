using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>SCRAM users, ACLs, quotas and a delegation token.</summary>
internal sealed class Users(Fixture fixture) : Feature(fixture, "0.2.0")
{
    private const string Allowed = "team-open";
    private const string Denied = "team-secret";

    private static readonly SaslOptions Ann = new() { User = "ann", Password = "password of ann" };
    private static readonly SaslOptions Bob =
        new() { User = "bob", Password = "password of bob", Mechanism = "SCRAM-SHA-256" };

    private bool HasPasswords => !Fixture.IsRestored || Fixture.IsAtLeast("0.5.0");

    private bool HasTokens => !Fixture.IsRestored && Fixture.IsAtLeast("0.3.0");

    public override async Task CreateAsync()
    {
        await Node.CreateTopicAsync(Allowed);
        await Node.CreateTopicAsync(Denied);
        await SetPasswordsAsync();
        await Node.Admin.SetScramPasswordAsync("deleted", "password");
        await Node.Admin.DeleteScramPasswordAsync("deleted");

        List<AclRule> rules =
        [
            new(AclResourceType.Topic, "team-", "User:ann", AclOperation.Write, Pattern: AclPattern.Prefixed),
            new(AclResourceType.Topic, Denied, "User:ann", AclOperation.Write, AclPermission.Deny),
            new(AclResourceType.Topic, Allowed, "User:bob", AclOperation.All, Host: "127.0.0.1"),
            new(AclResourceType.Group, "*", "User:bob", AclOperation.Read),
        ];
        if (Fixture.IsAtLeast("0.3.0"))
        {
            rules.Add(new(AclResourceType.Topic, Allowed, "Group:readers", AclOperation.Read));
        }

        (await Node.Admin.CreateAclsAsync(rules)).ThrowIfFailed();
        await SetQuotaAsync(new QuotaEntity(User: "ann"), "producer_byte_rate", 1_000_000);
        await SetQuotaAsync(new QuotaEntity(User: "bob", ClientId: "till"), "request_percentage", 87.5);
        await SetQuotaAsync(new QuotaEntity(Ip: "192.0.2.1"), "connection_creation_rate", 10);
        if (HasTokens)
        {
            await using var client = LogIn(Ann);
            await client.Admin.CreateDelegationTokenAsync(renewers: ["User:bob"]);
        }
    }

    public override async Task WorkAsync(int round)
    {
        if (!HasPasswords)
        {
            await SetPasswordsAsync();
        }

        List<SaslOptions> logins = [Ann, Bob];
        if (HasTokens)
        {
            var token = Assert.Single(await ListTokensAsync());
            var hmac = Convert.ToBase64String(token.Hmac.Span);
            logins.Add(new() { User = token.Id, Password = hmac, IsDelegationToken = true });
        }

        foreach (var login in logins)
        {
            await using var client = LogIn(login);
            await client.SendAsync(Allowed, "key", "value");
            var error = await Assert.ThrowsAnyAsync<ClientException>(
                () => client.SendAsync(Denied, "key", "value").AsTask());
            Assert.Equal(ErrorCode.TopicAuthorizationFailed, error.Code);
        }
    }

    public override async Task DescribeAsync(Facts facts)
    {
        var rules = await Node.Admin.DescribeAclsAsync();
        facts.AddSorted("ACLs", rules.Select(rule => $"{rule.Permission} {rule.Principal} from {rule.Host} to "
            + $"{rule.Operation} {rule.Pattern} {rule.ResourceType} {rule.ResourceName}"));
        facts.AddSorted(
            "quotas",
            from entity in await Node.Admin.DescribeQuotasAsync()
            from quota in entity.Value
            select $"user '{entity.Key.User}', client '{entity.Key.ClientId}', address '{entity.Key.Ip}': {quota}");
        if (HasPasswords)
        {
            facts.AddSorted(
                "users",
                from user in await Node.Admin.DescribeScramUsersAsync()
                from credential in user.Value
                select $"{user.Key}: {credential.Mechanism} with {credential.Iterations} iterations");
        }

        if (HasTokens)
        {
            facts.AddSorted("tokens", (await ListTokensAsync()).Select(token =>
                $"{token.Id} of {token.Owner} until {token.Expires:u}, renewed by {string.Join(' ', token.Renewers)}"));
        }
    }

    private MilenaClient LogIn(SaslOptions login) =>
        MilenaClient.Connect(Node.SaslAddress, Node.ClientOptions with { Security = new() { Sasl = login } });

    private async Task<IReadOnlyList<DelegationToken>> ListTokensAsync()
    {
        await using var client = LogIn(Ann);
        return await client.Admin.DescribeDelegationTokensAsync();
    }

    private async Task SetPasswordsAsync()
    {
        await Node.Admin.SetScramPasswordAsync(Ann.User, Ann.Password, ScramMechanism.Sha512, iterations: 4096);
        await Node.Admin.SetScramPasswordAsync(Bob.User, Bob.Password, ScramMechanism.Sha256, iterations: 5000);
    }

    private Task SetQuotaAsync(QuotaEntity entity, string name, double value) =>
        Node.Admin.AlterQuotasAsync(entity, new Dictionary<string, double?> { [name] = value });
}
