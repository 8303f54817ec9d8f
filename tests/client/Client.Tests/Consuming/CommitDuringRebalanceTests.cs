using Milena.Client.Tests.Producing;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

/// <summary>
/// A member starts to rejoin while its commit is in flight. The rejection of the commit arrives before the JoinGroup
/// response with the new generation.
/// </summary>
public sealed class CommitDuringRebalanceTests
{
    private static readonly TopicPartition Partition = new(ModelBrokers.Topic, 0);
    private static readonly ConsumerOptions Options = new()
    {
        Assignors = [Assignor.CooperativeSticky],
        HeartbeatInterval = TimeSpan.FromMilliseconds(20),
        AutoCommitInterval = TimeSpan.Zero,
    };

    private readonly CancellationToken _deadline = Wait.Token();
    private readonly TaskCompletionSource _partitionAssigned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _rejoinSent = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _commitSent = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // These two release the held responses. Their continuations run synchronously, so the client processes the
    // responses in the order in which the test completes them.
    private readonly TaskCompletionSource _releaseCommitError = new();
    private readonly TaskCompletionSource _releaseJoinResponse = new();
    private int _joins;
    private volatile bool _isRebalancing;
    private volatile int _lastCommitGeneration;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rejected_commit_is_retried_in_the_new_generation_for_retained_partitions(bool inTransaction)
    {
        await using var client = MilenaClient.Connect(
            new ModelBrokers(partitions: 1) { OnNonProduceRequest = Respond, DelayResponse = HoldResponse }, "model:1");
        await using var producer = client.CreateProducer(new ProducerOptions { TransactionalId = "id" });
        await using var consumer = client.CreateConsumer<string, int>([ModelBrokers.Topic], "group", Options);
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(_deadline);
        var next = consumer.NextBatchAsync(reading.Token).AsTask();
        await _partitionAssigned.Task.WaitAsync(_deadline);

        var offsets = new Dictionary<TopicPartition, CommittedOffset> { [Partition] = new(5) };
        await using var transaction = await producer.BeginTransactionAsync(_deadline);
        var committing = inTransaction
            ? transaction.AddPositionsAsync(consumer, offsets, _deadline)
            : consumer.CommitAsync(offsets, _deadline);
        await _rejoinSent.Task.WaitAsync(_deadline);
        await RespondToBothAsync();
        await committing;
        Assert.Equal(2, _lastCommitGeneration);
        await reading.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
    }

    [Fact]
    public async Task The_final_commit_of_a_closing_member_is_retried_in_the_new_generation()
    {
        await using var client = MilenaClient.Connect(
            new ModelBrokers(partitions: 1) { OnNonProduceRequest = Respond, DelayResponse = HoldResponse }, "model:1");
        await using var consumer = client.CreateConsumer<string, int>("group", Options);
        consumer.Subscribe([ModelBrokers.Topic], new RebalanceCallbacks
        {
            Revoked = _ =>
                consumer.CommitAsync(new Dictionary<TopicPartition, CommittedOffset> { [Partition] = new(5) }),
        });
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(_deadline);
        var next = consumer.NextBatchAsync(reading.Token).AsTask();
        await _partitionAssigned.Task.WaitAsync(_deadline);
        _isRebalancing = true;
        await _rejoinSent.Task.WaitAsync(_deadline);
        await reading.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);

        var closing = consumer.DisposeAsync();
        await _commitSent.Task.WaitAsync(_deadline);
        await RespondToBothAsync();
        await closing;
        Assert.Equal(2, _lastCommitGeneration);
    }

    private Task RespondToBothAsync() => Task.Run(() =>
    {
        _releaseCommitError.SetResult();
        _releaseJoinResponse.SetResult();
    });

    private Task HoldResponse(IRequestMessage request)
    {
        switch (request)
        {
            case OffsetFetchRequest:
                // The member has its partition. Never return the start offset, so that the member sends no fetch.
                _partitionAssigned.TrySetResult();
                return new TaskCompletionSource().Task;
            case JoinGroupRequest when Volatile.Read(ref _joins) == 2:
                _rejoinSent.TrySetResult();
                return _releaseJoinResponse.Task;
            case OffsetCommitRequest { GenerationIdOrMemberEpoch: 1 } or TxnOffsetCommitRequest { GenerationId: 1 }:
                _isRebalancing = true;
                _commitSent.TrySetResult();
                return _releaseCommitError.Task;
            default:
                return Task.CompletedTask;
        }
    }

    private IResponseMessage? Respond(IRequestMessage request) => request switch
    {
        ApiVersionsRequest =>
            new ApiVersionsResponse
            {
                FinalizedFeatures = [new() { Name = "transaction.version", MaxVersionLevel = 2, MinVersionLevel = 2 }],
            },
        FindCoordinatorRequest => new FindCoordinatorResponse
        {
            Coordinators = [new() { Key = "group", NodeId = 1, Host = "one", Port = 1 }],
        },
        InitProducerIdRequest => new InitProducerIdResponse { ProducerId = 1 },
        EndTxnRequest => new EndTxnResponse { ProducerId = 2 },
        JoinGroupRequest => new JoinGroupResponse
        {
            MemberId = "member",
            Leader = "leader",
            GenerationId = Interlocked.Increment(ref _joins),
            ProtocolName = "cooperative-sticky",
        },
        SyncGroupRequest => new SyncGroupResponse { Assignment = GroupMessages.EncodeAssignment([Partition]) },
        HeartbeatRequest beat =>
            new HeartbeatResponse
            {
                ErrorCode = _isRebalancing && beat.GenerationId == 1 ? ErrorCode.RebalanceInProgress : ErrorCode.None,
            },
        OffsetFetchRequest => new OffsetFetchResponse(),
        OffsetCommitRequest commit =>
            new OffsetCommitResponse
            {
                Topics = [new() { Partitions = [new() { ErrorCode = Commit(commit.GenerationIdOrMemberEpoch) }] }],
            },
        TxnOffsetCommitRequest commit =>
            new TxnOffsetCommitResponse
            {
                Topics = [new() { Partitions = [new() { ErrorCode = Commit(commit.GenerationId) }] }],
            },
        LeaveGroupRequest => new LeaveGroupResponse(),
        _ => null,
    };

    private ErrorCode Commit(int generation)
    {
        _lastCommitGeneration = generation;
        return generation == 2 ? ErrorCode.None : ErrorCode.IllegalGeneration;
    }
}
