using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using static Milena.Broker.Tests.Quorum.MachineFixture;

namespace Milena.Broker.Tests.Quorum;

/// <summary>Tests replicas whose logs are on both sides of a forced recovery.</summary>
public sealed class FormerMemberTests
{
    private const int OldEpoch = 7;

    /// <summary>The recovered log's epoch, and the recovery epoch that it records. 0.5.0 has recorded none.</summary>
    public static TheoryData<int, int> Recoveries => new() { { OldEpoch + 1, OldEpoch + 1 }, { 2_000_007, 0 } };

    [Theory]
    [MemberData(nameof(Recoveries))]
    public void A_recovered_replica_rejects_a_former_member_without_naming_or_adopting_an_epoch(
        int newEpoch, int recoveryEpoch)
    {
        var replica = new MachineFixture(log: CreateRecoveredLog(newEpoch, recoveryEpoch));

        var vote = replica.Ask<VoteResponse>(Vote(2, newEpoch + 1, lastOffset: 99, lastEpoch: OldEpoch))!;
        var fetch = replica.Ask<FetchResponse>(Fetch(2, OldEpoch, offset: 1, lastEpoch: OldEpoch))!;
        var begin = replica.Ask<BeginQuorumEpochResponse>(CreateBeginEpochRequest(2, OldEpoch))!;

        Assert.All(
            [vote.ErrorCode, fetch.ErrorCode, begin.ErrorCode],
            error => Assert.Equal(ErrorCode.StaleControllerEpoch, error));
        Assert.Equal(0, vote.Topics.Count + fetch.Responses.Count + begin.Topics.Count);
        Assert.Equal(newEpoch, replica.Machine.Epoch);
    }

    [Theory]
    [MemberData(nameof(Recoveries))]
    public void A_former_member_stops_at_any_request_of_the_recovered_quorum(int newEpoch, int recoveryEpoch)
    {
        var recovered = new MachineFixture(log: CreateRecoveredLog(newEpoch, recoveryEpoch));
        recovered.AdvanceMs(2 * recovered.Settings.ElectionTimeoutMs);
        var begin = CreateBeginEpochRequest(2, newEpoch);
        begin.RecoveryEpoch = recoveryEpoch;
        IRequestMessage[] requests =
        [
            QuorumProbe.CreateRequest(ClusterId, new ReplicaKey(-1, Guid.Empty), 2, [], recovered.Machine.Log.Lineage),
            recovered.TakeSends<VoteRequest>()[0].Request,
            begin,
        ];

        Assert.All(requests, request => AssertStops(replica => replica.Ask<IResponseMessage>(request)));
    }

    [Fact]
    public void A_former_member_stops_at_a_rejection_and_at_a_recovered_epoch_in_a_response()
    {
        FetchResponse[] responses =
        [
            CreateFetchResponse(2, LogLineage.ChooseRecoveryEpoch(OldEpoch, checksum: 0), 0),
            new() { ErrorCode = ErrorCode.StaleControllerEpoch },
        ];

        Assert.All(
            responses,
            response => AssertStops(replica => replica.Respond(replica.TakeSends<FetchRequest>()[0], response)));
    }

    [Fact]
    public void A_replica_with_an_empty_log_follows_the_recovered_quorum()
    {
        var replica = new MachineFixture(voters: 0);
        var begin = CreateBeginEpochRequest(2, 2_000_007);
        begin.RecoveryEpoch = 2_000_007;

        replica.Ask<BeginQuorumEpochResponse>(begin);

        Assert.Equal(2_000_007, replica.Machine.Epoch);
    }

    [Fact]
    public void Survivors_that_recover_on_their_own_are_separated_too()
    {
        var first = LogLineage.ChooseRecoveryEpoch(OldEpoch, checksum: 1);
        var second = LogLineage.ChooseRecoveryEpoch(OldEpoch, checksum: 2);

        Assert.True(new LogLineage(first, LastEpoch: second + 5).IsLeftOutBy(new(second, second)));
    }

    [Fact]
    public void Changed_voters_keep_the_recovery_epoch()
    {
        var voters = VoterSet.Of(VoterOf(1)).WithRecoveryEpoch(9).With(VoterOf(2)).Without(1);

        Assert.Equal(9, VoterSet.FromRecord(voters.ToRecord())!.RecoveryEpoch);
    }

    private static byte[] CreateRecoveredLog(int epoch, int recoveryEpoch)
    {
        var voters = VoterSet.Of(VoterOf(1), VoterOf(2), VoterOf(3)).WithRecoveryEpoch(recoveryEpoch);
        var batch = ControlRecords.ToBatch(nowMs: 0, voters.ToRecord());
        RecordBatchHeader.SetLeaderEpoch(batch, epoch);
        return batch;
    }

    private static void AssertStops(Action<MachineFixture> input)
    {
        var replica = new MachineFixture(log: Batch(epoch: OldEpoch));
        replica.AdvanceMs(0);

        Assert.Throws<FormerMemberException>(() => input(replica));
        Assert.Equal(OldEpoch, replica.Machine.Epoch);
    }
}
