using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Metadata.Controller;

/// <summary>What the controller knows of brokers' log directories, and what it does when one is offline.</summary>
public sealed class DirectoryAssignmentTests
{
    private static readonly Guid Broker1Dir = new(1, 1, 0, new byte[8]);
    private static readonly Guid Broker2Dir1 = new(2, 1, 0, new byte[8]);
    private static readonly Guid Broker2Dir2 = new(2, 2, 0, new byte[8]);
    private static readonly Guid Broker3Dir = new(3, 1, 0, new byte[8]);

    [Fact]
    public void A_new_replica_gets_a_directory_only_if_its_broker_has_exactly_one()
    {
        var record = PartitionAssignment.NewPartition(Brokers(), Images.Orders, 0, [1, 2]);
        Assert.Equal([Broker1Dir, DirectoryIds.Unassigned], record.Directories);
    }

    [Fact]
    public void A_reassignment_preserves_the_directories_of_remaining_replicas()
    {
        var image = CreateAssignedImage();
        var request = new AlterPartitionReassignmentsRequest
        {
            Topics = [new() { Name = "orders", Partitions = [new() { PartitionIndex = 0, Replicas = [3, 2] }] }]
        };
        image = image.Apply(
            [.. AlterPartitionReassignmentsDecision.Decide(image, request, Decisions.Context()).Records]);
        var partition = image.FindTopic("orders")!.Partitions[0];
        Assert.Equal([3, 2, 1], partition.Replicas.AsEnumerable());
        Assert.Equal([Broker3Dir, Broker2Dir1, Broker1Dir], partition.Directories.AsEnumerable());
        var expandIsr = new AlterPartitionRequest
        {
            BrokerId = 1,
            Topics =
            [
                new()
                {
                    TopicId = Images.Orders,
                    Partitions = [new() { PartitionEpoch = partition.PartitionEpoch, NewIsr = [1, 2, 3] }],
                },
            ],
        };
        expandIsr.BrokerEpoch = image.Brokers[1].Epoch;
        image = image.Apply([.. AlterPartitionDecision.Decide(image, expandIsr, Decisions.Context()).Records]);
        Assert.Equal([Broker3Dir, Broker2Dir1], image.FindTopic("orders")!.Partitions[0].Directories.AsEnumerable());
    }

    [Fact]
    public void AssignReplicasToDirs_records_directories_and_is_idempotent()
    {
        var image = Topics();
        Assert.Equal(
            [(0, ErrorCode.None), (1, ErrorCode.None)], Assign(ref image, 2, (Broker2Dir2, 0), (Broker2Dir1, 1)));
        Assert.Equal(
            [Broker2Dir2, Broker2Dir1, DirectoryIds.Unassigned],
            image.FindTopic("orders")!.Partitions.Select(partition => partition.DirectoryOf(2)));
        Assert.Equal([(1, 0, "1,2"), (2, 0, "2,1"), (1, 0, "1")], DescribeLeaders(image));
        var epochBeforeRepeat = image.FindTopic("orders")!.Partitions[0].PartitionEpoch;
        Assign(ref image, 2, (Broker2Dir2, 0));
        Assert.Equal(epochBeforeRepeat, image.FindTopic("orders")!.Partitions[0].PartitionEpoch);
    }

    [Fact]
    public void An_unclean_election_starts_empty_only_if_all_replicas_are_known_to_be_lost()
    {
        var lostDirectory = new Guid(9, 9, 0, new byte[8]);
        var image = Brokers().Apply(
            Images.Topic("orders", Images.Orders),
            Lost(0, 1, 3),
            Lost(1, 1, 4),
            Images.Broker(4, fenced: true));
        var request = new ElectLeadersRequest
        {
            ElectionType = 1,
            TopicPartitions = [new() { Topic = "orders", Partitions = [0, 1] }],
        };
        var decision = ElectLeadersDecision.Decide(image, request, Decisions.Context());
        Assert.Equal(
            [ErrorCode.None, ErrorCode.EligibleLeadersNotAvailable],
            ((ElectLeadersResponse)decision.Response).ReplicaElectionResults[0].PartitionResult.Select(
                result => result.ErrorCode));
        var partition = image.Apply([.. decision.Records]).FindTopic("orders")!.Partitions[0];
        Assert.Equal(
            (1, Broker1Dir, lostDirectory), (partition.Leader, partition.DirectoryOf(1), partition.DirectoryOf(3)));
        Assert.Equal([1], partition.Isr.AsEnumerable());

        PartitionRecord Lost(int index, params int[] replicas)
        {
            var record = Images.Partition(Images.Orders, index, replicas);
            record.Leader = PartitionRegistration.NoLeader;
            record.Directories = [lostDirectory, lostDirectory];
            return record;
        }
    }

    [Fact]
    public void Invalid_directory_assignments_are_rejected_individually()
    {
        var image = Topics();
        Assert.Equal(
            [
                (0, ErrorCode.None),
                (2, ErrorCode.NotLeaderOrFollower),
                (7, ErrorCode.UnknownTopicOrPartition),
                (0, ErrorCode.InvalidRequest),
            ],
            Assign(ref image, 2, (Broker2Dir1, 0), (Broker2Dir1, 2), (Broker2Dir1, 7), (Broker2Dir2, 0)));
        var request = Request(image, 2, (Broker2Dir1, 0));
        request.Directories[0].Topics[0].TopicId = Images.Payments;
        Assert.Equal(
            ErrorCode.UnknownTopicId,
            Responses(AssignReplicasToDirsDecision.Decide(image, request, Decisions.Context())).Single().Error);
        request.BrokerEpoch++;
        var stale = AssignReplicasToDirsDecision.Decide(image, request, Decisions.Context());
        Assert.Equal(ErrorCode.StaleBrokerEpoch, ((AssignReplicasToDirsResponse)stale.Response).ErrorCode);
        Assert.Empty(stale.Records);
    }

    [Fact]
    public void Replicas_in_a_failed_directory_lose_leadership_and_cannot_rejoin_the_ISR()
    {
        var image = CreateAssignedImage();
        Assert.False(SendHeartbeat(ref image, 2, Broker2Dir2).IsFenced);
        Assert.Equal([Broker2Dir1], image.Brokers[2].LogDirectories.AsEnumerable());
        Assert.Equal([(1, 0, "1,2"), (1, 1, "1"), (1, 0, "1")], DescribeLeaders(image));
        Assert.Empty(
            BrokerHeartbeatDecision.Decide(
                image, new() { BrokerId = 2, OfflineLogDirs = [Broker2Dir2] }, Decisions.Context()).Records);
        var rejoinIsr = new AlterPartitionRequest
        {
            BrokerId = 1,
            BrokerEpoch = image.Brokers[1].Epoch,
            Topics =
            [
                new()
                {
                    TopicId = Images.Orders,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = 1,
                            LeaderEpoch = 1,
                            PartitionEpoch = PartitionEpoch(image, 1),
                            NewIsr = [1, 2],
                        },
                    ]
                }
            ],
        };
        var response =
            (AlterPartitionResponse)AlterPartitionDecision.Decide(image, rejoinIsr, Decisions.Context()).Response;
        Assert.Equal(ErrorCode.IneligibleReplica, response.Topics[0].Partitions[0].ErrorCode);
    }

    [Fact]
    public void The_last_ISR_member_stays_in_the_ISR_while_its_directory_is_offline_and_leads_when_it_returns()
    {
        var image = CreateAssignedImage()
            .Apply(new PartitionChangeRecord { TopicId = Images.Orders, PartitionId = 1, Isr = [2] });
        SendHeartbeat(ref image, 2, Broker2Dir2);
        Assert.Equal([(1, 0, "1,2"), (-1, 1, "2"), (1, 0, "1")], DescribeLeaders(image));
        // Broker 2 is not elected when it returns without the failed directory.
        image = image.Apply(
            Images.Broker(2, fenced: true),
            new BrokerRegistrationChangeRecord { BrokerId = 2, LogDirs = [Broker2Dir1] });
        SendHeartbeat(ref image, 2);
        Assert.Equal([(1, 0, "1,2"), (-1, 1, "2"), (1, 0, "1")], DescribeLeaders(image));
        image = image.Apply(
            Images.Broker(2, fenced: true),
            new BrokerRegistrationChangeRecord { BrokerId = 2, LogDirs = [Broker2Dir1, Broker2Dir2] });
        SendHeartbeat(ref image, 2);
        Assert.Equal([(1, 0, "1,2"), (2, 2, "2"), (1, 0, "1")], DescribeLeaders(image));
    }

    [Fact]
    public void A_broker_whose_last_directory_fails_stays_fenced()
    {
        var image = CreateAssignedImage();
        Assert.True(SendHeartbeat(ref image, 2, Broker2Dir1, Broker2Dir2).IsFenced);
        Assert.True(image.Brokers[2].Fenced);
        Assert.Equal([(1, 0, "1"), (1, 1, "1"), (1, 0, "1")], DescribeLeaders(image));
        Assert.True(SendHeartbeat(ref image, 2, Broker2Dir1, Broker2Dir2).IsFenced);
        Assert.True(image.Brokers[2].Fenced);
    }

    [Fact]
    public void A_replica_assigned_to_a_failed_directory_cannot_lead_until_it_is_assigned_to_a_healthy_one()
    {
        var image = Topics();
        SendHeartbeat(ref image, 2, Broker2Dir2);
        Assert.Equal([(1, 0, "1,2"), (2, 0, "2,1"), (1, 0, "1")], DescribeLeaders(image));
        Assert.Equal([(1, ErrorCode.None)], Assign(ref image, 2, (Broker2Dir2, 1)));
        Assert.Equal([(1, 0, "1,2"), (1, 1, "1"), (1, 0, "1")], DescribeLeaders(image));
        image = image.Apply(
            new PartitionChangeRecord { TopicId = Images.Orders, PartitionId = 0, Isr = [2], Leader = 2 });
        Assign(ref image, 2, (DirectoryIds.Lost, 0));
        Assert.Equal((-1, 2, "2"), DescribeLeaders(image).First());
        Assign(ref image, 2, (Broker2Dir1, 0));
        Assert.Equal((2, 3, "2"), DescribeLeaders(image).First());
    }

    /// <summary>
    /// Broker 2 shuts down cleanly and restarts without its failed directory. Its replica starts empty in the other
    /// directory, and must copy from broker 1.
    /// </summary>
    [Fact]
    public void A_replica_recreated_in_another_directory_is_not_an_eligible_leader()
    {
        var image = Brokers().Apply(
            new FeatureLevelRecord { Name = Features.EligibleLeadersName, FeatureLevel = 1 },
            Images.Config(ConfigResource.AllBrokers, "min.insync.replicas", "2"),
            Images.Topic("orders", Images.Orders),
            Images.Partition(Images.Orders, 0, 1, 2));
        Assign(ref image, 2, (Broker2Dir2, 0));
        SendHeartbeat(ref image, 2, Broker2Dir2);
        Assert.Equal([2], image.FindTopic("orders")!.Partitions[0].EligibleLeaderReplicas.AsEnumerable());
        Assign(ref image, 2, (Broker2Dir1, 0));
        image = image.Apply(
        [
            .. BrokerHeartbeatDecision.Decide(image, new() { BrokerId = 1, WantFence = true }, Decisions.Context())
                .Records,
        ]);
        Assert.NotEqual(2, image.FindTopic("orders")!.Partitions[0].Leader);
    }

    /// <summary>Brokers 1 to 3; the second has two directories.</summary>
    private static MetadataImage Brokers() => Images.WithBrokers((1, null), (2, null), (3, null))
        .Apply(new BrokerRegistrationChangeRecord { BrokerId = 2, LogDirs = [Broker2Dir1, Broker2Dir2] });

    /// <summary>
    /// Three partitions: two with brokers 1 and 2, led by one each, and one that broker 1 holds alone.
    /// </summary>
    private static MetadataImage Topics() => Brokers().Apply(
        Images.Topic("orders", Images.Orders),
        Images.Partition(Images.Orders, 0, 1, 2),
        Images.Partition(Images.Orders, 1, 2, 1),
        Images.Partition(Images.Orders, 2, 1));

    /// <summary>Broker 2 holds partition 0 in its first directory, and partition 1 in its second.</summary>
    private static MetadataImage CreateAssignedImage()
    {
        var image = Topics();
        Assign(ref image, 2, (Broker2Dir1, 0), (Broker2Dir2, 1));
        Assign(ref image, 1, (Broker1Dir, 0), (Broker1Dir, 1), (Broker1Dir, 2));
        return image;
    }

    private static List<(int Partition, ErrorCode Error)> Assign(
        ref MetadataImage image, int broker, params (Guid Directory, int Partition)[] assigned)
    {
        var decision = AssignReplicasToDirsDecision.Decide(
            image, Request(image, broker, assigned), Decisions.Context());
        Assert.Equal(ErrorCode.None, ((AssignReplicasToDirsResponse)decision.Response).ErrorCode);
        image = image.Apply([.. decision.Records]);
        return [.. Responses(decision)];
    }

    private static AssignReplicasToDirsRequest Request(
        MetadataImage image, int broker, params (Guid Directory, int Partition)[] assigned) => new()
        {
            BrokerId = broker,
            BrokerEpoch = image.Brokers[broker].Epoch,
            Directories = [.. assigned.Select(entry => new AssignReplicasToDirsRequest.DirectoryData
        {
            Id = entry.Directory,
            Topics = [new() { TopicId = Images.Orders, Partitions = [new() { PartitionIndex = entry.Partition }] }],
        })],
        };

    private static IEnumerable<(int Partition, ErrorCode Error)> Responses(Decision decision) =>
        ((AssignReplicasToDirsResponse)decision.Response).Directories
        .SelectMany(directory => directory.Topics).SelectMany(topic => topic.Partitions)
        .Select(partition => (partition.PartitionIndex, partition.ErrorCode));

    private static BrokerHeartbeatResponse SendHeartbeat(ref MetadataImage image, int broker, params Guid[] offline)
    {
        var request = new BrokerHeartbeatRequest
        {
            BrokerId = broker,
            BrokerEpoch = image.Brokers[broker].Epoch,
            OfflineLogDirs = [.. offline],
        };
        var decision = BrokerHeartbeatDecision.Decide(image, request, Decisions.Context());
        image = image.Apply([.. decision.Records]);
        return (BrokerHeartbeatResponse)decision.Response;
    }

    private static IEnumerable<(int Leader, int Epoch, string Isr)> DescribeLeaders(MetadataImage image) =>
        image.FindTopic("orders")!.Partitions.Select(
            partition => (partition.Leader, partition.LeaderEpoch, string.Join(',', partition.Isr)));

    private static int PartitionEpoch(MetadataImage image, int index) =>
        image.FindTopic("orders")!.Partitions[index].PartitionEpoch;
}
