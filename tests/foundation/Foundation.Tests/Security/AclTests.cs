using Milena.Security;
using Milena.Security.Rules;
using Milena.Support;

namespace Milena.Foundation.Tests.Security;

public class AclTests
{
    private const string Host = "10.0.0.1";
    private static readonly Principal Alice = Principal.User("alice");
    private static readonly Resource Orders = Resource.Topic("orders-eu");

    [Theory]
    [InlineData("allow User:alice Read Literal orders-eu", true)]
    [InlineData("allow User:alice Read Literal orders", false)]
    [InlineData("allow User:alice Read Prefixed orders", true)]
    [InlineData("allow User:alice Read Prefixed orders-eu-1", false)]
    [InlineData("allow User:alice Read Literal *", true)]
    [InlineData("allow User:alice Read Prefixed *", false)]
    [InlineData("allow User:alice All Literal orders-eu", true)]
    [InlineData("allow User:alice Write Literal orders-eu", false)]
    [InlineData("allow User:bob Read Literal orders-eu", false)]
    [InlineData("allow Group:alice Read Literal orders-eu", false)]
    [InlineData("allow User:* Read Literal orders-eu", true)]
    [InlineData("allow User:* Read Literal orders-eu;deny User:alice Read Prefixed o", false)]
    [InlineData("allow User:alice Read Literal orders-eu;deny User:* All Literal *", false)]
    [InlineData("allow User:alice Read Literal orders-eu;deny User:alice Write Literal orders-eu", true)]
    public void Access_requires_a_matching_allow_rule_and_no_matching_deny_rule(string rules, bool allowed) =>
        Assert.Equal(allowed, Authorizer(rules).IsAllowed(Alice, Host, Operation.Read, Orders));

    [Theory]
    [InlineData("allow User:alice Read Literal orders-eu", Operation.Describe, true)]
    [InlineData("allow User:alice Alter Literal orders-eu", Operation.Describe, true)]
    [InlineData("allow User:alice Create Literal orders-eu", Operation.Describe, false)]
    [InlineData("allow User:alice AlterConfigs Literal orders-eu", Operation.DescribeConfigs, true)]
    [InlineData("allow User:alice AlterConfigs Literal orders-eu", Operation.Describe, false)]
    [InlineData(
        "allow User:alice Describe Literal orders-eu;deny User:alice Read Literal orders-eu", Operation.Describe, true)]
    public void Allow_rules_imply_describe_operations_but_deny_rules_do_not(
        string rules, Operation operation, bool allowed) =>
        Assert.Equal(allowed, Authorizer(rules).IsAllowed(Alice, Host, operation, Orders));

    [Fact]
    public void A_host_specific_rule_applies_only_to_that_host()
    {
        var authorizer = Authorizer([ParseRule("allow User:alice Read Literal *") with { Host = "10.0.0.2" }]);
        Assert.Equal(
            (false, true),
            (authorizer.IsAllowed(Alice, Host, Operation.Read, Orders),
                authorizer.IsAllowed(Alice, "10.0.0.2", Operation.Read, Orders)));
    }

    [Fact]
    public void Super_users_bypass_deny_rules()
    {
        var authorizer = Authorizer([ParseRule("deny User:* All Literal *")], superUsers: ["User:alice"]);
        Assert.Equal(
            (true, false),
            (authorizer.IsAllowed(Alice, Host, Operation.Read, Orders),
                authorizer.IsAllowed(Principal.User("bob"), Host, Operation.Read, Orders)));
        Assert.True(authorizer.IsAllowedOnAny(Alice, Host, Operation.Write, ResourceType.Topic));
    }

    [Fact]
    public void AllowWithoutRule_applies_only_to_resources_without_any_rule()
    {
        var authorizer = Authorizer([ParseRule("allow User:bob Read Prefixed orders")], allowWithoutRule: true);
        Assert.Equal(
            (false, true, true),
            (authorizer.IsAllowed(Alice, Host, Operation.Read, Orders),
                authorizer.IsAllowed(Alice, Host, Operation.Read, Resource.Topic("payments")),
                authorizer.IsAllowed(Alice, Host, Operation.Read, Resource.Group("orders"))));
    }

    [Theory]
    [InlineData("allow User:alice Write Literal a", true)]
    [InlineData("allow User:alice Write Prefixed a", true)]
    [InlineData("allow User:alice Write Literal *", true)]
    [InlineData("allow User:alice Read Literal a", false)]
    [InlineData("allow User:alice Write Literal a;deny User:alice Write Literal a", false)]
    [InlineData("allow User:alice Write Prefixed a;deny User:alice Write Literal a", true)]
    [InlineData("allow User:alice Write Prefixed ab;deny User:* All Prefixed a", false)]
    [InlineData("allow User:alice Write Literal *;deny User:* Write Literal *", false)]
    public void IsAllowedOnAny_needs_an_allow_rule_that_no_deny_rule_fully_covers(string rules, bool allowed) =>
        Assert.Equal(allowed, Authorizer(rules).IsAllowedOnAny(Alice, Host, Operation.Write, ResourceType.Topic));

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_indexed_authorizer_agrees_with_a_linear_scan_of_the_rules(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 200; round++)
        {
            var rules = Enumerable.Range(0, random.Next(30)).Select(_ => RandomRule(random)).ToList();
            var withoutRule = random.Next(2) == 0;
            var authorizer = Authorizer(rules, allowWithoutRule: withoutRule);
            for (var request = 0; request < 50; request++)
            {
                var principal = Principal.Parse(RandomPrincipal(random));
                var host = $"h{random.Next(2)}";
                var operation = (Operation)random.Next(3, 13);
                var resource = new Resource((ResourceType)random.Next(2, 4), RandomName(random));
                Assert.Equal(
                    IsAllowedByModel(rules, principal, host, operation, resource, withoutRule),
                    authorizer.IsAllowed(principal, host, operation, resource));
            }
        }
    }

    [Fact]
    public void Rule_changes_take_effect_immediately()
    {
        IReadOnlyDictionary<Guid, AccessRule> rules = new Dictionary<Guid, AccessRule>();
        var authorizer = new RuleAuthorizer(() => rules, [], allowWithoutRule: false);
        Assert.False(authorizer.IsAllowed(Alice, Host, Operation.Read, Orders));
        rules = new Dictionary<Guid, AccessRule>
        {
            [Guid.NewGuid()] = ParseRule("allow User:alice Read Literal orders-eu"),
        };
        Assert.True(authorizer.IsAllowed(Alice, Host, Operation.Read, Orders));
    }

    [Fact]
    public void A_decision_allocates_nothing()
    {
        var random = new Random(1);
        var authorizer = Authorizer([.. Enumerable.Range(0, 10_000).Select(_ => RandomRule(random))]);
        var allowed = authorizer.IsAllowed(Alice, Host, Operation.Read, Orders);
        Assert.Equal(0, Allocation.Of(() =>
        {
            for (var count = 0; count < 1000; count++)
            {
                allowed ^= authorizer.IsAllowed(Alice, Host, Operation.Read, Orders);
            }
        }));
    }

    /// <summary>A straightforward implementation of the ACL semantics in Kafka's documentation.</summary>
    private static bool IsAllowedByModel(
        List<AccessRule> rules,
        Principal principal,
        string host,
        Operation operation,
        Resource resource,
        bool withoutRule)
    {
        var forResource = rules.Where(
            rule => rule.ResourceType == resource.Type && (rule.Pattern == RulePattern.Prefixed
                ? resource.Name.StartsWith(rule.ResourceName, StringComparison.Ordinal)
                : rule.ResourceName == resource.Name || rule.ResourceName == "*")).ToList();
        var forClient = forResource.Where(
            rule => (rule.Principal == principal.ToString() || rule.Principal == "User:*")
                && (rule.Host == host || rule.Host == "*")).ToList();
        if (forClient.Exists(
            rule => rule.Permission == RulePermission.Deny
                && (rule.Operation == operation || rule.Operation == Operation.All)))
        {
            return false;
        }

        Operation[] grantingOperations = operation switch
        {
            Operation.Describe =>
                [Operation.All, Operation.Describe, Operation.Read, Operation.Write, Operation.Delete, Operation.Alter],
            Operation.DescribeConfigs => [Operation.All, Operation.DescribeConfigs, Operation.AlterConfigs],
            _ => [Operation.All, operation],
        };
        return forClient.Exists(
            rule => rule.Permission == RulePermission.Allow && grantingOperations.Contains(rule.Operation))
            || (forResource.Count == 0 && withoutRule);
    }

    private static AccessRule RandomRule(Random random)
    {
        var resourceType = (ResourceType)random.Next(2, 4);
        var name = random.Next(10) == 0 ? "*" : RandomName(random);
        var pattern = (RulePattern)random.Next(3, 5);
        var principal = RandomPrincipal(random);
        var host = random.Next(3) == 0 ? $"h{random.Next(2)}" : "*";
        var operation = (Operation)random.Next(2, 13);
        var permission = random.Next(4) == 0 ? RulePermission.Deny : RulePermission.Allow;
        return new(resourceType, name, pattern, principal, host, operation, permission);
    }

    private static string RandomPrincipal(Random random) =>
        random.Next(5) switch { 0 => "User:*", 1 => "Group:alice", 2 => "User:bob", _ => "User:alice" };

    /// <summary>Short names from a small alphabet are often prefixes of each other.</summary>
    private static string RandomName(Random random) =>
        string.Concat(Enumerable.Range(0, random.Next(1, 6)).Select(_ => "ab-"[random.Next(3)]));

    private static RuleAuthorizer Authorizer(string rules) => Authorizer([.. rules.Split(';').Select(ParseRule)]);

    private static RuleAuthorizer Authorizer(
        IReadOnlyList<AccessRule> rules, string[]? superUsers = null, bool allowWithoutRule = false)
    {
        var byId = rules.ToDictionary(_ => Guid.NewGuid());
        return new RuleAuthorizer(() => byId, superUsers ?? [], allowWithoutRule);
    }

    private static AccessRule ParseRule(string text)
    {
        if (text.Split(' ') is not [var permission, var principal, var operation, var pattern, var name])
        {
            throw new ArgumentException($"'{text}' is no rule.");
        }

        return new(
            ResourceType.Topic, name, Enum.Parse<RulePattern>(pattern), principal, "*",
            Enum.Parse<Operation>(operation),
            Enum.Parse<RulePermission>(permission, ignoreCase: true));
    }
}
