using Milena.Coordinators.Groups.Offsets;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>Offsets that are committed in a producer's transaction.</summary>
public sealed class TransactionalOffsetTests
{
    private const string Group = "copiers";
    private const string Topic = "orders";
    private static readonly TransactionalProducer First = new(7, 0);
    private static readonly TransactionalProducer Second = new(8, 0);

    private readonly GroupHarness _harness = new();

    [Fact]
    public void They_count_when_the_transaction_is_committed_and_until_then_stable_offsets_are_not_to_be_had()
    {
        Assert.Equal(ErrorCode.None, Commit(3));
        Assert.Equal(ErrorCode.None, Commit(5, First));
        Assert.Equal((3, ErrorCode.None), Fetch());
        Assert.Equal((-1, ErrorCode.UnstableOffsetCommit), Fetch(stable: true));
        _harness.FailOver();
        Assert.Equal((-1, ErrorCode.UnstableOffsetCommit), Fetch(stable: true));
        Assert.Equal(ErrorCode.None, End(First, commit: true));
        Assert.Equal((5, ErrorCode.None), Fetch(stable: true));
        _harness.FailOver();
        Assert.Equal((5, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void They_never_count_when_their_topic_is_deleted_before_the_commit()
    {
        Assert.Equal(ErrorCode.None, Commit(5, First));
        Assert.Equal(1, _harness.DeleteTopics(new DeletedTopic(Topic)));
        _harness.FailOver();
        Assert.Equal(ErrorCode.None, End(First, commit: true));
        Assert.Equal((-1, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void Those_of_a_new_topic_count_although_the_offsets_of_its_namesake_are_removed_later()
    {
        var former = _harness.TopicIds[Topic] = Guid.NewGuid();
        Assert.Equal(ErrorCode.None, Commit(3));
        _harness.TopicIds[Topic] = Guid.NewGuid();
        Assert.Equal(ErrorCode.None, Commit(5, First));
        _harness.DeleteTopics(new DeletedTopic(Topic, former));
        Assert.Equal(ErrorCode.None, End(First, commit: true));
        Assert.Equal((5, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void They_never_count_when_the_transaction_is_aborted()
    {
        Assert.Equal(ErrorCode.None, Commit(5, First));
        Assert.Equal(ErrorCode.None, End(First, commit: false));
        Assert.Equal((-1, ErrorCode.None), Fetch(stable: true));
        _harness.FailOver();
        Assert.Equal((-1, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void Of_two_transactions_the_one_that_wrote_last_counts_whichever_ends_first()
    {
        Commit(5, First);
        Commit(6, Second);
        End(Second, commit: true);
        End(First, commit: true);
        Assert.Equal((6, ErrorCode.None), Fetch(stable: true));
        Commit(7, First);
        Commit(8, Second);
        End(Second, commit: false);
        End(First, commit: true);
        Assert.Equal((7, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void A_later_commit_outside_of_transactions_counts_more()
    {
        Commit(5, First);
        Commit(9);
        End(First, commit: true);
        Assert.Equal((9, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void A_producer_that_is_fenced_commits_nothing_and_a_coordinator_that_is_replaced_ends_nothing()
    {
        Commit(5, First);
        Assert.Equal(ErrorCode.None, End(First with { Epoch = 1 }, commit: false, coordinatorEpoch: 4));
        Assert.Equal(ErrorCode.InvalidProducerEpoch, Commit(6, First));
        _harness.FailOver();
        Assert.Equal(ErrorCode.InvalidProducerEpoch, Commit(6, First));
        Assert.Equal(ErrorCode.None, Commit(6, First with { Epoch = 1 }));
        Assert.Equal(
            ErrorCode.TransactionCoordinatorFenced, End(First with { Epoch = 1 }, commit: true, coordinatorEpoch: 3));
        Assert.Equal((-1, ErrorCode.None), Fetch());
    }

    [Fact]
    public void A_marker_that_comes_twice_does_not_end_the_next_transaction()
    {
        var next = First with { Epoch = 1 };
        Commit(5, First);
        Assert.Equal(ErrorCode.None, End(next, commit: true, transactionVersion: 2));
        Assert.Equal(ErrorCode.None, End(next, commit: true, transactionVersion: 2));
        Commit(9, next);
        Assert.Equal(ErrorCode.InvalidProducerEpoch, End(next, commit: true, transactionVersion: 2));
        Assert.Equal((-1, ErrorCode.UnstableOffsetCommit), Fetch(stable: true));
        Assert.Equal(ErrorCode.None, End(next with { Epoch = 2 }, commit: false, transactionVersion: 2));
        Assert.Equal((5, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void A_member_of_an_earlier_generation_commits_nothing()
    {
        Assert.Equal(ErrorCode.IllegalGeneration, Commit(5, First, generation: 3));
        Commit(5);
        Assert.Equal(ErrorCode.UnknownMemberId, Commit(5, First, generation: 3));
    }

    [Fact]
    public void They_do_not_bring_back_a_group_that_was_deleted()
    {
        Commit(3);
        Commit(5, First);
        Assert.Equal(
            ErrorCode.None,
            _harness.Send(new DeleteGroupsRequest { GroupsNames = [Group] }, 2)
                .Respond<DeleteGroupsResponse>()
                .Results[0].ErrorCode);
        End(First, commit: true);
        Assert.Equal((-1, ErrorCode.None), Fetch(stable: true));
        _harness.FailOver();
        Assert.Equal((-1, ErrorCode.None), Fetch(stable: true));
    }

    private ErrorCode Commit(long offset, TransactionalProducer? producer = null, int generation = -1) => _harness.Send(
        new OffsetCommitRequest
        {
            GroupId = Group,
            GenerationIdOrMemberEpoch = generation,
            MemberId = generation < 0 ? "" : "member",
            Topics = [new() { Name = Topic, Partitions = [new() { PartitionIndex = 0, CommittedOffset = offset }] }],
        },
        version: 8,
        producer: producer).Respond<OffsetCommitResponse>().Topics[0].Partitions[0].ErrorCode;

    private ErrorCode End(TransactionalProducer producer, bool commit, int coordinatorEpoch = 0, sbyte transactionVersion = 0) =>
        _harness.Send(
            new WriteTxnMarkersRequest
            {
                Markers =
                [
                    new()
                    {
                        ProducerId = producer.Id,
                        ProducerEpoch = producer.Epoch,
                        TransactionResult = commit,
                        CoordinatorEpoch = coordinatorEpoch,
                        TransactionVersion = transactionVersion
                    }
                ],
            },
            version: 2).Respond<WriteTxnMarkersResponse>().Markers[0].Topics[0].Partitions[0].ErrorCode;

    private (long Offset, ErrorCode Error) Fetch(bool stable = false)
    {
        var request = new OffsetFetchRequest
        {
            RequireStable = stable,
            Groups = [new() { GroupId = Group, Topics = [new() { Name = Topic, PartitionIndexes = [0] }] }]
        };
        var partition = _harness.Send(request, 8).Respond<OffsetFetchResponse>().Groups[0].Topics[0].Partitions[0];
        return (partition.CommittedOffset, partition.ErrorCode);
    }
}
