using Milena.Security;
using Milena.Security.Rules;

namespace Milena.MultiNode.Tests.Access;

public sealed class AccessPolicyTests
{
    private static readonly Requester Alice = new(Principal.User("alice"), "127.0.0.1");
    private static readonly AccessRule AllTopics = new(
        ResourceType.Topic, "*", RulePattern.Literal, "User:alice", "*", Operation.All, RulePermission.Allow);

    private static readonly AccessPolicy Lenient = new([], AllowWithoutRule: false, AuditTopic: null);
    private static readonly AccessPolicy Strict = Lenient with { Protected = new ProtectedTopics(["workers"]) };

    [Theory]
    [InlineData("workers")]
    [InlineData("shop-connect-configs")]
    [InlineData("_connect-hub-files")]
    [InlineData("_confluent-ksql-shop_command_topic")]
    public void Only_an_ACL_with_its_whole_name_opens_a_protected_topic(string topic)
    {
        var prefix = AllTopics with { ResourceName = topic[..3], Pattern = RulePattern.Prefixed };
        var named = AllTopics with { ResourceName = topic };
        var deny = AllTopics with { Permission = RulePermission.Deny };
        foreach (var operation in new[] { Operation.Read, Operation.Write, Operation.Delete, Operation.AlterConfigs })
        {
            var decision = Strict.Explain([AllTopics, prefix], Alice, operation, Resource.Topic(topic));

            Assert.Equal((false, AccessReason.ProtectedTopic), (decision.IsAllowed, decision.Ground));
            Assert.True(IsAllowed(Strict, operation, topic, named));
            Assert.False(IsAllowed(Strict, operation, topic, named, deny));
            Assert.True(IsAllowed(Lenient, operation, topic, AllTopics));
        }

        Assert.True(IsAllowed(Strict, Operation.Describe, topic, AllTopics));
        Assert.True(IsAllowed(Strict, Operation.Write, "orders", AllTopics));
    }

    [Fact]
    public void A_wildcard_opens_a_protected_topic_to_administrators_and_services()
    {
        var altersCluster = AllTopics with { ResourceType = ResourceType.Cluster, ResourceName = "kafka-cluster" };
        var connect = Alice with { Principal = Principal.Service("connect") };
        var ofConnect = AllTopics with { Principal = "Service:connect" };

        Assert.True(IsAllowed(Strict, Operation.Write, "workers", AllTopics, altersCluster));
        Assert.True(IsAllowed(Strict with { SuperUsers = ["User:alice"] }, Operation.Write, "workers"));
        Assert.True(Strict.Explain([ofConnect], connect, Operation.Write, Resource.Topic("workers")).IsAllowed);
    }

    [Theory]
    [InlineData("127.0.0.1", "::1", true)]
    [InlineData("::1", "127.0.0.1", true)]
    [InlineData("0:0:0:0:0:0:0:1", "::1", true)]
    [InlineData("127.0.0.1", "127.0.0.2", false)]
    public void An_ACL_for_one_address_of_localhost_holds_for_the_other(string ruleHost, string clientHost, bool holds)
    {
        var allow = AllTopics with { Host = ruleHost };
        var deny = allow with { Permission = RulePermission.Deny };
        var client = Alice with { Host = clientHost };
        var topic = Resource.Topic("orders");

        Assert.Equal(holds, Lenient.Explain([allow], client, Operation.Read, topic).IsAllowed);
        Assert.Equal(holds, !Lenient.Explain([AllTopics, deny], client, Operation.Read, topic).IsAllowed);
    }

    private static bool IsAllowed(AccessPolicy policy, Operation operation, string topic, params AccessRule[] rules) =>
        policy.Explain(rules, Alice, operation, Resource.Topic(topic)).IsAllowed;
}
