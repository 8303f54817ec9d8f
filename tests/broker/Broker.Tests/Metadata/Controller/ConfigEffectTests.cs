using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class ConfigEffectTests
{
    private const string Unclean = "unclean.leader.election.enable";
    private static readonly ConfigResource Orders = ConfigResource.Topic("orders");

    [Theory]
    [InlineData(true, "true", 2)]
    [InlineData(false, "true", 2)]
    [InlineData(true, "false", PartitionRegistration.NoLeader)]
    public void Allowing_unclean_elections_elects_a_leader_for_a_partition_without_one(
        bool isOfTopic, string value, int leader)
    {
        var partition = Images.Partition(Images.Orders, 0, 1, 2);
        partition.Leader = PartitionRegistration.NoLeader;
        partition.Isr = [1];
        var image = Images.Of(
            Images.Broker(1, fenced: true), Images.Broker(2), Images.Topic("orders", Images.Orders), partition);
        var after = SetConfig(image, isOfTopic ? Orders : ConfigResource.AllBrokers, Unclean, value).Image;
        Assert.Equal(leader, after.FindTopic("orders")!.Partitions[0].Leader);
    }

    [Theory]
    [InlineData("share.renew.acknowledge.enable", "FALSE", "false")]
    [InlineData("errors.deadletterqueue.copy.record.enable", " True", "true")]
    [InlineData("consumer.session.timeout.ms", " +50000 ", "50000")]
    public void Values_are_normalized_before_they_are_stored(string name, string given, string stored)
    {
        var group = new ConfigResource(ConfigResourceType.Group, "readers");
        Assert.Equal(stored, SetConfig(MetadataImage.Empty, group, name, given).Image.ConfigOf(group)[name]);
    }

    [Theory]
    [InlineData("MkU3OEVBNTcwNTJENDM2Qg", ErrorCode.None)]
    [InlineData("orders", ErrorCode.InvalidConfig)]
    public void A_log_id_must_be_a_topic_id(string id, ErrorCode error)
    {
        var image = Images.Of(Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1));

        Assert.Equal(error, SetConfig(image, Orders, "milena.log.id", id).Error);
    }

    [Fact]
    public void Forks_keep_the_offsets_that_their_setting_is_too_short_for()
    {
        List<long> ends = [.. Enumerable.Repeat(long.MaxValue, 5000)];
        var request = new AddForksRequest
        {
            Topic = "orders",
            Forks = [new() { Id = TopicForks.MinId, StartOffsets = ends }],
        };
        var image = Images.Of(Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1));
        image = image.Apply([.. ForkDecisions.Add(image, request).Records]);
        Assert.Empty(ForkDecisions.Add(image, request).Records);

        var shown = image.FindTopic("orders")!.History.Forks.ToSetting();
        var topic = SetConfig(image, Orders, "milena.forks", $"{shown};2000000000:7").Image.FindTopic("orders")!;

        Assert.Equal([ends, [7]], topic.History.Forks.All.Select(fork => fork.StartOffsets.ToList()));
        Assert.Equal(2, topic.Partitions[0].LeaderEpoch);

        request.Forks = [new() { Id = TopicForks.MinId + 1, StartOffsets = [.. Enumerable.Repeat(0L, 495_001)] }];
        var oversized = Assert.IsType<AddForksResponse>(ForkDecisions.Add(image, request).Response);
        Assert.Equal(ErrorCode.InvalidRequest, oversized.ErrorCode);
    }

    [Theory]
    [InlineData(TopicNames.TransactionState, "transaction.state.log.min.isr", "3", "3")]
    [InlineData(TopicNames.ShareGroupState, "share.coordinator.state.topic.min.isr", "3", "3")]
    public void An_internal_topic_gets_the_configured_min_ISR(
        string topic, string setting, string value, string expected)
    {
        var image = Images.WithBrokers((1, null), (2, null), (3, null))
            .Apply(Images.Topic(topic, Images.Orders), Images.Partition(Images.Orders, 0, 1, 2, 3));
        var context = Decisions.Context(new StaticSettings([new(setting, value)]));
        var records = MinInSyncDecisions.Reconcile(image, context);
        Assert.Equal(expected, Assert.IsType<ConfigRecord>(Assert.Single(records)).Value);
    }

    private static (ErrorCode Error, MetadataImage Image) SetConfig(
        MetadataImage image, ConfigResource target, string name, string value)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)target.Type,
                    ResourceName = target.Name,
                    Configs = [new() { Name = name, Value = value }],
                },
            ],
        };
        var decision = AlterConfigsDecision.Decide(image, request, Decisions.Context());
        return (((IncrementalAlterConfigsResponse)decision.Response).Responses[0].ErrorCode,
            image.Apply([.. decision.Records]));
    }
}
