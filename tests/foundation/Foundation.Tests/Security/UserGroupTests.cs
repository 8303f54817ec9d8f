using Milena.Security;
using Milena.Security.Authentication;
using Milena.Security.Rules;
using Milena.Security.Tokens;

namespace Milena.Foundation.Tests.Security;

public sealed class UserGroupTests
{
    private static readonly Principal Alice = Principal.User("alice");
    private static readonly Resource Orders = Resource.Topic("orders");

    [Theory]
    [InlineData("+Group:sales", "sales", "", true)]
    [InlineData("+Group:sales", "", "ops,sales", true)]
    [InlineData("+Group:sales", "Sales", "ops", false)]
    [InlineData("+Group:alice", "", "", false)]
    [InlineData("+User:sales", "sales", "sales", false)]
    [InlineData("+Group:*", "", "ops", true)]
    [InlineData("+Group:*", "", "", false)]
    [InlineData("+User:alice", "sales", "", true)]
    [InlineData("+User:alice -Group:guests", "guests", "", false)]
    [InlineData("+Group:sales -Group:guests", "sales", "guests", false)]
    [InlineData("+Group:sales -Group:guests", "sales", "ops", true)]
    [InlineData("+Group:sales -User:alice", "sales", "", false)]
    // The directory's groups are not known.
    [InlineData("+Group:sales", "", null, false)]
    [InlineData("+Group:sales", "sales", null, true)]
    [InlineData("+User:alice", "", null, true)]
    [InlineData("+User:alice -Group:guests", "", null, false)]
    // The directory spells the group differently.
    [InlineData("+User:alice -Group:guests", "", "Guests", false)]
    // The directory's groups are outdated.
    [InlineData("+Group:sales", "", "?sales", false)]
    [InlineData("+Group:*", "", "?sales", false)]
    [InlineData("+User:alice -Group:guests", "", "?sales", true)]
    [InlineData("+User:alice -Group:guests", "", "?guests", false)]
    [InlineData("+User:alice -Group:*", "", "?guests", false)]
    public void A_user_has_the_rules_of_its_groups(string rules, string ofToken, string? ofDirectory, bool isAllowed)
    {
        var authorizer = CreateAuthorizer(rules, [], ofDirectory);
        var user = Alice.In(ofToken.Split(','));
        Assert.Equal(isAllowed, authorizer.IsAllowed(user, "", Operation.Write, Orders));
        Assert.Equal(isAllowed, authorizer.IsAllowedOnAny(user, "", Operation.Write, ResourceType.Topic));
    }

    [Theory]
    [InlineData("User:alice", "guests", null, true)]
    [InlineData("Group:admins", "admins", null, true)]
    [InlineData("Group:admins", "", "admins,guests", true)]
    [InlineData("Group:admins", "", null, false)]
    [InlineData("Group:admins", "", "?admins", false)]
    [InlineData("User:admins", "admins", "admins", false)]
    public void Super_users_may_be_groups(string superUser, string ofToken, string? ofDirectory, bool isAllowed) =>
        Assert.Equal(
            isAllowed,
            CreateAuthorizer("-Group:guests", [superUser], ofDirectory)
                .IsAllowed(Alice.In(ofToken.Split(',')), "", Operation.Write, Orders));

    [Fact]
    public void A_service_is_in_no_group()
    {
        var service = Principal.Service("connect");
        Assert.False(
            CreateAuthorizer("+Group:admins", ["Group:admins"], "admins")
                .IsAllowed(service, "", Operation.Write, Orders));
        Assert.True(
            CreateAuthorizer("+Service:connect -Group:guests", [], null)
                .IsAllowed(service, "", Operation.Write, Orders));
    }

    [Theory]
    [InlineData("groups", """ "groups":["b","a","b"] """, "a|b")]
    [InlineData("groups", """ "groups":"a, b" """, "a, b")]
    [InlineData("groups", """ "others":["a"] """, "")]
    [InlineData(null, """ "groups":["a"] """, "")]
    [InlineData("realm_access.roles", """ "realm_access":{"roles":["a"]} """, "a")]
    [InlineData("https://example.com/groups", """ "https://example.com/groups":["a"] """, "a")]
    [InlineData("groups", """ "groups":["a",7] """, null)]
    [InlineData("groups", """ "groups":{"a":true} """, null)]
    [InlineData("groups", """ "_claim_names":{"groups":"src1"} """, null)]
    public async Task A_token_names_all_its_groups_or_is_refused(string? name, string claim, string? groups)
    {
        var result = await TestIssuer.CreateValidator(new TokenRules { GroupsClaim = name })
            .ValidateAsync(
                TestIssuer.Sign($$"""{"sub":"alice","exp":200000000000,{{claim}}}"""),
                CancellationToken.None);
        Assert.Equal(groups, result.Principal is { } user ? string.Join('|', user.Groups) : null);
    }

    [Fact]
    public async Task Only_a_broker_that_acts_for_users_hands_on_their_groups()
    {
        var plain = new PlainMechanism(
            new ConfiguredPasswords([new("broker", "secret"), new("follower", "secret"), new("alice", "secret")]),
            new ServiceLogins((user, _) => user.Name != "alice", (user, _) => user.Name == "broker"));
        var member = new Requester(Alice.In(["/eu/sales", "cn=ops,dc=example", "100%2C"]), "10.0.0.7");

        var accepted = Assert.IsType<ExchangeStep.Accepted>(
            await plain.Begin().SendTextAsync($"{member}\0broker\0secret"));
        Assert.Equal(member, new Requester(accepted.Principal, accepted.Host!));
        Assert.NotEqual(Alice, accepted.Principal);
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().SendTextAsync($"{member}\0alice\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().SendTextAsync($"{member}\0follower\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(
            await plain.Begin().SendTextAsync("In:admins/Service:sql\0follower\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().SendTextAsync("Group:admins\0broker\0secret"));
    }

    /// <param name="rules">Principals that may (+) or may not (-) write to the topic.</param>
    /// <param name="ofDirectory">Null for unknown groups. A leading question mark makes them outdated.</param>
    private static IAuthorizer CreateAuthorizer(string rules, string[] superUsers, string? ofDirectory)
    {
        var all = rules.Split(' ').ToDictionary(_ => Guid.NewGuid(), rule => new AccessRule(
            Orders.Type, Orders.Name, RulePattern.Literal, rule[1..], "*", Operation.Write,
            rule[0] == '+' ? RulePermission.Allow : RulePermission.Deny));
        var directory = new GroupsReport(ofDirectory?.TrimStart('?').Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            IsOutdated = ofDirectory is ['?', ..],
        };
        return new AccessPolicy(superUsers, false, null) { Directory = directory }.AuthorizerOf(() => all);
    }
}
