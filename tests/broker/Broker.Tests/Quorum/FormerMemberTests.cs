using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using static Milena.Broker.Tests.Quorum.MachineFixture;

namespace Milena.Broker.Tests.Quorum;

/// <summary>Tests replicas whose logs are on both sides of a forced recovery.</summary>
public sealed class FormerMemberTests
{
    private const int OldEpoch = 7;

    private static readonly int NewEpoch = RecoveryEpochs.ChooseNext(OldEpoch, firstNodeId: 1, checksum: 0);

    [Fact]
    public void A_recovered_replica_rejects_a_former_member_without_naming_or_adopting_an_epoch()
    {
        var replica = new MachineFixture(log: Batch(epoch: NewEpoch));

        var vote = replica.Ask<VoteResponse>(Vote(2, NewEpoch + 1, lastOffset: 99, lastEpoch: OldEpoch))!;
        var fetch = replica.Ask<FetchResponse>(Fetch(2, OldEpoch, offset: 1, lastEpoch: OldEpoch))!;
        var begin = replica.Ask<BeginQuorumEpochResponse>(CreateBeginEpochRequest(2, OldEpoch))!;

        Assert.All(
            [vote.ErrorCode, fetch.ErrorCode, begin.ErrorCode],
            error => Assert.Equal(ErrorCode.StaleControllerEpoch, error));
        Assert.Equal(0, vote.Topics.Count + fetch.Responses.Count + begin.Topics.Count);
        Assert.Equal(NewEpoch, replica.Machine.Epoch);
    }

    [Fact]
    public void A_former_member_stops_at_any_message_of_the_recovered_quorum()
    {
        var probe = QuorumProbe.CreateRequest(ClusterId, new ReplicaKey(-1, Guid.Empty), 2, [], NewEpoch);
        Action<MachineFixture>[] inputs =
        [
            replica => replica.Ask<BeginQuorumEpochResponse>(probe),
            replica => replica.Ask<BeginQuorumEpochResponse>(CreateBeginEpochRequest(2, NewEpoch)),
            replica => replica.Ask<VoteResponse>(Vote(2, NewEpoch + 1, lastOffset: 9, lastEpoch: NewEpoch)),
            replica => replica.Respond(replica.TakeSends<FetchRequest>()[0], CreateFetchResponse(2, NewEpoch, 0)),
            replica => replica.Respond(
                replica.TakeSends<FetchRequest>()[0], new FetchResponse { ErrorCode = ErrorCode.StaleControllerEpoch }),
        ];
        foreach (var input in inputs)
        {
            var replica = new MachineFixture(log: Batch(epoch: OldEpoch));
            replica.AdvanceMs(0);

            Assert.Throws<FormerMemberException>(() => input(replica));
            Assert.Equal(OldEpoch, replica.Machine.Epoch);
        }
    }

    [Fact]
    public void A_replica_with_an_empty_log_follows_the_recovered_quorum()
    {
        var replica = new MachineFixture(voters: 0).Follow(leader: 2, NewEpoch);

        Assert.Equal(NewEpoch, replica.Machine.Epoch);
    }

    [Fact]
    public void Survivors_that_recover_on_their_own_are_separated_too()
    {
        var first = RecoveryEpochs.ChooseNext(OldEpoch + 100, firstNodeId: 1, checksum: 499_999);
        var second = RecoveryEpochs.ChooseNext(OldEpoch, firstNodeId: 2, checksum: 0);

        Assert.True(RecoveryEpochs.AreSeparated(first, second));
    }
}
