using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class TruncationDecisionTests
{
    [Fact]
    public void Only_the_leader_that_truncates_stays_electable()
    {
        var partition = Images.Partition(Images.Orders, 0, 1, 2, 3);
        partition.Isr = [1, 2];
        partition.EligibleLeaderReplicas = [3];
        var image = Images.Of(Images.Topic("orders", Images.Orders), partition);

        image = image.Apply([.. DecideTruncation(image, "orders").Records]);

        var changed = image.FindTopic("orders")!.Partitions[0];
        Assert.Equal(1, Assert.Single(changed.Isr));
        Assert.Empty(changed.EligibleLeaderReplicas);
        Assert.Equal(new(new(0, 1, 2), LeaderId: 1), image.Mirrors.FindTruncation(Images.Orders, partition: 0));
    }

    [Theory]
    [InlineData("__consumer_offsets", 1, ErrorCode.PolicyViolation)]
    [InlineData("orders", PartitionRegistration.NoLeader, ErrorCode.InvalidUpdateVersion)]
    public void Internal_and_leaderless_partitions_are_not_truncated(string topic, int leader, ErrorCode expected)
    {
        var partition = Images.Partition(Images.Orders, 0, 1);
        partition.Leader = leader;

        var decision = DecideTruncation(Images.Of(Images.Topic(topic, Images.Orders), partition), topic);

        Assert.Equal(expected, ((AlterMirrorResponse)decision.Response).ErrorCode);
        Assert.Empty(decision.Records);
    }

    private static Decision DecideTruncation(MetadataImage image, string topic)
    {
        var epoch = image.FindTopic(topic)!.Partitions[0].LeaderEpoch;

        // As a mirror of 0.5.0 orders it.
        var value = new AlterMirrorRequest.NamedValue { Name = "0", Value = $"{epoch},1,2" };
        var request = new AlterMirrorRequest
        {
            Action = (sbyte)MirrorAction.Truncate,
            Topics = [new() { Name = topic, TopicId = Images.Orders, Values = [value] }],
        };
        return MirrorDecisions.Decide(image, request, Decisions.Context());
    }
}
