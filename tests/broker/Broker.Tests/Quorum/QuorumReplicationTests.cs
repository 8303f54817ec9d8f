using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using static Milena.Broker.Tests.Quorum.MachineFixture;

namespace Milena.Broker.Tests.Quorum;

public sealed class QuorumReplicationTests
{
    [Fact]
    public void A_follower_acknowledges_records_only_after_flushing_them()
    {
        var replica = new MachineFixture().Follow();
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], CreateFetchResponse(2, 1, 0, Batch(0, 1, 3)));
        replica.AdvanceMs(100);
        Assert.Equal(3, replica.Machine.Log.EndOffset);
        Assert.Empty(replica.TakeSends<FetchRequest>());
        replica.SyncLog();
        Assert.Equal(
            3,
            ((FetchRequest)Assert.Single(replica.TakeSends<FetchRequest>()).Request).Topics[0].Partitions[0].FetchOffset);
    }

    [Fact]
    public void A_follower_with_a_slow_disk_keeps_leader_contact_by_fetching_from_its_flushed_offset()
    {
        var replica = new MachineFixture().Follow();
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], CreateFetchResponse(2, 1, 0, Batch(0, 1, 3)));
        replica.SyncLog();
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], CreateFetchResponse(2, 1, 0, Batch(3, 1, 2)));
        for (var waited = 0; waited < 5 * replica.Settings.FetchTimeoutMs; waited += replica.Settings.FetchMaxWaitMs)
        {
            replica.AdvanceMs(replica.Settings.FetchMaxWaitMs - 1);
            Assert.Empty(replica.TakeSends<FetchRequest>());
            replica.AdvanceMs(1);
            var keepAliveFetch = Assert.Single(replica.TakeSends<FetchRequest>());
            var requested = ((FetchRequest)keepAliveFetch.Request).Topics[0].Partitions[0];
            Assert.Equal((3, 1), (requested.FetchOffset, requested.LastFetchedEpoch));
            replica.Respond(keepAliveFetch, CreateFetchResponse(2, 1, 3, Batch(3, 1, 2)));
            Assert.Equal(5, replica.Machine.Log.EndOffset);
        }

        Assert.Equal(QuorumRole.Follower, replica.Machine.Role);
        replica.SyncLog();
        Assert.Equal(
            5,
            ((FetchRequest)Assert.Single(replica.TakeSends<FetchRequest>()).Request).Topics[0].Partitions[0].FetchOffset);
    }

    [Fact]
    public void The_leader_counts_towards_the_majority_only_up_to_its_flushed_offset()
    {
        var replica = new MachineFixture().Lead();
        replica.Ask<FetchResponse>(Fetch(2, 1, replica.Machine.Log.EndOffset, 1));
        Assert.Equal(0, replica.Machine.HighWatermark);
        replica.SyncLog();
        Assert.Equal(replica.Machine.Log.EndOffset, replica.Machine.HighWatermark);
        Assert.Contains(new QuorumOutput.BecameLeader(1), replica.Outputs);
    }

    [Fact]
    public void Records_of_an_earlier_epoch_commit_only_with_a_record_of_the_current_epoch()
    {
        var replica = new MachineFixture(stored: new ElectionState(4, null, null), log: Batch(0, 4, 5)).Lead();
        replica.SyncLog();
        replica.Ask<FetchResponse>(Fetch(2, 5, 5, 4));
        Assert.Equal(0, replica.Machine.HighWatermark);
        replica.Ask<FetchResponse>(Fetch(2, 5, replica.Machine.Log.EndOffset, 5));
        Assert.Equal(replica.Machine.Log.EndOffset, replica.Machine.HighWatermark);
    }

    [Fact]
    public void An_append_with_an_old_epoch_is_rejected()
    {
        var replica = new MachineFixture().LeadAndCommit();
        long? offset = null;
        replica.ApplyInput(machine => offset = machine.Append(1, Batch(), replica.NowMs));
        Assert.Equal(replica.Machine.Log.EndOffset - 1, offset);
        replica.Ask<BeginQuorumEpochResponse>(CreateBeginEpochRequest(leader: 3, epoch: 2));
        replica.ApplyInput(machine => offset = machine.Append(1, Batch(), replica.NowMs));
        Assert.Null(offset);
        Assert.Contains(new QuorumOutput.LostLeadership(1), replica.Outputs);
    }

    [Fact]
    public void A_fetch_waits_for_records_and_completes_when_they_arrive()
    {
        var replica = new MachineFixture().LeadAndCommit();
        var end = replica.Machine.Log.EndOffset;
        Assert.Null(replica.Ask<FetchResponse>(Fetch(3, 1, end, 1, highWatermark: end)));
        replica.ApplyInput(machine => machine.Append(1, Batch(), replica.NowMs));
        Assert.NotNull(replica.ResponseTo<FetchResponse>(replica.LastRequestId));
    }

    [Fact]
    public void A_fetch_without_new_records_completes_after_its_max_wait()
    {
        var replica = new MachineFixture().LeadAndCommit();
        var end = replica.Machine.Log.EndOffset;
        replica.Ask<FetchResponse>(Fetch(3, 1, end, 1, highWatermark: end, maxWaitMs: 200));
        replica.AdvanceMs(199);
        Assert.Null(replica.ResponseTo<FetchResponse>(replica.LastRequestId));
        replica.AdvanceMs(1);
        Assert.Equal(
            end, replica.ResponseTo<FetchResponse>(replica.LastRequestId)!.Responses[0].Partitions[0].HighWatermark);
    }

    [Fact]
    public void A_follower_truncates_its_log_to_the_end_of_the_last_common_epoch()
    {
        var replica = new MachineFixture(
            stored: new ElectionState(3, null, null), log: [Batch(0, 1, 4), Batch(4, 2, 4)]).Follow(epoch: 3);
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], CreateFetchResponse(2, 3, 0, diverging: (1, 6)));
        Assert.Contains(new QuorumOutput.Truncate(4), replica.Outputs);
        Assert.Equal(4, replica.Machine.Log.EndOffset);
        Assert.Equal(1, replica.Machine.Log.LastEpoch);
    }

    [Fact]
    public void A_leader_reports_the_diverging_epoch()
    {
        var replica = new MachineFixture(
            stored: new ElectionState(4, null, null), log: [Batch(0, 1, 4), Batch(4, 3, 1)]).Lead();
        var response = replica.Ask<FetchResponse>(Fetch(2, 5, 8, 2))!.Responses[0].Partitions[0];
        Assert.Equal((1, 4L), (response.DivergingEpoch.Epoch, response.DivergingEpoch.EndOffset));
        Assert.Equal(0, replica.Machine.HighWatermark);
    }

    [Fact]
    public void Truncating_below_the_high_watermark_throws()
    {
        var replica = new MachineFixture().Follow();
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], CreateFetchResponse(2, 1, 3, Batch(0, 1, 3)));
        replica.SyncLog();
        Assert.Equal(3, replica.Machine.HighWatermark);
        var fetch = replica.TakeSends<FetchRequest>()[^1];
        Assert.Throws<InvalidDataException>(
            () => replica.Respond(fetch, CreateFetchResponse(2, 1, 3, diverging: (0, 0))));
    }

    [Fact]
    public void Batches_with_a_bad_CRC_offset_or_epoch_are_not_appended()
    {
        var corrupt = Batch(0, 1, 3);
        corrupt[^1] ^= 1;
        foreach (var bytes in new[] { corrupt, Batch(7, 1, 3), Batch(0, epoch: 2, 3) })
        {
            var replica = new MachineFixture().Follow();
            replica.Respond(replica.TakeSends<FetchRequest>()[^1], CreateFetchResponse(2, 1, 0, bytes));
            Assert.Equal(0, replica.Machine.Log.EndOffset);
        }
    }

    [Theory]
    [InlineData(0, ErrorCode.FencedLeaderEpoch)]
    [InlineData(2, ErrorCode.UnknownLeaderEpoch)]
    public void A_fetch_with_the_wrong_epoch_is_rejected_with_the_current_leader(int epoch, ErrorCode error)
    {
        var replica = new MachineFixture().LeadAndCommit();
        var response = replica.Ask<FetchResponse>(Fetch(2, epoch, 0, 0))!;
        Assert.Equal(error, response.Responses[0].Partitions[0].ErrorCode);
        Assert.Equal((1, 1),
            (response.Responses[0].Partitions[0].CurrentLeader.LeaderId,
                response.Responses[0].Partitions[0].CurrentLeader.LeaderEpoch));
        Assert.Equal(9001, response.NodeEndpoints.Single().Port);
    }

    [Fact]
    public void A_flush_started_before_a_truncation_does_not_advance_the_flushed_offset()
    {
        var log = new LogOutline(VoterSet.Empty);
        log.Appended(Batch(0, 1, 4));
        var generation = log.Generation;
        log.TruncateTo(0);
        log.Appended(Batch(0, 2, 4));
        log.Flushed(generation, 4);
        Assert.Equal(0, log.FlushedOffset);
        log.Flushed(log.Generation, 4);
        Assert.Equal(4, log.FlushedOffset);
    }
}
