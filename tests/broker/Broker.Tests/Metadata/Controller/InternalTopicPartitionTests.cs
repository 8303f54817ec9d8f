using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class InternalTopicPartitionTests
{
    [Theory]
    [InlineData(TopicNames.ConsumerOffsets)]
    [InlineData(TopicNames.TransactionState)]
    [InlineData(TopicNames.ShareGroupState)]
    public void Partitions_cannot_be_added_to_coordinator_topics(string name)
    {
        var image = Images.WithBrokers((1, null))
            .Apply(Images.Topic(name, Images.Orders), Images.Partition(Images.Orders, 0, 1));
        var decision = CreatePartitionsDecision.Decide(
            image, new CreatePartitionsRequest { Topics = [new() { Name = name, Count = 2 }] }, Decisions.Context());
        Assert.Equal(
            ErrorCode.InvalidTopicException, ((CreatePartitionsResponse)decision.Response).Results.Single().ErrorCode);
        Assert.Empty(decision.Records);
    }
}
