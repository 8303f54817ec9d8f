using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class ConfigEffectTests
{
    private const string Unclean = "unclean.leader.election.enable";
    private const string ListenerLimit = "listener.name.apps.max.connections";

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
    [InlineData(false, "MkU3OEVBNTcwNTJENDM2Qg", ErrorCode.InvalidConfig)]
    [InlineData(true, "MkU3OEVBNTcwNTJENDM2Qg", ErrorCode.None)]
    [InlineData(true, "orders", ErrorCode.InvalidConfig)]
    public void A_log_id_must_be_a_topic_id_and_requires_upgraded_brokers(bool isUpgraded, string id, ErrorCode error)
    {
        var broker = Images.Broker(1);
        broker.Features = isUpgraded ? [new() { Name = "milena.version", MaxSupportedVersion = 5 }] : [];
        var image = Images.Of(broker, Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1));

        Assert.Equal(error, SetConfig(image, Orders, "milena.log.id", id).Error);
    }

    [Fact]
    public void A_cluster_wide_listener_limit_requires_all_brokers_to_be_upgraded()
    {
        var upgraded = Images.Broker(1);
        upgraded.Features = [new() { Name = "milena.version", MaxSupportedVersion = 5 }];
        var mixed = Images.Of(upgraded, Images.Broker(2));
        Assert.Equal(ErrorCode.InvalidConfig, SetConfig(mixed, ConfigResource.AllBrokers, ListenerLimit, "5").Error);
        Assert.Equal(ErrorCode.None, SetConfig(mixed, ConfigResource.Broker(2), ListenerLimit, "5").Error);
        Assert.Equal(
            ErrorCode.None, SetConfig(Images.Of(upgraded), ConfigResource.AllBrokers, ListenerLimit, "5").Error);
    }

    [Theory]
    [InlineData(false, ErrorCode.InvalidConfig)]
    [InlineData(true, ErrorCode.None)]
    public void A_key_index_requires_all_registered_brokers_to_be_upgraded(bool isUpgraded, ErrorCode expected)
    {
        var first = Images.Broker(1);
        var second = Images.Broker(2, fenced: true);
        first.Features = [new() { Name = "milena.version", MaxSupportedVersion = 5 }];
        second.Features = isUpgraded ? first.Features : [];
        var image = Images.Of(
            first, second, Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1));
        var request = new CreateTopicsRequest
        {
            Topics = [new() { Name = "events", NumPartitions = 2, ReplicationFactor = 1 }],
        };
        request.Topics[0].Configs = [new() { Name = KeyIndexes.Setting, Value = "true" }];
        var decision = CreateTopicsDecision.Decide(image, request, Decisions.Context() with { NewId = Guid.NewGuid });

        var created = ((CreateTopicsResponse)decision.Response).Topics[0];
        Assert.Equal(expected, created.ErrorCode);
        Assert.Equal(
            !isUpgraded,
            created.ErrorMessage?.Contains("broker 2 runs an earlier version", StringComparison.Ordinal) == true);
        Assert.Equal(expected, SetConfig(image, Orders, KeyIndexes.Setting, "true").Error);
        Assert.Equal(ErrorCode.None, SetConfig(image, Orders, KeyIndexes.Setting, "false").Error);
        Assert.Equal(ErrorCode.None, SetConfig(image, Orders, "milena.key.partitioner", "murmur2").Error);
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
