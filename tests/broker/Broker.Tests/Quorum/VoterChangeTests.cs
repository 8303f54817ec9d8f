using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using static Milena.Broker.Tests.Quorum.MachineFixture;

namespace Milena.Broker.Tests.Quorum;

public sealed class VoterChangeTests
{
    [Fact]
    public void A_new_voter_is_added_once_it_has_caught_up()
    {
        var replica = new MachineFixture().LeadAndCommit();
        var end = replica.Machine.Log.EndOffset;
        Assert.Null(replica.Ask<AddRaftVoterResponse>(AddVoterRequest(4)));
        var request = replica.LastRequestId;
        RespondToApiVersions(replica, 4);
        replica.Ask<FetchResponse>(Fetch(4, 1, 0, 0));
        Assert.Equal(3, replica.Machine.Log.Voters.Count);
        replica.Ask<FetchResponse>(Fetch(4, 1, end, 1, maxWaitMs: 0));
        Assert.Equal(4, replica.Machine.Log.Voters.Count);
        Assert.Null(replica.ResponseTo<AddRaftVoterResponse>(request));

        // The change commits when three of the four voters have its record.
        replica.SyncLog();
        replica.Ask<FetchResponse>(Fetch(4, 1, replica.Machine.Log.EndOffset, 1));
        Assert.Null(replica.ResponseTo<AddRaftVoterResponse>(request));
        replica.Ask<FetchResponse>(Fetch(2, 1, replica.Machine.Log.EndOffset, 1));
        Assert.Equal(ErrorCode.None, replica.ResponseTo<AddRaftVoterResponse>(request)!.ErrorCode);
    }

    [Fact]
    public void AddVoter_times_out_if_the_new_voter_does_not_catch_up()
    {
        var replica = new MachineFixture().LeadAndCommit();
        replica.Ask<AddRaftVoterResponse>(AddVoterRequest(4, timeoutMs: 100));
        RespondToApiVersions(replica, 4);
        replica.AdvanceMs(100);
        Assert.Equal(
            ErrorCode.RequestTimedOut, replica.ResponseTo<AddRaftVoterResponse>(replica.LastRequestId)!.ErrorCode);
        Assert.Equal(3, replica.Machine.Log.Voters.Count);
    }

    [Fact]
    public void AddVoter_fails_immediately_if_the_new_voter_is_unreachable()
    {
        var replica = new MachineFixture().LeadAndCommit();
        replica.Ask<FetchResponse>(Fetch(4, 1, replica.Machine.Log.EndOffset, 1, maxWaitMs: 0));
        replica.Ask<AddRaftVoterResponse>(AddVoterRequest(4));
        var request = replica.LastRequestId;
        replica.Respond(Assert.Single(replica.TakeSends<ApiVersionsRequest>()), null);
        Assert.Equal(ErrorCode.RequestTimedOut, replica.ResponseTo<AddRaftVoterResponse>(request)!.ErrorCode);
        Assert.Equal(3, replica.Machine.Log.Voters.Count);

        // A retry succeeds once the new voter is reachable.
        replica.Ask<AddRaftVoterResponse>(AddVoterRequest(4));
        RespondToApiVersions(replica, 4);
        Assert.Equal(4, replica.Machine.Log.Voters.Count);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    public void AddVoter_requires_support_for_kraft_version_1(short level)
    {
        var replica = new MachineFixture().LeadAndCommit();
        replica.Ask<AddRaftVoterResponse>(AddVoterRequest(4));
        var request = replica.LastRequestId;
        List<ApiVersionsResponse.SupportedFeatureKey> features = level < 0
            ? []
            : [new() { Name = "kraft.version", MinVersion = 0, MaxVersion = level }];
        replica.Respond(
            Assert.Single(replica.TakeSends<ApiVersionsRequest>()),
            new ApiVersionsResponse { SupportedFeatures = features });
        Assert.Equal(ErrorCode.InvalidRequest, replica.ResponseTo<AddRaftVoterResponse>(request)!.ErrorCode);
    }

    [Fact]
    public void A_late_ApiVersions_response_does_not_affect_the_next_voter_change()
    {
        var replica = new MachineFixture().LeadAndCommit();
        replica.Ask<FetchResponse>(Fetch(5, 1, replica.Machine.Log.EndOffset, 1, maxWaitMs: 0));
        replica.Ask<AddRaftVoterResponse>(AddVoterRequest(4, timeoutMs: 100));
        var late = Assert.Single(replica.TakeSends<ApiVersionsRequest>());
        replica.AdvanceMs(100);
        replica.Ask<AddRaftVoterResponse>(AddVoterRequest(5));
        replica.Respond(late, CreateApiVersionsResponse());
        Assert.Equal(3, replica.Machine.Log.Voters.Count);
        RespondToApiVersions(replica, 5);
        Assert.Equal([1, 2, 3, 5], replica.Machine.Log.Voters.All.Select(voter => voter.Key.Id));
    }

    [Fact]
    public void A_new_voter_is_contacted_on_the_quorum_listener()
    {
        var replica = new MachineFixture().LeadAndCommit();
        replica.Ask<FetchResponse>(Fetch(4, 1, replica.Machine.Log.EndOffset, 1, maxWaitMs: 0));
        var request = AddVoterRequest(4);
        request.Listeners.Insert(0, new() { Name = "OTHER", Host = "elsewhere", Port = 1 });
        replica.Ask<AddRaftVoterResponse>(request);
        RespondToApiVersions(replica, 4);
        var voter = replica.Machine.Log.Voters.Find(4)!;
        Assert.Equal((VoterOf(4).Peer, 2), (voter.Peer, voter.Endpoints.Length));
    }

    [Fact]
    public void Voter_changes_run_one_at_a_time_and_only_after_the_first_commit_of_the_epoch()
    {
        var replica = new MachineFixture().Lead();
        Assert.Equal(ErrorCode.RequestTimedOut, replica.Ask<RemoveRaftVoterResponse>(RemoveVoterRequest(3))!.ErrorCode);
        replica.SyncLog();
        replica.Ask<FetchResponse>(Fetch(2, 1, replica.Machine.Log.EndOffset, 1));
        Assert.Null(replica.Ask<RemoveRaftVoterResponse>(RemoveVoterRequest(3)));
        Assert.Equal(ErrorCode.RequestTimedOut, replica.Ask<RemoveRaftVoterResponse>(RemoveVoterRequest(2))!.ErrorCode);
        Assert.Equal(2, replica.Machine.Log.Voters.Count);
    }

    [Fact]
    public void A_removed_leader_resigns_once_the_other_voters_have_committed_the_removal()
    {
        var replica = new MachineFixture().LeadAndCommit();
        replica.Ask<RemoveRaftVoterResponse>(RemoveVoterRequest(1));
        var request = replica.LastRequestId;
        replica.SyncLog();
        replica.Ask<FetchResponse>(Fetch(2, 1, replica.Machine.Log.EndOffset, 1));
        Assert.Equal(QuorumRole.Leader, replica.Machine.Role);
        replica.Ask<FetchResponse>(Fetch(3, 1, replica.Machine.Log.EndOffset, 1));
        Assert.Equal(ErrorCode.None, replica.ResponseTo<RemoveRaftVoterResponse>(request)!.ErrorCode);
        Assert.Equal(QuorumRole.Resigned, replica.Machine.Role);
        replica.AdvanceMs(60_000);
        Assert.Equal(QuorumRole.Unattached, replica.Machine.Role);
        Assert.False(replica.Machine.IsVoter);
    }

    [Fact]
    public void Truncating_a_voter_change_reverts_it()
    {
        var log = new LogOutline(VoterSet.Of(VoterOf(1), VoterOf(2), VoterOf(3)));
        var batch = ControlRecords.ToBatch(1, log.Voters.Without(3).ToRecord());
        RecordBatchHeader.SetLeaderEpoch(batch, 1);
        log.Appended(batch);
        Assert.Equal(2, log.Voters.Count);
        log.TruncateTo(0);
        Assert.Equal((3, -1L), (log.Voters.Count, log.VotersOffset));
    }

    [Fact]
    public void HasVoted_is_true_once_a_voter_set_containing_the_replica_is_committed()
    {
        byte[] Voters(VoterSet set)
        {
            var batch = ControlRecords.ToBatch(1, set.ToRecord());
            RecordBatchHeader.SetLeaderEpoch(batch, 1);
            return batch;
        }

        var with = Voters(VoterSet.Of(VoterOf(1), VoterOf(2)));
        var without = Voters(VoterSet.Of(VoterOf(2)));
        RecordBatchHeader.SetBaseOffset(without, 1);
        var replica = new MachineFixture(voters: 0, stored: new ElectionState(1, null, null), log: [with, without]);
        Assert.False(replica.Machine.HasVoted);
        replica.Follow();
        replica.Respond(Assert.Single(replica.TakeSends<FetchRequest>()), CreateFetchResponse(2, 1, highWatermark: 1));
        Assert.True(replica.Machine.HasVoted);
        Assert.False(replica.Machine.IsVoter);
    }

    [Fact]
    public void A_voter_with_a_changed_address_sends_UpdateRaftVoter()
    {
        var moved = VoterSet.Of(
            VoterOf(2), VoterOf(3), VoterOf(1) with { Endpoints = [new QuorumEndpoint("QUORUM", "old", 1)] });
        var batch = ControlRecords.ToBatch(1, moved.ToRecord());
        RecordBatchHeader.SetLeaderEpoch(batch, 1);
        var replica = new MachineFixture(stored: new ElectionState(1, null, null), log: batch).Follow();
        var update = (UpdateRaftVoterRequest)Assert.Single(replica.TakeSends<UpdateRaftVoterRequest>()).Request;
        Assert.Equal(
            (1, "127.0.0.1", (ushort)9001), (update.VoterId, update.Listeners[0].Host, update.Listeners[0].Port));
    }

    [Fact]
    public void A_sole_voter_with_a_changed_address_records_the_new_address()
    {
        var before = ControlRecords.ToBatch(
            1, VoterSet.Of(VoterOf(1) with { Endpoints = [new QuorumEndpoint("QUORUM", "old", 1)] }).ToRecord());
        RecordBatchHeader.SetLeaderEpoch(before, 1);
        var replica = new MachineFixture(voters: 0, stored: new ElectionState(1, null, null), log: before);
        replica.AdvanceMs(0);
        replica.SyncElection();
        replica.SyncLog();
        Assert.True(
            replica.Machine.Log.Voters.Find(1)!.HasEndpoints(VoterOf(1).Endpoints),
            $"the log still has {replica.Machine.Log.Voters.Find(1)!.Peer}");
        replica.SyncLog();
        Assert.Equal(replica.Machine.Log.EndOffset, replica.Machine.HighWatermark);
    }

    public static TheoryData<string, AddRaftVoterRequest, ErrorCode> WrongNewcomers()
    {
        var cases = new TheoryData<string, AddRaftVoterRequest, ErrorCode>();
        void Case(string name, ErrorCode error, Action<AddRaftVoterRequest> makeInvalid)
        {
            var request = AddVoterRequest(4);
            makeInvalid(request);
            cases.Add(name, request, error);
        }

        Case("another cluster", ErrorCode.InconsistentClusterId, request => request.ClusterId = "another");
        Case("another cluster before all else", ErrorCode.InconsistentClusterId, request =>
        {
            request.ClusterId = "another";
            request.VoterId = -1;
        });
        Case("no id", ErrorCode.InvalidRequest, request => request.VoterId = -1);
        Case("no directory", ErrorCode.InvalidRequest, request => request.VoterDirectoryId = Guid.Empty);
        Case("no address", ErrorCode.InvalidRequest, request => request.Listeners.Clear());
        Case("no address under the quorum's name", ErrorCode.InvalidRequest, request =>
            request.Listeners[0].Name = "OTHER");
        Case("an empty host", ErrorCode.InvalidRequest, request => request.Listeners[0].Host = "");
        Case("port 0", ErrorCode.InvalidRequest, request => request.Listeners[0].Port = 0);
        Case("a voter's id", ErrorCode.DuplicateVoter, request =>
        {
            request.VoterId = 2;
            request.VoterDirectoryId = KeyOf(2).DirectoryId;
        });
        Case("a voter's id with another directory", ErrorCode.DuplicateVoter, request => request.VoterId = 2);
        return cases;
    }

    [Theory]
    [MemberData(nameof(WrongNewcomers))]
    public void A_voter_that_cannot_be_added_is_refused(string name, AddRaftVoterRequest request, ErrorCode error)
    {
        var replica = new MachineFixture().LeadAndCommit();
        Assert.True(error == replica.Ask<AddRaftVoterResponse>(request)?.ErrorCode, name);
        Assert.Empty(replica.TakeSends<ApiVersionsRequest>());
    }

    [Theory]
    [InlineData("another", 3, true, ErrorCode.InconsistentClusterId)]
    [InlineData(null, 9, true, ErrorCode.VoterNotFound)]
    [InlineData(ClusterId, 3, false, ErrorCode.InvalidRequest)]
    [InlineData(ClusterId, -1, true, ErrorCode.InvalidRequest)]
    public void A_voter_that_cannot_be_removed_is_refused(string? cluster, int id, bool hasDirectory, ErrorCode error)
    {
        var request = new RemoveRaftVoterRequest
        {
            ClusterId = cluster,
            VoterId = id,
            VoterDirectoryId = hasDirectory ? Guid.NewGuid() : Guid.Empty,
        };
        Assert.Equal(error, new MachineFixture().LeadAndCommit().Ask<RemoveRaftVoterResponse>(request)!.ErrorCode);
    }

    [Fact]
    public void RemoveVoter_rejects_a_wrong_directory_id()
    {
        var replica = new MachineFixture().LeadAndCommit();
        var request = RemoveVoterRequest(3);
        request.VoterDirectoryId = KeyOf(4).DirectoryId;
        Assert.Equal(ErrorCode.VoterNotFound, replica.Ask<RemoveRaftVoterResponse>(request)!.ErrorCode);
        Assert.Equal(3, replica.Machine.Log.Voters.Count);
    }

    [Fact]
    public void The_last_voter_cannot_be_removed()
    {
        var replica = new MachineFixture(voters: 1);
        replica.AdvanceMs(0);
        replica.SyncElection();
        replica.SyncLog();
        Assert.Equal(ErrorCode.VoterNotFound, replica.Ask<RemoveRaftVoterResponse>(RemoveVoterRequest(1))!.ErrorCode);
        Assert.Equal(QuorumRole.Leader, replica.Machine.Role);
    }

    [Fact]
    public void A_follower_rejects_voter_changes() =>
        Assert.Equal(
            ErrorCode.NotLeaderOrFollower,
            new MachineFixture().Follow().Ask<RemoveRaftVoterResponse>(RemoveVoterRequest(3))!.ErrorCode);

    /// <summary>Responds to the ApiVersions request that the leader sent to the new voter.</summary>
    private static void RespondToApiVersions(MachineFixture replica, int id)
    {
        var asked = Assert.Single(replica.TakeSends<ApiVersionsRequest>());
        Assert.Equal(VoterOf(id).Peer, asked.To);
        replica.Respond(asked, CreateApiVersionsResponse());
    }

    private static ApiVersionsResponse CreateApiVersionsResponse() =>
        new MachineFixture().Ask<ApiVersionsResponse>(new ApiVersionsRequest())!;

    private static AddRaftVoterRequest AddVoterRequest(int id, int timeoutMs = 5000) => new()
    {
        ClusterId = ClusterId,
        TimeoutMs = timeoutMs,
        VoterId = id,
        VoterDirectoryId = KeyOf(id).DirectoryId,
        Listeners = [new() { Name = "QUORUM", Host = "127.0.0.1", Port = (ushort)(9000 + id) }],
    };

    private static RemoveRaftVoterRequest RemoveVoterRequest(int id) =>
        new() { ClusterId = ClusterId, VoterId = id, VoterDirectoryId = KeyOf(id).DirectoryId };
}
