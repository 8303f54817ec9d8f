using Milena.Client;
using Milena.Operations.Access;

namespace Milena.Operations.Tests.Access;

public sealed class AccessGrantTests
{
    [Fact]
    public void Produce_and_consume_expand_to_the_required_ACLs()
    {
        var scope = new AccessScope { Topics = ["orders"], Groups = ["billing"], TransactionalIds = ["tx"] };
        Assert.Equal(
            [
                new AclRule(AclResourceType.Topic, "orders", "User:alice", AclOperation.Write),
                new(AclResourceType.Topic, "orders", "User:alice", AclOperation.Create),
                new(AclResourceType.TransactionalId, "tx", "User:alice", AclOperation.Write),
                new(AclResourceType.Topic, "orders", "User:alice", AclOperation.Read),
                new(AclResourceType.Group, "billing", "User:alice", AclOperation.Read),
            ],
            AccessGrant.RulesFor("alice", ["produce", "consume"], scope));
    }

    [Fact]
    public void Names_become_prefixed_patterns_except_for_the_wildcard()
    {
        var rules = AccessGrant.RulesFor(
            "Group:admins",
            ["describe-configs"],
            new AccessScope { Topics = ["eu-", "*"], ArePrefixes = true, IncludesCluster = true },
            AclPermission.Deny,
            "10.0.0.1");
        Assert.Equal([AclPattern.Prefixed, AclPattern.Literal, AclPattern.Literal], rules.Select(rule => rule.Pattern));
        Assert.All(
            rules,
            rule =>
                Assert.Equal(
                    ("Group:admins", AclOperation.DescribeConfigs, AclPermission.Deny, "10.0.0.1"),
                    (rule.Principal, rule.Operation, rule.Permission, rule.Host)));
    }

    [Theory]
    [InlineData("fly", true, "fly")]
    [InlineData("consume", false, "group")]
    [InlineData("any", true, "any")]
    public void An_unknown_operation_or_missing_resource_is_rejected(string word, bool hasTopic, string mentioned)
    {
        var scope = hasTopic ? new AccessScope { Topics = ["a"] } : new AccessScope { IncludesCluster = true };
        Assert.Contains(
            mentioned, Assert.Throws<FormatException>(() => AccessGrant.RulesFor("alice", [word], scope)).Message);
        Assert.Throws<FormatException>(() => AccessGrant.RulesFor("alice", ["read"], new AccessScope()));
    }
}
