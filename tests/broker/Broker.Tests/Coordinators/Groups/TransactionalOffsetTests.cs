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
    private static readonly TransactionalProducer FirstProducer = new(7, 0);
    private static readonly TransactionalProducer SecondProducer = new(8, 0);

    private readonly GroupHarness _harness = new();

    [Fact]
    public void Offsets_are_unstable_until_their_transaction_commits()
    {
        Assert.Equal(ErrorCode.None, Commit(3));
        Assert.Equal(ErrorCode.None, Commit(5, FirstProducer));
        Assert.Equal((3, ErrorCode.None), Fetch());
        Assert.Equal((-1, ErrorCode.UnstableOffsetCommit), Fetch(stable: true));
        _harness.FailOver();
        Assert.Equal((-1, ErrorCode.UnstableOffsetCommit), Fetch(stable: true));
        Assert.Equal(ErrorCode.None, WriteEndMarker(FirstProducer, commit: true));
        Assert.Equal((5, ErrorCode.None), Fetch(stable: true));
        _harness.FailOver();
        Assert.Equal((5, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void Pending_offsets_are_discarded_when_their_topic_is_deleted()
    {
        Assert.Equal(ErrorCode.None, Commit(5, FirstProducer));
        Assert.Equal(1, _harness.DeleteTopics(Topic));
        _harness.FailOver();
        Assert.Equal(ErrorCode.None, WriteEndMarker(FirstProducer, commit: true));
        Assert.Equal((-1, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void Pending_offsets_of_a_recreated_topic_survive_the_cleanup_of_the_deleted_topic()
    {
        _harness.TopicIds[Topic] = Guid.NewGuid();
        Assert.Equal(ErrorCode.None, Commit(3));
        _harness.TopicIds[Topic] = Guid.NewGuid();
        Assert.Equal(ErrorCode.None, Commit(5, FirstProducer));
        _harness.DeleteTopics(Topic);
        Assert.Equal(ErrorCode.None, WriteEndMarker(FirstProducer, commit: true));
        Assert.Equal((5, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void Pending_offsets_are_discarded_when_the_transaction_aborts()
    {
        Assert.Equal(ErrorCode.None, Commit(5, FirstProducer));
        Assert.Equal(ErrorCode.None, WriteEndMarker(FirstProducer, commit: false));
        Assert.Equal((-1, ErrorCode.None), Fetch(stable: true));
        _harness.FailOver();
        Assert.Equal((-1, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void The_last_written_committed_offset_wins_regardless_of_which_transaction_ends_first()
    {
        Commit(5, FirstProducer);
        Commit(6, SecondProducer);
        WriteEndMarker(SecondProducer, commit: true);
        WriteEndMarker(FirstProducer, commit: true);
        Assert.Equal((6, ErrorCode.None), Fetch(stable: true));
        Commit(7, FirstProducer);
        Commit(8, SecondProducer);
        WriteEndMarker(SecondProducer, commit: false);
        WriteEndMarker(FirstProducer, commit: true);
        Assert.Equal((7, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void A_later_non_transactional_commit_wins_over_a_pending_offset()
    {
        Commit(5, FirstProducer);
        Commit(9);
        WriteEndMarker(FirstProducer, commit: true);
        Assert.Equal((9, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void Commits_of_a_fenced_producer_and_markers_of_a_fenced_coordinator_are_rejected()
    {
        Commit(5, FirstProducer);
        Assert.Equal(
            ErrorCode.None, WriteEndMarker(FirstProducer with { Epoch = 1 }, commit: false, coordinatorEpoch: 4));
        Assert.Equal(ErrorCode.InvalidProducerEpoch, Commit(6, FirstProducer));
        _harness.FailOver();
        Assert.Equal(ErrorCode.InvalidProducerEpoch, Commit(6, FirstProducer));
        Assert.Equal(ErrorCode.None, Commit(6, FirstProducer with { Epoch = 1 }));
        Assert.Equal(
            ErrorCode.TransactionCoordinatorFenced,
            WriteEndMarker(FirstProducer with { Epoch = 1 }, commit: true, coordinatorEpoch: 3));
        Assert.Equal((-1, ErrorCode.None), Fetch());
    }

    [Fact]
    public void A_duplicate_marker_does_not_end_the_next_transaction()
    {
        var next = FirstProducer with { Epoch = 1 };
        Commit(5, FirstProducer);
        Assert.Equal(ErrorCode.None, WriteEndMarker(next, commit: true, transactionVersion: 2));
        Assert.Equal(ErrorCode.None, WriteEndMarker(next, commit: true, transactionVersion: 2));
        Commit(9, next);
        Assert.Equal(ErrorCode.InvalidProducerEpoch, WriteEndMarker(next, commit: true, transactionVersion: 2));
        Assert.Equal((-1, ErrorCode.UnstableOffsetCommit), Fetch(stable: true));
        Assert.Equal(ErrorCode.None, WriteEndMarker(next with { Epoch = 2 }, commit: false, transactionVersion: 2));
        Assert.Equal((5, ErrorCode.None), Fetch(stable: true));
    }

    [Fact]
    public void A_transactional_commit_from_a_stale_member_is_rejected()
    {
        Assert.Equal(ErrorCode.IllegalGeneration, Commit(5, FirstProducer, generation: 3));
        Commit(5);
        Assert.Equal(ErrorCode.UnknownMemberId, Commit(5, FirstProducer, generation: 3));
    }

    [Fact]
    public void Committing_a_transaction_does_not_restore_the_offsets_of_a_deleted_group()
    {
        Commit(3);
        Commit(5, FirstProducer);
        Assert.Equal(
            ErrorCode.None,
            _harness.Send(new DeleteGroupsRequest { GroupsNames = [Group] }, 2)
                .GetResponse<DeleteGroupsResponse>()
                .Results[0].ErrorCode);
        WriteEndMarker(FirstProducer, commit: true);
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
        producer: producer).GetResponse<OffsetCommitResponse>().Topics[0].Partitions[0].ErrorCode;

    private ErrorCode WriteEndMarker(
        TransactionalProducer producer, bool commit, int coordinatorEpoch = 0, sbyte transactionVersion = 0) =>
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
            version: 2).GetResponse<WriteTxnMarkersResponse>().Markers[0].Topics[0].Partitions[0].ErrorCode;

    private (long Offset, ErrorCode Error) Fetch(bool stable = false)
    {
        var request = new OffsetFetchRequest
        {
            RequireStable = stable,
            Groups = [new() { GroupId = Group, Topics = [new() { Name = Topic, PartitionIndexes = [0] }] }]
        };
        var partition = _harness.Send(request, 8).GetResponse<OffsetFetchResponse>().Groups[0].Topics[0].Partitions[0];
        return (partition.CommittedOffset, partition.ErrorCode);
    }
}
