using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Replication;

namespace Milena.Broker.Tests.Replication;

public sealed class PartitionLeaderTests
{
    private const long MaxLagMs = 1000;
    private readonly HashSet<int> _silent = [];
    private readonly Dictionary<int, BrokerRegistration> _brokers = new[] { 1, 2, 3 }.ToDictionary(
        id => id, id => Registrations.Broker(id, epoch: 10 * id));

    [Fact]
    public void High_watermark_waits_for_the_slowest_in_sync_replica()
    {
        var leader = CreateLeader([1, 2, 3]);
        Assert.Equal(0, leader.Appended(10));
        Assert.Equal(0, Fetch(leader, 2, 10));
        Assert.Equal(7, Fetch(leader, 3, 7));
        Assert.Equal(10, Fetch(leader, 3, 10));
    }

    [Fact]
    public void A_new_leader_advances_the_high_watermark_only_after_followers_fetch()
    {
        var leader = CreateLeader([1, 2], logEndOffset: 10, highWatermark: 4);
        Assert.Equal(4, leader.HighWatermark);
        Assert.Equal(4, leader.Appended(12));
        Assert.Equal(9, Fetch(leader, 2, 9));
    }

    [Fact]
    public void High_watermark_never_moves_back()
    {
        var leader = CreateLeader([1, 2], logEndOffset: 10, highWatermark: 8);
        Assert.Equal(8, Fetch(leader, 2, 3));
        Assert.Equal(8, Fetch(leader, 2, 5));
        Assert.Equal(9, Fetch(leader, 2, 9));
    }

    [Fact]
    public void An_out_of_sync_follower_does_not_block_the_high_watermark()
    {
        var leader = CreateLeader([1, 2]);
        leader.Appended(10);
        Fetch(leader, 3, 2);
        Assert.Equal(10, Fetch(leader, 2, 10));
    }

    [Fact]
    public void A_caught_up_follower_that_may_join_is_waited_for()
    {
        var leader = CreateLeader([1]);
        leader.Appended(10);
        Fetch(leader, 2, 10);
        Assert.Equal(10, leader.Appended(20));
        Assert.Equal(10, leader.RecomputeHighWatermark(MaxLagMs));
        Assert.Equal(20, leader.RecomputeHighWatermark(MaxLagMs + 1));
    }

    [Fact]
    public void A_fetch_with_an_old_broker_epoch_does_not_block_the_high_watermark()
    {
        var leader = CreateLeader([1]);
        leader.Appended(10);
        Fetch(leader, 2, 10);
        _brokers[2] = _brokers[2] with { Epoch = 99 };
        Assert.Equal(20, leader.Appended(20));
    }

    [Fact]
    public void A_caught_up_follower_that_is_fenced_is_not_waited_for()
    {
        var leader = CreateLeader([1]);
        leader.Appended(10);
        Fetch(leader, 2, 10);
        _brokers[2] = _brokers[2] with { Fenced = true };
        Assert.Equal(20, leader.Appended(20));
    }

    [Fact]
    public void A_caught_up_follower_whose_log_directory_is_offline_is_not_waited_for()
    {
        var online = new Guid(2, 1, 0, new byte[8]);
        var failed = new Guid(2, 2, 0, new byte[8]);
        _brokers[2] = _brokers[2] with { LogDirectories = [online, failed] };
        var leader = CreateLeader([1, 2]);
        leader.Appended(10);
        Fetch(leader, 2, 10);
        var registration = Registrations.Partition([1, 2, 3], [1], leader: 1, partitionEpoch: 1);
        leader.Adopt(registration with { Directories = registration.Directories.SetItem(1, failed) }, 1);
        Fetch(leader, 2, 10);
        Assert.Equal(10, leader.Appended(20));
        _brokers[2] = _brokers[2] with { LogDirectories = [online] };
        Assert.Equal(20, leader.Appended(20));
    }

    /// <summary>Models a broker that still fetches other partitions but has no disk space for this one.</summary>
    [Theory]
    [InlineData(1, 20)]
    [InlineData(2, 10)]
    public void A_follower_removed_from_the_ISR_by_the_controller_is_ignored_until_it_fetches(
        int minInSync, long expected)
    {
        var leader = CreateLeader([1, 2], minInSync: minInSync);
        leader.Appended(10);
        Fetch(leader, 2, 10);
        Assert.Equal(10, leader.Appended(20));
        leader.Adopt(Registrations.Partition([1, 2, 3], [1], leader: 1, partitionEpoch: 1), minInSync);
        Assert.Equal(expected, leader.HighWatermark);
        Assert.Null(leader.Propose(0));
        Fetch(leader, 2, 20);
        Assert.Equal([1, 2], leader.Propose(0)!.Isr.Select(member => member.BrokerId));
    }

    [Fact]
    public void Below_min_in_sync_replicas_nothing_new_is_committed()
    {
        var leader = CreateLeader([1], minInSync: 2);
        Assert.True(leader.IsUnderMinIsr);
        Assert.Equal(0, leader.Appended(10));
        Assert.Equal(10, leader.MinIsrEndOffset);
        Fetch(leader, 2, 10);
        Respond(leader, leader.Propose(0)!, ErrorCode.None);
        Assert.False(leader.IsUnderMinIsr);
        Assert.Equal(10, leader.HighWatermark);
    }

    [Fact]
    public void Min_in_sync_replicas_is_capped_at_the_replica_count()
    {
        var leader = CreateLeader([1], replicas: [1], minInSync: 2);
        Assert.False(leader.IsUnderMinIsr);
        Assert.Equal(5, leader.Appended(5));
    }

    [Fact]
    public void A_follower_joins_the_ISR_when_it_reaches_the_high_watermark()
    {
        var leader = CreateLeader([1, 2]);
        leader.Appended(10);
        Fetch(leader, 2, 10);
        Fetch(leader, 3, 9);
        Assert.Null(leader.Propose(0));
        Fetch(leader, 3, 10);
        Assert.Equal([new(1, 10), new(2, 20), new IsrMember(3, 30)], leader.Propose(0)!.Isr.AsEnumerable());
    }

    [Fact]
    public void A_follower_joins_only_when_it_has_reached_the_epoch_of_its_leader()
    {
        var leader = CreateLeader([1, 2], logEndOffset: 10, highWatermark: 4);
        Fetch(leader, 3, 9);
        Assert.Null(leader.Propose(0));
        Fetch(leader, 3, 10);
        Assert.NotNull(leader.Propose(0));
    }

    [Theory]
    [InlineData(true, false, 30)]
    [InlineData(false, true, 30)]
    [InlineData(false, false, 29)]
    public void A_follower_does_not_join_fenced_or_shutting_down_or_as_an_earlier_incarnation(
        bool fenced, bool shuttingDown, long epochOfFetch)
    {
        _brokers[3] = _brokers[3] with { Fenced = fenced, InControlledShutdown = shuttingDown };
        var leader = CreateLeader([1, 2]);
        leader.Fetched(3, epochOfFetch, 0, 0);
        Assert.Null(leader.Propose(0));
    }

    [Fact]
    public void A_follower_leaves_when_it_has_not_caught_up_for_the_whole_lag_time()
    {
        var leader = CreateLeader([1, 2, 3]);
        leader.Appended(10);
        Fetch(leader, 2, 10, nowMs: 500);
        Fetch(leader, 3, 5, nowMs: 500);
        Assert.Null(leader.Propose(MaxLagMs));
        Assert.Equal([1, 2], leader.Propose(MaxLagMs + 1)!.Isr.Select(member => member.BrokerId));
    }

    [Fact]
    public void A_silent_follower_is_removed_from_the_ISR_immediately()
    {
        var leader = CreateLeader([1, 2, 3], minInSync: 2);
        leader.Appended(10);
        Fetch(leader, 2, 10);
        Fetch(leader, 3, 10);
        leader.Appended(12);
        Fetch(leader, 2, 12);
        _silent.Add(3);
        var proposal = leader.Propose(1)!;
        Assert.Equal([1, 2], proposal.Isr.Select(member => member.BrokerId));
        Assert.Equal(10, leader.HighWatermark);
        Respond(leader, proposal, ErrorCode.None);
        Assert.Equal(12, leader.HighWatermark);
    }

    [Fact]
    public void Silent_followers_stay_for_the_lag_time_if_min_ISR_requires_them()
    {
        var leader = CreateLeader([1, 2, 3], minInSync: 2);
        leader.Appended(10);
        _silent.UnionWith([2, 3]);
        Assert.Null(leader.Propose(MaxLagMs));
        Assert.Equal([1], leader.Propose(MaxLagMs + 1)!.Isr.Select(member => member.BrokerId));
    }

    [Fact]
    public void A_follower_that_is_always_a_little_behind_is_in_sync()
    {
        var leader = CreateLeader([1, 2]);
        for (var second = 1; second <= 10; second++)
        {
            leader.Appended(10 * second);
            Fetch(leader, 2, 10 * (second - 1), nowMs: 900 * second);
            Assert.Null(leader.Propose(900 * second));
        }
    }

    [Fact]
    public void The_ISR_of_an_idle_partition_does_not_shrink()
    {
        var leader = CreateLeader([1, 2]);
        Fetch(leader, 2, 0);
        Assert.Null(leader.Propose(100 * MaxLagMs));
    }

    [Fact]
    public void Until_the_controller_has_committed_it_a_leaving_follower_holds_the_high_watermark_back()
    {
        var leader = CreateLeader([1, 2]);
        leader.Appended(10);
        var proposal = leader.Propose(MaxLagMs + 1)!;
        Assert.Equal(0, leader.HighWatermark);
        Respond(leader, proposal, ErrorCode.None);
        Assert.Equal(10, leader.HighWatermark);
    }

    [Fact]
    public void A_proposed_ISR_member_limits_the_high_watermark()
    {
        var leader = CreateLeader([1]);
        Fetch(leader, 2, 0);
        Assert.NotNull(leader.Propose(0));
        leader.Appended(10);
        Assert.Equal(0, leader.RecomputeHighWatermark(10 * MaxLagMs));
    }

    [Fact]
    public void A_proposed_member_does_not_count_towards_min_in_sync_replicas()
    {
        var leader = CreateLeader([1], minInSync: 2);
        Fetch(leader, 2, 0);
        Assert.NotNull(leader.Propose(0));
        Assert.True(leader.IsUnderMinIsr);
    }

    [Fact]
    public void Only_one_proposal_is_in_flight_at_a_time()
    {
        var leader = CreateLeader([1]);
        Fetch(leader, 2, 0);
        Assert.NotNull(leader.Propose(0));
        Fetch(leader, 3, 0);
        Assert.Null(leader.Propose(0));
    }

    [Theory]
    [InlineData(ErrorCode.InvalidUpdateVersion)]
    [InlineData(ErrorCode.FencedLeaderEpoch)]
    [InlineData(ErrorCode.NewLeaderElected)]
    [InlineData(ErrorCode.UnknownTopicOrPartition)]
    public void A_stale_proposal_stays_pending_until_newer_metadata_arrives(ErrorCode error)
    {
        var leader = CreateLeader([1]);
        Fetch(leader, 2, 0);
        Respond(leader, leader.Propose(0)!, error);
        leader.Appended(10);
        Assert.Equal(0, leader.RecomputeHighWatermark(10 * MaxLagMs));
        Assert.Null(leader.Propose(10 * MaxLagMs));
        Assert.True(leader.Adopt(Registrations.Partition([1, 2, 3], [1], leader: 1, partitionEpoch: 1), 1));
        Assert.Equal(10, leader.HighWatermark);
    }

    [Theory]
    [InlineData(ErrorCode.IneligibleReplica)]
    [InlineData(ErrorCode.OperationNotAttempted)]
    public void A_rejected_proposal_is_retried_after_a_backoff(ErrorCode error)
    {
        var leader = CreateLeader([1]);
        Fetch(leader, 2, 0);
        Respond(leader, leader.Propose(0)!, error);
        Assert.Null(leader.Propose(1));
        Assert.NotNull(leader.Propose(MaxLagMs));
    }

    [Fact]
    public void A_response_older_than_the_metadata_is_ignored()
    {
        var leader = CreateLeader([1, 2]);
        leader.Appended(10);
        var proposal = leader.Propose(MaxLagMs + 1)!;
        leader.Adopt(Registrations.Partition([1, 2, 3], [1, 2, 3], leader: 1, partitionEpoch: 4), 1);
        Respond(leader, proposal, ErrorCode.None);
        Assert.Equal([1, 2, 3], leader.Isr.AsEnumerable());
        Assert.Equal(4, leader.PartitionEpoch);
        Assert.Equal(0, leader.HighWatermark);
    }

    [Fact]
    public void Stale_metadata_is_ignored()
    {
        var leader = CreateLeader([1, 2]);
        leader.Adopt(Registrations.Partition([1, 2, 3], [1, 2, 3], leader: 1, partitionEpoch: 2), 1);
        Assert.False(leader.Adopt(Registrations.Partition([1, 2, 3], [1], leader: 1, partitionEpoch: 1), 1));
        Assert.Equal([1, 2, 3], leader.Isr.AsEnumerable());
    }

    [Fact]
    public void A_new_partition_epoch_preserves_follower_progress()
    {
        var leader = CreateLeader([1, 2]);
        leader.Appended(10);
        Fetch(leader, 2, 6);
        Fetch(leader, 3, 8);
        leader.Adopt(Registrations.Partition([1, 2, 3], [1, 3], leader: 1, partitionEpoch: 1), 1);
        Assert.Equal(8, leader.RecomputeHighWatermark(MaxLagMs + 1));
    }

    [Fact]
    public void Metadata_older_than_the_ISR_does_not_lower_min_ISR()
    {
        var leader = CreateLeader([1, 2], minInSync: 2);
        leader.Appended(10);
        Fetch(leader, 2, 0);
        Respond(leader, leader.Propose(MaxLagMs + 1)!, ErrorCode.None);
        Assert.Equal([1], leader.Isr.AsEnumerable());
        leader.Adopt(Registrations.Partition([1, 2, 3], [1, 2], leader: 1), 1);
        Assert.Equal(0, leader.RecomputeHighWatermark(MaxLagMs + 1));
        leader.Adopt(Registrations.Partition([1, 2, 3], [1], leader: 1, partitionEpoch: 1), 1);
        Assert.Equal(10, leader.RecomputeHighWatermark(MaxLagMs + 1));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 0)]
    public void RaiseMinInSyncReplicas_never_lowers_min_ISR(int later, long expected)
    {
        var leader = CreateLeader([1, 2], minInSync: 2);
        leader.Appended(10);
        Fetch(leader, 2, 0);
        leader.RaiseMinInSyncReplicas(later);
        Respond(leader, leader.Propose(MaxLagMs + 1)!, ErrorCode.None);
        Assert.Equal(expected, leader.RecomputeHighWatermark(MaxLagMs + 1));
        Assert.True(leader.IsUnderMinIsr);
    }

    [Fact]
    public void A_stalled_follower_does_not_rejoin_the_ISR_at_a_stalled_high_watermark()
    {
        var leader = CreateLeader([1, 2], minInSync: 2);
        Fetch(leader, 2, 0);
        leader.Appended(10);
        Respond(leader, leader.Propose(MaxLagMs + 1)!, ErrorCode.None);
        Assert.True(leader.IsUnderMinIsr);
        Assert.Null(leader.Propose(2 * MaxLagMs));
    }

    [Fact]
    public void A_restarted_leader_waits_for_proposed_replicas_but_not_for_offline_ones()
    {
        var before = CreateLeader([1]);
        Fetch(before, 2, 0);
        var proposal = before.Propose(0)!;
        var leader = CreateLeader([1], interrupted: before.Interrupt());
        Assert.Same(proposal, leader.Proposal);
        leader.Appended(10);
        Assert.Equal(0, leader.RecomputeHighWatermark(10 * MaxLagMs));
        Assert.Equal(10, Fetch(leader, 2, 10));
    }

    [Fact]
    public void A_restarted_leader_keeps_in_sync_replicas_that_its_metadata_does_not_show_yet()
    {
        var before = CreateLeader([1]);
        Fetch(before, 2, 0);
        Respond(before, before.Propose(0)!, ErrorCode.None);
        var leader = CreateLeader([1], interrupted: before.Interrupt());
        Assert.Equal(0, leader.Appended(10));
        Assert.Equal(10, Fetch(leader, 2, 10));
    }

    /// <summary>
    /// Each fetch reads to the log end, but the leader always handles another append before it is notified of
    /// the fetch.
    /// </summary>
    [Fact]
    public void A_follower_that_reads_to_the_log_end_stays_in_sync_despite_queued_appends()
    {
        var leader = CreateLeader([1, 2], replicas: [1, 2]);
        for (var second = 1; second <= 100; second++)
        {
            leader.Appended((10 * second) + 1);
            leader.Fetched(2, 20, 10 * (second - 1), 500 * second, leaderEndOffset: 10 * second);
            Assert.Null(leader.Propose(500 * second));
        }
    }

    private PartitionLeader CreateLeader(
        int[] isr, int[]? replicas = null, int minInSync = 1, long logEndOffset = 0, long highWatermark = 0,
        InterruptedLeadership? interrupted = null)
    {
        var registration = Registrations.Partition(replicas ?? [1, 2, 3], isr, leader: 1);
        var brokers = new FollowerBrokers(id => _brokers.GetValueOrDefault(id), _silent.Contains);
        return new(1, registration, minInSync, logEndOffset, highWatermark, 0, MaxLagMs, brokers, interrupted);
    }

    private static long Fetch(PartitionLeader leader, int follower, long offset, long nowMs = 0) =>
        leader.Fetched(follower, 10 * follower, offset, nowMs);

    private static void Respond(PartitionLeader leader, IsrProposal proposal, ErrorCode error) => leader.OnResponse(
        proposal,
        new IsrResponse(
            error,
            proposal.LeaderEpoch,
            proposal.PartitionEpoch + 1,
            [.. proposal.Isr.Select(member => member.BrokerId)]),
        proposal.LeaderEpoch);
}

/// <summary>Creates broker and partition registrations for tests.</summary>
internal static class Registrations
{
    public static BrokerRegistration Broker(int id, long epoch) => new(
        id, epoch, Guid.Empty, [new BrokerEndPoint("PLAINTEXT", "broker", id, 0)], [], null, Fenced: false,
        InControlledShutdown: false);

    public static PartitionRegistration Partition(
        int[] replicas, int[] isr, int leader, int leaderEpoch = 0, int partitionEpoch = 0) => new(
        [.. replicas], [.. replicas.Select(_ => Guid.Empty)], [.. isr], [], [], [], [], leader, leaderEpoch,
        partitionEpoch);
}
