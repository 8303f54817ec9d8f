using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Foundation.Tests.Security;

public sealed class DeadLetterAccessTests
{
    /// <param name="rules">Prefixes of topics that the user may (+) or may not (-) read.</param>
    [Theory]
    [InlineData("+dlq. +jobs", true)]
    [InlineData("+dlq.", false)]
    [InlineData("+jobs", false)]
    [InlineData("+dlq. +j -jobs", false)]
    public void A_default_dead_letter_topic_also_needs_the_right_to_read_its_source(string rules, bool isAllowed)
    {
        var all = rules.Split(' ').ToDictionary(_ => Guid.NewGuid(), rule => new AccessRule(
            ResourceType.Topic, rule[1..], RulePattern.Prefixed, "User:alice", "*", Operation.Read,
            rule[0] == '+' ? RulePermission.Allow : RulePermission.Deny));
        var authorizer = new AccessPolicy([], AllowWithoutRule: false, AuditTopic: null).AuthorizerOf(() => all);
        var topic = Resource.Topic("dlq.share.jobs");

        Assert.Equal(isAllowed, authorizer.IsAllowed(Principal.Parse("User:alice"), "::1", Operation.Read, topic));
    }
}
