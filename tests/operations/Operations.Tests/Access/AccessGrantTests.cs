using Milena.Client;
using Milena.Operations.Access;

namespace Milena.Operations.Tests.Access;

public sealed class AccessGrantTests
{
    [Fact]
    public void A_producer_and_a_consumer_get_what_they_need()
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
    public void Names_can_be_prefixes_and_a_star_is_all()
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
    public void What_cannot_be_a_rule_is_refused(string word, bool hasTopic, string mentioned)
    {
        var scope = hasTopic ? new AccessScope { Topics = ["a"] } : new AccessScope { IncludesCluster = true };
        Assert.Contains(
            mentioned, Assert.Throws<FormatException>(() => AccessGrant.RulesFor("alice", [word], scope)).Message);
        Assert.Throws<FormatException>(() => AccessGrant.RulesFor("alice", ["read"], new AccessScope()));
    }
}
