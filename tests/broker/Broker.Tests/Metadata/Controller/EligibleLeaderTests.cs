using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Metadata.Controller;

/// <summary>
/// Tests eligible leader replicas (ELR, KIP-966): replicas outside the ISR that still hold all committed records.
/// The partition has three replicas and <c>min.insync.replicas=2</c>. Expected states list the ISR, the ELR, the last
/// known ELR, and the leader with its epoch; "-" is an empty set.
/// </summary>
public sealed class EligibleLeaderTests
{
    private MetadataImage _image = Images.Of(
        Images.Broker(1, epoch: 31), Images.Broker(2, epoch: 32), Images.Broker(3, epoch: 33))
        .Apply(
            new FeatureLevelRecord { Name = Features.EligibleLeadersName, FeatureLevel = 1 },
            Images.Config(ConfigResource.AllBrokers, "min.insync.replicas", "2"))
        .Apply(Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1, 2, 3));

    private PartitionRegistration Partition => _image.FindTopic("orders")!.Partitions[0];

    [Fact]
    public void A_replica_joins_the_ELR_when_the_ISR_shrinks_below_the_minimum()
    {
        Fence(3);
        Assert.Equal("isr 1,2 elr - last - leader 1/0", State);
        Fence(2);
        Assert.Equal("isr 1 elr 2 last - leader 1/0", State);
    }

    [Fact]
    public void Shrinking_the_ISR_to_the_leader_moves_all_followers_to_the_ELR()
    {
        AlterIsr(1);
        Assert.Equal("isr 1 elr 2,3 last - leader 1/0", State);
    }

    [Fact]
    public void The_ELR_is_cleared_when_the_ISR_reaches_the_minimum()
    {
        AlterIsr(1);
        AlterIsr(1, 3);
        Assert.Equal("isr 1,3 elr - last - leader 1/0", State);
    }

    [Fact]
    public void An_ELR_member_is_elected_when_no_ISR_member_is_available()
    {
        AlterIsr(1);
        Fence(3);
        Fence(1);
        Assert.Equal("isr 2 elr 3,1 last - leader 2/1", State);
        Assert.Equal(0, Partition.LeaderRecoveryState);
    }

    [Fact]
    public void Elections_prefer_ISR_members_to_ELR_members()
    {
        Configure("min.insync.replicas", "3");
        AlterIsr(1, 3);
        Assert.Equal("isr 1,3 elr 2 last - leader 1/0", State);
        Fence(1);
        Assert.Equal("isr 3 elr 2,1 last - leader 3/1", State);
    }

    [Fact]
    public void With_an_empty_ISR_the_first_unfenced_ELR_member_is_elected()
    {
        FenceAll();
        Assert.Equal("isr - elr 2,1 last 1 leader -1/1", State);
        Unfence(3);
        Assert.Equal("isr - elr 2,1 last 1 leader -1/1", State);
        Unfence(2);
        Assert.Equal("isr 2 elr 1 last 1 leader 2/2", State);
    }

    [Theory]
    [InlineData(32, "isr - elr 2,1 last 1 leader -1/1")]
    [InlineData(31, "isr - elr 1 last 1 leader -1/1")]
    [InlineData(-1, "isr - elr 1 last 1 leader -1/1")]
    public void A_restarted_broker_stays_in_the_ELR_only_after_a_clean_shutdown(
        long previousEpoch, string expected)
    {
        FenceAll();
        Register(2, previousEpoch);
        Assert.Equal(expected, State);
    }

    [Fact]
    public void A_broker_that_lost_a_directory_leaves_the_ELR_despite_a_clean_shutdown()
    {
        FenceAll();
        Register(2, previousEpoch: 32, hasWipedDisk: true);
        Assert.Equal("isr - elr 1 last 1 leader -1/1", State);
    }

    [Fact]
    public void After_an_unclean_restart_of_the_leader_an_ELR_member_takes_over()
    {
        AlterIsr(1);
        Register(1, previousEpoch: -1);
        Assert.Equal("isr 2 elr 3 last - leader 2/1", State);
        Register(2, previousEpoch: -1);
        Assert.Equal("isr 3 elr - last - leader 3/2", State);
    }

    [Fact]
    public void A_cleanly_restarted_broker_that_was_never_fenced_moves_from_the_ISR_to_the_ELR()
    {
        AlterIsr(1, 2);
        Register(1, previousEpoch: 31);
        Assert.Equal("isr 2 elr 1 last - leader 2/1", State);
    }

    [Theory]
    [InlineData(1, 2, 3)]
    [InlineData(3, 2, 1)]
    public void After_unclean_restarts_of_all_brokers_the_last_known_leader_is_elected(
        int first, int second, int third)
    {
        foreach (var broker in new[] { first, second, third })
        {
            Register(broker, previousEpoch: -1);
        }

        Assert.Equal($"isr - elr - last {third} leader -1", State[..State.IndexOf('/')]);
        Unfence(second);
        Assert.Equal(PartitionRegistration.NoLeader, Partition.Leader);
        Unfence(third);
        Assert.Equal($"isr {third} elr - last - leader {third}", State[..State.IndexOf('/')]);
        Assert.Equal(1, Partition.LeaderRecoveryState);
        // The leader's next AlterPartition request ends the recovery state.
        AlterIsr(third, second);
        Assert.Equal(0, Partition.LeaderRecoveryState);
    }

    [Fact]
    public void A_recovered_leader_cannot_return_to_the_recovering_state() =>
        Assert.Equal(ErrorCode.InvalidRequest, ProposeIsr([1], recoveryState: 1));

    [Fact]
    public void An_unclean_election_clears_the_ELR()
    {
        FenceAll();
        Configure("unclean.leader.election.enable", "true");
        Unfence(3);
        Assert.Equal("isr 3 elr - last - leader 3/2", State);
        Assert.Equal(1, Partition.LeaderRecoveryState);
    }

    [Theory]
    [InlineData("1", "isr 1 elr - last - leader 1/0")]
    [InlineData("2", "isr 1 elr 2,3 last - leader 1/0")]
    [InlineData("3", "isr 1 elr 2,3 last - leader 1/0")]
    public void Lowering_min_insync_replicas_to_the_ISR_size_clears_the_ELR(
        string minInSync, string expected)
    {
        AlterIsr(1);
        Configure("min.insync.replicas", minInSync);
        Assert.Equal(expected, State);
        var epoch = Partition.PartitionEpoch;
        Configure("min.insync.replicas", minInSync);
        Assert.Equal(epoch, Partition.PartitionEpoch);
    }

    [Fact]
    public void The_min_insync_replicas_of_the_topic_overrides_the_cluster_default()
    {
        AlterIsr(1);
        Configure("min.insync.replicas", "2");
        Configure(ConfigResource.AllBrokers, "min.insync.replicas", "1");
        Assert.Equal("isr 1 elr 2,3 last - leader 1/0", State);
        Configure("min.insync.replicas", null);
        Assert.Equal("isr 1 elr - last - leader 1/0", State);
    }

    [Fact]
    public void A_replica_removed_by_a_reassignment_leaves_the_ELR()
    {
        AlterIsr(1);
        var request = new AlterPartitionReassignmentsRequest
        {
            Topics = [new() { Name = "orders", Partitions = [new() { Replicas = [1, 2] }] }],
        };
        Apply(AlterPartitionReassignmentsDecision.Decide(_image, request, Decisions.Context()));
        Assert.Equal("isr 1 elr 2 last - leader 1/1", State);
    }

    [Fact]
    public void The_effective_min_ISR_is_capped_at_the_replication_factor()
    {
        _image = _image.Apply(Images.Topic("single", Images.Payments), Images.Partition(Images.Payments, 0, 1));
        Fence(1);
        var single = _image.FindTopic("single")!.Partitions[0];
        Assert.Equal([1], single.EligibleLeaderReplicas.AsEnumerable());
        Unfence(1);
        single = _image.FindTopic("single")!.Partitions[0];
        Assert.Equal(("1", 1, 0), (string.Join(',', single.Isr), single.Leader, single.EligibleLeaderReplicas.Length));
    }

    [Theory]
    [InlineData(false, ErrorCode.InvalidRegistration)]
    [InlineData(true, ErrorCode.None)]
    public void A_broker_with_a_wiped_disk_cannot_register_while_it_is_the_last_ELR_member(
        bool isAnotherEligible, ErrorCode expected)
    {
        FenceAll();
        if (!isAnotherEligible)
        {
            Register(1, previousEpoch: -1);
        }

        Assert.Equal(expected, Register(2, previousEpoch: -1, hasWipedDisk: true));
    }

    [Fact]
    public void An_unregistered_broker_leaves_the_ELR()
    {
        FenceAll();
        Apply(UnregisterBrokerDecision.Decide(_image, new() { BrokerId = 2 }, Decisions.Context()));
        Assert.Equal("isr - elr 1 last 1 leader -1/1", State);
    }

    [Fact]
    public void Disabling_the_feature_fills_an_empty_ISR_from_the_ELR()
    {
        FenceAll();
        SetFeatureLevel(0);
        Assert.Equal("isr 2,1 elr - last - leader -1/1", State);
        Unfence(1);
        Assert.Equal("isr 2,1 elr - last - leader 1/2", State);
    }

    [Fact]
    public void Disabling_the_feature_puts_the_last_leader_into_the_ISR_if_the_ELR_is_empty_too()
    {
        FenceAll();
        Register(2, previousEpoch: -1);
        Register(1, previousEpoch: -1);
        SetFeatureLevel(0);
        Assert.Equal("isr 1 elr - last - leader -1/1", State);
    }

    private string State =>
        $"isr {FormatReplicas(Partition.Isr)} elr {FormatReplicas(Partition.EligibleLeaderReplicas)} last {FormatReplicas(Partition.LastKnownElr)} leader {Partition.Leader}/{Partition.LeaderEpoch}";

    private static string FormatReplicas(IReadOnlyCollection<int> replicas) =>
        replicas.Count == 0 ? "-" : string.Join(',', replicas);

    private void Apply(Decision decision) => _image = _image.Apply([.. decision.Records]);

    private void FenceAll()
    {
        Fence(3);
        Fence(2);
        Fence(1);
    }

    private void Fence(int broker) => SendHeartbeat(new() { BrokerId = broker, WantFence = true });

    private void Unfence(int broker) =>
        SendHeartbeat(new() { BrokerId = broker, CurrentMetadataOffset = long.MaxValue });

    private void SendHeartbeat(BrokerHeartbeatRequest request)
    {
        request.BrokerEpoch = _image.Brokers[request.BrokerId].Epoch;
        Apply(BrokerHeartbeatDecision.Decide(_image, request, Decisions.Context()));
    }

    /// <summary>Restarts a broker. The shutdown counts as clean if the previous epoch is the registered one.</summary>
    private ErrorCode Register(int broker, long previousEpoch, bool hasWipedDisk = false)
    {
        var request = new BrokerRegistrationRequest
        {
            BrokerId = broker,
            ClusterId = "cluster",
            IncarnationId = Guid.NewGuid(),
            PreviousBrokerEpoch = previousEpoch,
            LogDirs = hasWipedDisk ? [Images.Payments] : [.. _image.Brokers[broker].LogDirectories],
            Features = Decisions.BrokerFeatures(ReleaseLevels.Release05),
        };
        var decision = RegisterBrokerDecision.Decide(
            _image, request, Decisions.Context(), nextOffset: 100 + broker, "cluster");
        Apply(decision);
        return ((BrokerRegistrationResponse)decision.Response).ErrorCode;
    }

    private void AlterIsr(params int[] isr) => Assert.Equal(ErrorCode.None, ProposeIsr(isr));

    private ErrorCode ProposeIsr(int[] isr, sbyte recoveryState = 0)
    {
        foreach (var fenced in isr.Where(id => _image.Brokers[id].Fenced))
        {
            Unfence(fenced);
        }

        var request = new AlterPartitionRequest
        {
            BrokerId = Partition.Leader,
            BrokerEpoch = _image.Brokers[Partition.Leader].Epoch,
            Topics =
            [
                new()
                {
                    TopicId = Images.Orders,
                    Partitions =
                    [
                        new()
                        {
                            LeaderEpoch = Partition.LeaderEpoch,
                            PartitionEpoch = Partition.PartitionEpoch,
                            NewIsr = [.. isr],
                            LeaderRecoveryState = recoveryState
                        },
                    ],
                },
            ],
        };
        var decision = AlterPartitionDecision.Decide(_image, request, Decisions.Context());
        Apply(decision);
        return ((AlterPartitionResponse)decision.Response).Topics[0].Partitions[0].ErrorCode;
    }

    private void Configure(string name, string? value) => Configure(ConfigResource.Topic("orders"), name, value);

    private void Configure(ConfigResource resource, string name, string? value)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)resource.Type,
                    ResourceName = resource.Name,
                    Configs = [new() { Name = name, Value = value, ConfigOperation = (sbyte)(value is null ? 1 : 0) }],
                },
            ],
        };
        var decision = AlterConfigsDecision.Decide(_image, request, Decisions.Context());
        Assert.Equal(ErrorCode.None, ((IncrementalAlterConfigsResponse)decision.Response).Responses[0].ErrorCode);
        Apply(decision);
    }

    private void SetFeatureLevel(short level)
    {
        var request = new UpdateFeaturesRequest
        {
            FeatureUpdates =
            [
                new() { Feature = Features.EligibleLeadersName, MaxVersionLevel = level, UpgradeType = 2 },
            ]
        };
        var decision = UpdateFeaturesDecision.Decide(_image, request, Decisions.Context());
        Assert.Equal(ErrorCode.None, ((UpdateFeaturesResponse)decision.Response).ErrorCode);
        Apply(decision);
    }
}
