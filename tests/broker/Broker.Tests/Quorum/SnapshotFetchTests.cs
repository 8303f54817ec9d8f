using Milena.Metadata.Quorum;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using static Milena.Broker.Tests.Quorum.MachineFixture;

namespace Milena.Broker.Tests.Quorum;

public sealed class SnapshotFetchTests
{
    private static readonly SnapshotId SnapshotAt10 = new(10, 3);
    private static readonly byte[] TenBytes = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];

    [Theory]
    [InlineData(0, 0)]
    [InlineData(5, 2)]
    [InlineData(10, 2)]
    [InlineData(12, 2)]
    public void A_leader_offers_its_latest_snapshot_to_a_follower_that_is_behind_its_log_start(
        long endOffset, int epoch)
    {
        var replica = new MachineFixture(
            stored: new ElectionState(3, null, null), log: [Batch(0, 3, 10), Batch(10, 3, 5)]).LeadAndCommit();
        replica.ApplyInput(machine => machine.SnapshotWritten(SnapshotAt10));
        replica.ApplyInput(machine => machine.LogCut(SnapshotAt10));
        replica.ApplyInput(machine => machine.SnapshotWritten(new SnapshotId(15, 3)));
        var response = replica.Ask<FetchResponse>(Fetch(2, 4, endOffset, epoch))!.Responses[0].Partitions[0];
        Assert.Equal((15L, 3), (response.SnapshotId.EndOffset, response.SnapshotId.Epoch));
        Assert.Equal((10L, 0), (response.LogStartOffset, response.Records.Length));
        Assert.Equal(-1, response.DivergingEpoch.Epoch);
    }

    [Theory]
    [InlineData(10, 3)]
    [InlineData(15, 3)]
    public void A_leader_sends_records_to_a_follower_at_or_above_its_log_start(long endOffset, int epoch)
    {
        var replica = new MachineFixture(
            stored: new ElectionState(3, null, null), log: [Batch(0, 3, 10), Batch(10, 3, 5)]).LeadAndCommit();
        replica.ApplyInput(machine => machine.SnapshotWritten(SnapshotAt10));
        replica.ApplyInput(machine => machine.LogCut(SnapshotAt10));
        var response = replica.Ask<FetchResponse>(Fetch(2, 4, endOffset, epoch))!.Responses[0].Partitions[0];
        Assert.Equal((-1L, -1), (response.SnapshotId.EndOffset, response.DivergingEpoch.Epoch));
        Assert.Contains(
            replica.Outputs.OfType<QuorumOutput.RespondWithRecords>(), output => output.FromOffset == endOffset);
    }

    [Fact]
    public void FetchSnapshot_returns_chunks_and_rejects_invalid_requests()
    {
        var replica = new MachineFixture(settings: new QuorumSettings { FetchMaxBytes = 4 }).LeadAndCommit();
        replica.ApplyInput(
            machine =>
                machine.Receive(77, CreatePieceRequest(1, SnapshotAt10, position: 4, maxBytes: 1000), replica.NowMs));
        var response = replica.Outputs.OfType<QuorumOutput.RespondWithSnapshot>().Single();
        Assert.Equal(
            (77L, SnapshotAt10, 4L, 4), (response.RequestId, response.Snapshot, response.Position, response.MaxBytes));
        Assert.Equal(ErrorCode.SnapshotNotFound, response.Fill(null, []).Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(ErrorCode.PositionOutOfRange, response.Fill(4, []).Topics[0].Partitions[0].ErrorCode);
        var piece = response.Fill(10, TenBytes[4..8]).Topics[0].Partitions[0];
        Assert.Equal(
            (ErrorCode.None, 10L, 4L, 4), (piece.ErrorCode, piece.Size, piece.Position, piece.UnalignedRecords.Length));
        Assert.Equal(
            ErrorCode.FencedLeaderEpoch,
            replica.Ask<FetchSnapshotResponse>(CreatePieceRequest(0, SnapshotAt10, 0, 1))!.Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(
            ErrorCode.PositionOutOfRange,
            replica.Ask<FetchSnapshotResponse>(CreatePieceRequest(1, SnapshotAt10, -1, 1))!.Topics[0].Partitions[0].ErrorCode);
    }

    [Fact]
    public void A_follower_fetches_a_snapshot_in_chunks_and_resumes_after_a_lost_response()
    {
        var replica = CreateFollowerWithOffer();
        Assert.Contains(new QuorumOutput.BeginSnapshot(SnapshotAt10), replica.Outputs);
        Assert.Equal(0, TakeRequestedPosition(replica, out var first));
        replica.Respond(first, Piece(0, TenBytes[..6]));
        Assert.Equal(6, TakeRequestedPosition(replica, out var second));
        replica.Respond(second, null);
        replica.AdvanceMs(replica.Settings.RetryBackoffMs);
        Assert.Equal(6, TakeRequestedPosition(replica, out var third));
        replica.Respond(third, Piece(6, TenBytes[6..]));
        Assert.Equal(
            TenBytes,
            replica.Outputs.OfType<QuorumOutput.AppendSnapshotPiece>().SelectMany(append => append.Piece.ToArray()));
        Assert.Contains(new QuorumOutput.FreezeSnapshot(SnapshotAt10), replica.Outputs);
        Assert.Equal(0, replica.Machine.Log.EndOffset);
    }

    [Fact]
    public void The_snapshot_replaces_the_log_only_after_it_is_frozen_on_disk()
    {
        var replica = CreateFollowerWithAllPieces();
        Assert.Empty(replica.Outputs.OfType<QuorumOutput.ReplaceLog>());
        replica.ApplyInput(
            machine => machine.SnapshotFrozen(SnapshotAt10, VoterSet.Of(VoterOf(1), VoterOf(2)), replica.NowMs));
        Assert.Contains(new QuorumOutput.ReplaceLog(SnapshotAt10), replica.Outputs);
        Assert.Equal(10, replica.Machine.HighWatermark);
        Assert.Equal([1, 2], replica.Machine.Log.Voters.All.Select(voter => voter.Key.Id));
        var fetch = Assert.IsType<FetchRequest>(replica.TakeSends<FetchRequest>()[^1].Request).Topics[0].Partitions[0];
        Assert.Equal((10L, 3), (fetch.FetchOffset, fetch.LastFetchedEpoch));
    }

    [Fact]
    public void Retention_waits_while_the_snapshot_is_being_frozen()
    {
        var replica = CreateFollowerWithAllPieces(Batch(0, 1, 25));
        Assert.False(replica.Machine.MayCutLog);
        replica.ApplyInput(machine => machine.SnapshotFrozen(SnapshotAt10, null, replica.NowMs));
        Assert.True(replica.Machine.MayCutLog);
    }

    [Fact]
    public void The_snapshot_replaces_a_longer_log_of_an_older_epoch()
    {
        var replica = CreateFollowerWithAllPieces(Batch(0, 1, 25));
        replica.ApplyInput(machine => machine.SnapshotFrozen(SnapshotAt10, null, replica.NowMs));
        Assert.Contains(new QuorumOutput.ReplaceLog(SnapshotAt10), replica.Outputs);
        Assert.Equal(
            (10L, 10L, 3),
            (replica.Machine.Log.StartOffset, replica.Machine.Log.EndOffset, replica.Machine.Log.LastEpoch));
    }

    [Fact]
    public void The_snapshot_does_not_replace_a_log_that_has_caught_up_meanwhile()
    {
        var replica = CreateFollowerWithAllPieces();
        // Another leader, whose log reaches back to the beginning, fills the log while the disk is busy with the
        // snapshot.
        replica.Follow(leader: 3, epoch: 5);
        replica.Respond(
            replica.TakeSends<FetchRequest>()[^1],
            MachineFixture.CreateFetchResponse(3, 5, 0, [.. Batch(0, 3, 10), .. Batch(10, 5, 4)]));
        replica.SyncLog();
        replica.ApplyInput(machine => machine.SnapshotFrozen(SnapshotAt10, null, replica.NowMs));
        Assert.Empty(replica.Outputs.OfType<QuorumOutput.ReplaceLog>());
        Assert.Equal(14, replica.Machine.Log.EndOffset);
        Assert.Equal(SnapshotAt10, replica.Machine.Log.Snapshot);
    }

    [Fact]
    public void A_fetch_response_for_the_replaced_log_is_ignored()
    {
        var replica = CreateFollowerWithAllPieces(Batch(0, 1, 25));
        replica.AdvanceMs(replica.Settings.FetchMaxWaitMs);
        var old = replica.TakeSends<FetchRequest>()[^1];
        replica.ApplyInput(machine => machine.SnapshotFrozen(SnapshotAt10, null, replica.NowMs));
        replica.Respond(old, MachineFixture.CreateFetchResponse(2, 4, 0, diverging: (1, 5)));
        Assert.Equal(10, replica.Machine.Log.EndOffset);
    }

    [Fact]
    public void A_follower_keeps_fetching_while_it_persists_the_snapshot()
    {
        var replica = CreateFollowerWithAllPieces();
        for (var i = 0; i < 20; i++)
        {
            replica.AdvanceMs(replica.Settings.FetchMaxWaitMs);
            replica.Respond(Assert.Single(replica.TakeSends<FetchRequest>()), Offer(SnapshotAt10));
            Assert.Equal(QuorumRole.Follower, replica.Machine.Role);
        }

        Assert.Single(replica.Outputs.OfType<QuorumOutput.BeginSnapshot>());
        Assert.Empty(replica.TakeSends<FetchSnapshotRequest>());
    }

    [Theory]
    [InlineData(3, 4, 10)]
    [InlineData(0, 0, 10)]
    [InlineData(0, 10, 9)]
    public void An_invalid_chunk_aborts_the_transfer_and_the_next_offer_restarts_it(
        long position, int bytes, long size)
    {
        var replica = CreateFollowerWithOffer();
        TakeRequestedPosition(replica, out var sent);
        replica.Respond(sent, Piece(position, TenBytes[..bytes], size));
        Assert.Contains(new QuorumOutput.DropSnapshot(SnapshotAt10), replica.Outputs);
        Assert.Empty(replica.Outputs.OfType<QuorumOutput.AppendSnapshotPiece>());
        replica.AdvanceMs(replica.Settings.RetryBackoffMs);
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], Offer(SnapshotAt10));
        Assert.Equal(2, replica.Outputs.OfType<QuorumOutput.BeginSnapshot>().Count());
    }

    [Fact]
    public void A_follower_switches_to_the_next_snapshot_if_the_leader_deleted_the_current_one()
    {
        var replica = CreateFollowerWithOffer();
        TakeRequestedPosition(replica, out var sent);
        var gone = Piece(0, []);
        gone.Topics[0].Partitions[0].ErrorCode = ErrorCode.SnapshotNotFound;
        replica.Respond(sent, gone);
        replica.AdvanceMs(replica.Settings.RetryBackoffMs);
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], Offer(new SnapshotId(20, 3)));
        Assert.Contains(new QuorumOutput.DropSnapshot(SnapshotAt10), replica.Outputs);
        Assert.Contains(new QuorumOutput.BeginSnapshot(new SnapshotId(20, 3)), replica.Outputs);
    }

    [Fact]
    public void A_damaged_snapshot_is_fetched_again()
    {
        var replica = CreateFollowerWithAllPieces();
        replica.ApplyInput(machine => machine.SnapshotRejected(replica.NowMs));
        replica.AdvanceMs(replica.Settings.FetchTimeoutMs / 2);
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], Offer(SnapshotAt10));
        Assert.Equal(0, TakeRequestedPosition(replica, out _));
        Assert.Equal(0, replica.Machine.HighWatermark);
    }

    [Fact]
    public void A_LogOutline_started_at_a_snapshot_has_its_epoch_and_voters()
    {
        var log = new LogOutline(VoterSet.Empty);
        log.StartAt(SnapshotAt10, VoterSet.Of(VoterOf(1)));
        Assert.Equal((10L, 10L, 10L, 3), (log.StartOffset, log.EndOffset, log.FlushedOffset, log.LastEpoch));
        Assert.Equal((1, 9L), (log.Voters.Count, log.VotersOffset));
        log.Appended(Batch(10, 5, 5));
        Assert.Equal(new Milena.Storage.EpochEnd(3, 10), log.EndOf(4));
        Assert.Equal(new Milena.Storage.EpochEnd(5, 15), log.EndOf(5));
        Assert.True(log.Holds(new SnapshotId(12, 5)));
        Assert.False(log.Holds(new SnapshotId(12, 4)));
        Assert.False(log.Holds(new SnapshotId(16, 5)));
        log.TruncateTo(10);
        Assert.Equal((3, 1), (log.LastEpoch, log.Voters.Count));
    }

    private static MachineFixture CreateFollowerWithOffer(params byte[][] log)
    {
        var replica = new MachineFixture(stored: new ElectionState(3, null, null), log: log)
            .Follow(leader: 2, epoch: 4);
        replica.Respond(replica.TakeSends<FetchRequest>()[^1], Offer(SnapshotAt10));
        return replica;
    }

    /// <summary>Creates a follower that has received the whole snapshot, but has not finished persisting it.</summary>
    private static MachineFixture CreateFollowerWithAllPieces(params byte[][] log)
    {
        var replica = CreateFollowerWithOffer(log);
        TakeRequestedPosition(replica, out var sent);
        replica.Respond(sent, Piece(0, TenBytes));
        return replica;
    }

    private static long TakeRequestedPosition(MachineFixture replica, out QuorumOutput.Send sent)
    {
        sent = Assert.Single(replica.TakeSends<FetchSnapshotRequest>());
        return ((FetchSnapshotRequest)sent.Request).Topics[0].Partitions[0].Position;
    }

    private static FetchResponse Offer(SnapshotId snapshot)
    {
        var response = MachineFixture.CreateFetchResponse(2, 4, 0);
        response.Responses[0].Partitions[0].SnapshotId = new()
        {
            EndOffset = snapshot.EndOffset,
            Epoch = snapshot.Epoch,
        };
        return response;
    }

    private static FetchSnapshotRequest CreatePieceRequest(
        int epoch, SnapshotId snapshot, long position, int maxBytes) => new()
        {
            ClusterId = ClusterId,
            ReplicaId = 2,
            MaxBytes = maxBytes,
            Topics = [new()
        {
            Name = TopicNames.ClusterMetadata,
            Partitions = [new()
            {
                CurrentLeaderEpoch = epoch,
                SnapshotId = new() { EndOffset = snapshot.EndOffset, Epoch = snapshot.Epoch },
                Position = position,
                ReplicaDirectoryId = KeyOf(2).DirectoryId,
            }],
        }],
        };

    private static FetchSnapshotResponse Piece(long position, byte[] bytes, long size = 10) => new()
    {
        Topics = [new()
        {
            Name = TopicNames.ClusterMetadata,
            Partitions = [new()
            {
                SnapshotId = new() { EndOffset = SnapshotAt10.EndOffset, Epoch = SnapshotAt10.Epoch },
                CurrentLeader = new() { LeaderId = 2, LeaderEpoch = 4 },
                Position = position,
                Size = size,
                UnalignedRecords = new Records(bytes),
            }],
        }],
    };
}
