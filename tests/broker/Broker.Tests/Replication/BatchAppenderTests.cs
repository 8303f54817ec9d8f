using Akka.Actor;
using Milena.Broker.Producing;
using Milena.Broker.Transactions;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Batches that are queued while the broker loads the schemas that they name.</summary>
public sealed class BatchAppenderTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);
    private readonly SlowSchemas _schemas = new();

    [Fact]
    public async Task Batches_that_wait_for_schemas_are_appended_in_their_order()
    {
        await using var cluster = await StartAsync();
        var handler = new ProduceHandler(cluster.Nodes[1].Context, _schemas);
        var first = ProduceAsync(handler, Batches.Plain(records: 3));
        await _schemas.Refreshing.Task.InTime();
        var second = ProduceAsync(handler, Batches.Plain());
        _schemas.Refreshed.SetResult(null);
        Assert.Equal([(ErrorCode.None, 0), (ErrorCode.None, 3)], await Task.WhenAll(first, second));
    }

    [Fact]
    public async Task A_batch_whose_schemas_cannot_be_loaded_gets_a_retriable_error_and_is_not_appended()
    {
        await using var cluster = await StartAsync();
        _schemas.Refreshed.SetResult("the registry is unavailable");
        var outcome = await ProduceAsync(new ProduceHandler(cluster.Nodes[1].Context, _schemas), Batches.Plain());
        Assert.Equal((ErrorCode.NotEnoughReplicas, -1), outcome);
        Assert.Equal(0, await cluster.Nodes[1].BarrierAsync(Orders));
    }

    [Fact]
    public async Task A_batch_whose_transaction_ends_while_schemas_are_loaded_is_rejected()
    {
        const long Producer = 7;
        await using var cluster = await StartAsync();
        var node = cluster.Nodes[1];
        await cluster.AppendAsync(Orders, Batches.Idempotent(Producer, epoch: 0, sequence: 0, transactional: true));
        // The transaction is open in the log, so no coordinator is asked.
        var handler =
            new ProduceHandler(node.Context, _schemas, new TransactionVerification(node.Context, null!, null!, null!));
        var outcome = ProduceAsync(
            handler, Batches.Idempotent(Producer, epoch: 0, sequence: 1, transactional: true), "transaction");
        await _schemas.Refreshing.Task.InTime();
        var abort = new ReplicaActor.Append(
            Batches.Marker(Producer, epoch: 0, commit: false),
            Acks: 0,
            new AppendCompletion(),
            Origin: AppendOrigin.Coordinator);
        node.Find(Orders)!.Actor.Tell(abort, ActorRefs.NoSender);
        Assert.Equal(2, await node.BarrierAsync(Orders));
        _schemas.Refreshed.SetResult(null);
        Assert.Equal((ErrorCode.InvalidTxnState, -1), await outcome);
    }

    private static async Task<TestCluster> StartAsync()
    {
        var cluster = TestCluster.Start();
        cluster.Controller.Configure(Orders.Topic, "confluent.value.schema.validation", "true");
        await cluster.WhenAsync("broker 1 leads", () => cluster.Nodes[1].Find(Orders) is { Leadership.IsLeader: true });
        return cluster;
    }

    private static async Task<(ErrorCode Error, long BaseOffset)> ProduceAsync(
        ProduceHandler handler, byte[] batch, string? transactionalId = null)
    {
        var request = new ProduceRequest
        {
            TransactionalId = transactionalId,
            Acks = 1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = Orders.Topic, PartitionData = [new() { Records = new Records(batch) }] }],
        };
        var response = (ProduceResponse)(await handler.HandleAsync(
            TestNode.CreateRequestContext(ApiKey.Produce, version: 12), request)
            .AsTask()
            .InTime())!;
        var partition = response.Responses[0].PartitionResponses[0];
        return (partition.ErrorCode, partition.BaseOffset);
    }

    /// <summary>
    /// Knows no schema until the test ends the refresh, and all schemas after a refresh that succeeded.
    /// </summary>
    private sealed class SlowSchemas : IRecordSchemas
    {
        public TaskCompletionSource Refreshing { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<string?> Refreshed { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public string? FindProblem(
            SchemaRequirement demand, ReadOnlySpan<byte> header, ReadOnlySpan<byte> data, out bool mayPassLater)
        {
            mayPassLater = Refreshed.Task is not { IsCompleted: true, Result: null };
            return mayPassLater ? "The schema is unknown." : null;
        }

        public Task<string?> RefreshAsync(CancellationToken cancellation)
        {
            Refreshing.TrySetResult();
            return Refreshed.Task;
        }
    }
}
