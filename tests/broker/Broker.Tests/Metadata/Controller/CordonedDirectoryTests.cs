using Milena.Broker.Tests.Metadata.Controller.Balancing;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller;

/// <summary>
/// Tests cordoned log directories, which accept no new replicas (KIP-1066): their reporting, and replica placement.
/// </summary>
public sealed class CordonedDirectoryTests
{
    private static readonly Guid Broker1Dir = new(1, 1, 0, new byte[8]);
    private static readonly Guid Broker2Dir1 = new(2, 1, 0, new byte[8]);
    private static readonly Guid Broker2Dir2 = new(2, 2, 0, new byte[8]);
    private static readonly Guid Broker3Dir = new(3, 1, 0, new byte[8]);

    [Fact]
    public void Heartbeats_update_the_cordoned_directories_only_when_they_change()
    {
        var image = SendHeartbeat(Brokers(), 2, Broker2Dir1);
        Assert.Equal([Broker2Dir1], image.Brokers[2].CordonedDirectories.AsEnumerable());
        Assert.False(image.Brokers[2].IsCordoned);
        Assert.Equal(image.Offset, SendHeartbeat(image, 2, Broker2Dir1).Offset);
        // A heartbeat that omits CordonedLogDirs, as that of a leaving broker does, changes nothing.
        var silent = new BrokerHeartbeatRequest { BrokerId = 2, BrokerEpoch = image.Brokers[2].Epoch };
        Assert.Empty(BrokerHeartbeatDecision.Decide(image, silent, Decisions.Context()).Records);
        image = SendHeartbeat(image, 2, Broker2Dir2, Broker2Dir1);
        Assert.True(image.Brokers[2].IsCordoned);
        Assert.Empty(SendHeartbeat(image, 2).Brokers[2].CordonedDirectories);
    }

    [Fact]
    public void One_heartbeat_unfences_a_broker_and_records_its_cordoned_directories()
    {
        var image = Brokers().Apply(Images.Broker(3, fenced: true));
        var request = new BrokerHeartbeatRequest
        {
            BrokerId = 3,
            BrokerEpoch = image.Brokers[3].Epoch,
            CordonedLogDirs = [Broker3Dir],
        };
        image = image.Apply([.. BrokerHeartbeatDecision.Decide(image, request, Decisions.Context()).Records]);
        Assert.Equal((false, true), (image.Brokers[3].Fenced, image.Brokers[3].IsCordoned));
    }

    [Fact]
    public void Cordoned_directories_survive_a_snapshot_and_are_reset_by_a_new_registration()
    {
        var image = SendHeartbeat(Brokers(), 2, Broker2Dir2);
        Assert.Equal(
            [Broker2Dir2],
            Images.Of([.. Milena.Metadata.Snapshots.ImageRecords.Of(image)]).Brokers[2].CordonedDirectories.AsEnumerable());
        Assert.Empty(image.Apply(Images.Broker(2)).Brokers[2].CordonedDirectories);
    }

    [Fact]
    public void Cordoning_requires_a_metadata_version_that_supports_it()
    {
        var image = Brokers()
            .Apply(new FeatureLevelRecord
            {
                Name = Features.MetadataVersionName,
                FeatureLevel = Features.CordonedDirectoriesVersion - 1,
            });
        Assert.Equal(image.Offset, SendHeartbeat(image, 1, Broker1Dir).Offset);
        Assert.Equal(ErrorCode.InvalidConfig, SetCordonedDirectories(image, ConfigResource.Broker(1), "*"));
        Assert.Equal(ErrorCode.None, SetCordonedDirectories(Brokers(), ConfigResource.Broker(1), "*"));
    }

    [Fact]
    public void Cordoned_directories_cannot_be_set_cluster_wide() =>
        Assert.Equal(ErrorCode.InvalidRequest, SetCordonedDirectories(Brokers(), ConfigResource.AllBrokers, "*"));

    [Fact]
    public void New_topics_and_partitions_avoid_cordoned_brokers()
    {
        var image = SendHeartbeat(SendHeartbeat(Brokers(), 3, Broker3Dir), 2, Broker2Dir1);
        var (_, created) = CreateTopic(ref image, new() { Name = "orders", NumPartitions = 30, ReplicationFactor = 2 });
        Assert.Equal(ErrorCode.None, created);
        Assert.Equal([1, 2], BrokersOf(image, "orders"));
        image = SendHeartbeat(image, 2, Broker2Dir1, Broker2Dir2);
        Assert.Equal(
            ErrorCode.None,
            CreateTopic(ref image, new() { Name = "single", NumPartitions = 3, ReplicationFactor = 1 }).Error);
        Assert.Equal([1], BrokersOf(image, "single"));
        var (message, rejected) = CreateTopic(
            ref image, new() { Name = "payments", NumPartitions = 1, ReplicationFactor = 2 });
        Assert.Equal(ErrorCode.InvalidReplicationFactor, rejected);
        Assert.Contains("only 1 broker(s) are registered with a log directory that takes new replicas", message);
        Assert.Equal(
            ErrorCode.InvalidReplicationFactor,
            AddPartitions(ref image, new() { Name = "orders", Count = 31, Assignments = null }));
        image = SendHeartbeat(image, 2);
        Assert.Equal(
            ErrorCode.None, AddPartitions(ref image, new() { Name = "orders", Count = 31, Assignments = null }));
        Assert.Equal([1, 2], BrokersOf(image, "orders"));
    }

    [Fact]
    public void A_broker_becomes_cordoned_when_its_last_uncordoned_directory_fails()
    {
        var image = SendHeartbeat(Brokers(), 2, Broker2Dir1);
        var failed = new BrokerHeartbeatRequest
        {
            BrokerId = 2,
            BrokerEpoch = image.Brokers[2].Epoch,
            OfflineLogDirs = [Broker2Dir2],
            CordonedLogDirs = [Broker2Dir1]
        };
        image = image.Apply([.. BrokerHeartbeatDecision.Decide(image, failed, Decisions.Context()).Records]);
        Assert.True(image.Brokers[2].IsCordoned);
    }

    [Fact]
    public void A_manual_assignment_to_a_cordoned_broker_is_rejected()
    {
        var image = SendHeartbeat(Brokers(), 3, Broker3Dir);
        var (message, created) = CreateTopic(
            ref image,
            new()
            {
                Name = "orders",
                NumPartitions = -1,
                ReplicationFactor = -1,
                Assignments = [new() { BrokerIds = [1, 3] }],
            });
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, created);
        Assert.Equal("The assignment names broker 3, and none of its log directories takes new replicas.", message);
        image = image.Apply(Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1, 2));
        Assert.Equal(
            ErrorCode.InvalidReplicaAssignment,
            AddPartitions(
                ref image, new() { Name = "orders", Count = 2, Assignments = [new() { BrokerIds = [3, 1] }] }));
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, Reassign(ref image, 1, 3));
        Assert.Equal(
            ErrorCode.None,
            AddPartitions(
                ref image, new() { Name = "orders", Count = 2, Assignments = [new() { BrokerIds = [2, 1] }] }));
    }

    [Fact]
    public void A_cordoned_broker_can_keep_its_existing_replicas()
    {
        var image = Brokers().Apply(Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1, 2));
        image = SendHeartbeat(image, 1, Broker1Dir);
        Assert.Equal(1, image.FindTopic("orders")!.Partitions[0].Leader);
        Assert.Equal(ErrorCode.None, Reassign(ref image, 3, 1));
        Assert.Equal([3, 1, 2], image.FindTopic("orders")!.Partitions[0].Replicas.AsEnumerable());
        Assert.Equal(ErrorCode.None, Reassign(ref image, 2, 3));
    }

    [Fact]
    public void Internal_topics_add_replicas_only_on_uncordoned_brokers()
    {
        var image = SendHeartbeat(Brokers(), 1, Broker1Dir).Apply(
            Images.Topic(TopicNames.ConsumerOffsets, Images.Orders),
            Images.Partition(Images.Orders, 0, 2),
            Images.Partition(Images.Orders, 1, 1));
        var cluster = BalancedCluster.Of(image);
        cluster.RunUntilIdle();
        Assert.Equal(
            ["2,3", "1,2,3"],
            cluster.Image.FindTopic(TopicNames.ConsumerOffsets)!.Partitions.Select(
                partition => string.Join(',', partition.Replicas.Order())));
    }

    /// <summary>Brokers 1 to 3 at the latest metadata version. Broker 2 has two log directories.</summary>
    private static MetadataImage Brokers() => Images.WithBrokers((1, null), (2, null), (3, null)).Apply(
        new FeatureLevelRecord { Name = Features.MetadataVersionName, FeatureLevel = Features.MetadataVersion },
        new BrokerRegistrationChangeRecord { BrokerId = 2, LogDirs = [Broker2Dir1, Broker2Dir2] });

    private static MetadataImage SendHeartbeat(MetadataImage image, int broker, params Guid[] cordoned)
    {
        var request = new BrokerHeartbeatRequest
        {
            BrokerId = broker,
            BrokerEpoch = image.Brokers[broker].Epoch,
            CordonedLogDirs = [.. cordoned],
        };
        return image.Apply([.. BrokerHeartbeatDecision.Decide(image, request, Decisions.Context()).Records]);
    }

    private static (string? Message, ErrorCode Error) CreateTopic(
        ref MetadataImage image, CreateTopicsRequest.CreatableTopic topic)
    {
        var decision = CreateTopicsDecision.Decide(
            image, new CreateTopicsRequest { Topics = [topic] }, Decisions.Context() with { NewId = Guid.NewGuid });
        image = image.Apply([.. decision.Records]);
        var result = ((CreateTopicsResponse)decision.Response).Topics[0];
        return (result.ErrorMessage, result.ErrorCode);
    }

    private static ErrorCode AddPartitions(ref MetadataImage image, CreatePartitionsRequest.CreatePartitionsTopic topic)
    {
        var decision = CreatePartitionsDecision.Decide(
            image, new CreatePartitionsRequest { Topics = [topic] }, Decisions.Context());
        image = image.Apply([.. decision.Records]);
        return ((CreatePartitionsResponse)decision.Response).Results[0].ErrorCode;
    }

    private static ErrorCode Reassign(ref MetadataImage image, params int[] replicas)
    {
        var request = new AlterPartitionReassignmentsRequest
        {
            Topics = [new() { Name = "orders", Partitions = [new() { PartitionIndex = 0, Replicas = [.. replicas] }] }]
        };
        var decision = AlterPartitionReassignmentsDecision.Decide(image, request, Decisions.Context());
        image = image.Apply([.. decision.Records]);
        return ((AlterPartitionReassignmentsResponse)decision.Response).Responses[0].Partitions[0].ErrorCode;
    }

    private static ErrorCode SetCordonedDirectories(MetadataImage image, ConfigResource resource, string value)
    {
        var decision = AlterConfigsDecision.Decide(
            image,
            new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = (sbyte)resource.Type,
                        ResourceName = resource.Name,
                        Configs = [new() { Name = CordonedLogDirs.Setting, Value = value }]
                    }
                ],
            },
            Decisions.Context());
        return ((IncrementalAlterConfigsResponse)decision.Response).Responses[0].ErrorCode;
    }

    private static IEnumerable<int> BrokersOf(MetadataImage image, string topic) =>
        image.FindTopic(topic)!.Partitions.SelectMany(partition => partition.Replicas).Distinct().Order();
}
