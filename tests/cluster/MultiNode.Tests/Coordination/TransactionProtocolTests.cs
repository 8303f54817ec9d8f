using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Coordination;

/// <summary>
/// Tests both versions of the transaction protocol, and the admin APIs, with raw requests. The client library in the
/// other tests uses only version 1.
/// </summary>
public sealed class TransactionProtocolTests(TransactionTests.Nodes nodes) : IClassFixture<TransactionTests.Nodes>
{
    /// <summary>A producer as the coordinator knows it.</summary>
    private sealed record Producer(int Coordinator, string TransactionalId, long Id, short Epoch);

    [Fact]
    public async Task A_new_cluster_bumps_the_epoch_per_transaction_and_adds_partitions_implicitly()
    {
        var topic = nodes.CreateTopic(partitions: 1);
        var producer = await InitProducerAsync();
        Assert.Equal(ErrorCode.None, Produce(producer, topic, version: 12, sequence: 0));
        var described = Describe(producer);
        Assert.Equal(("Ongoing", topic), (described.TransactionState, Assert.Single(described.Topics).Topic));
        var committed = EndTransaction(producer, commit: true);
        Assert.Equal(
            (ErrorCode.None, producer.Id, producer.Epoch + 1),
            (committed.ErrorCode, committed.ProducerId, committed.ProducerEpoch));
        await nodes.Cluster.WhenAsync(() => Describe(producer).TransactionState == "CompleteCommit");
        // Simulate a retry after a lost EndTxn response, then a late record from the completed transaction.
        Assert.Equal(
            (ErrorCode.None, committed.ProducerEpoch),
            (EndTransaction(producer, commit: true).ErrorCode, EndTransaction(producer, commit: true).ProducerEpoch));
        Assert.Equal(ErrorCode.InvalidProducerEpoch, Produce(producer, topic, version: 12, sequence: 1));
        var next = producer with { Epoch = committed.ProducerEpoch };
        Assert.Equal(ErrorCode.None, Produce(next, topic, version: 12, sequence: 0));
        Assert.Equal(ErrorCode.None, EndTransaction(next, commit: false).ErrorCode);
    }

    [Theory]
    [InlineData(11, ErrorCode.TransactionAbortable)]
    [InlineData(9, ErrorCode.InvalidTxnState)]
    public async Task An_older_client_must_add_a_partition_before_producing_to_it(short version, ErrorCode expected)
    {
        var topic = nodes.CreateTopic(partitions: 1);
        var producer = await InitProducerAsync();
        Assert.Equal(expected, Produce(producer, topic, version, sequence: 0));
        Assert.Equal(ErrorCode.None, AddPartition(producer, topic));
        Assert.Equal(ErrorCode.None, Produce(producer, topic, version, sequence: 0));
    }

    [Fact]
    public async Task An_administrator_finds_a_transaction_that_hangs_and_ends_it()
    {
        var topic = nodes.CreateTopic(partitions: 1);
        var producer = await InitProducerAsync();
        Assert.Equal(ErrorCode.None, Produce(producer, topic, version: 12, sequence: 0));
        var leader = LeaderOf(topic);
        Assert.Equal(0, DescribeActiveProducer().CurrentTxnStartOffset);
        var listed = nodes.Cluster.Ask<ListTransactionsResponse>(
            producer.Coordinator, ApiKey.ListTransactions, 2, new ListTransactionsRequest
            {
                StateFilters = ["Ongoing", "Lost"],
                ProducerIdFilters = [producer.Id],
                TransactionalIdPattern = "pay.*",
            });
        Assert.Equal(
            (ErrorCode.None, "Lost", producer.TransactionalId),
            (listed.ErrorCode, Assert.Single(listed.UnknownStateFilters),
                Assert.Single(listed.TransactionStates).TransactionalId));
        var written = nodes.Cluster.Ask<WriteTxnMarkersResponse>(
            leader, ApiKey.WriteTxnMarkers, 1, new WriteTxnMarkersRequest
            {
                Markers =
                [
                    new()
                    {
                        ProducerId = producer.Id,
                        ProducerEpoch = producer.Epoch,
                        Topics = [new() { Name = topic, PartitionIndexes = [0] }],
                    },
                ],
            });
        Assert.Equal(ErrorCode.None, written.Markers[0].Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(-1, DescribeActiveProducer().CurrentTxnStartOffset);

        DescribeProducersResponse.ProducerState DescribeActiveProducer() =>
            nodes.Cluster.Ask<DescribeProducersResponse>(
                leader, ApiKey.DescribeProducers, 0,
                new DescribeProducersRequest
                {
                    Topics = [new() { Name = topic, PartitionIndexes = [0] }]
                }).Topics[0].Partitions[0].ActiveProducers.Single();
    }

    private async Task<Producer> InitProducerAsync()
    {
        var id = $"payer-{Guid.NewGuid():N}";
        var coordinator = -1;
        InitProducerIdResponse? initiated = null;
        await Wait.UntilAsync(
            () =>
            {
                coordinator = nodes.Cluster.Ask<FindCoordinatorResponse>(
                    1,
                    ApiKey.FindCoordinator,
                    4,
                    new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = [id] }).Coordinators[0].NodeId;
                initiated = coordinator < 0 ? null : nodes.Cluster.Ask<InitProducerIdResponse>(
                    coordinator,
                    ApiKey.InitProducerId,
                    5,
                    new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 600_000 });
                return initiated?.ErrorCode == ErrorCode.None;
            },
            () => "the coordinator gives out a producer id");
        return new(coordinator, id, initiated!.ProducerId, initiated.ProducerEpoch);
    }

    private int LeaderOf(string topic) => nodes.Cluster.Describe(1, topic).LeaderId;

    private ErrorCode Produce(Producer producer, string topic, short version, int sequence)
    {
        using var builder = new RecordBatchBuilder
        {
            ProducerId = producer.Id,
            ProducerEpoch = producer.Epoch,
            BaseSequence = sequence,
            IsTransactional = true
        };
        builder.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, "value"u8.ToArray());
        return nodes.Cluster.Ask<ProduceResponse>(LeaderOf(topic), ApiKey.Produce, version, new ProduceRequest
        {
            TransactionalId = producer.TransactionalId,
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData =
            [
                new() { Name = topic, PartitionData = [new() { Index = 0, Records = new Records(builder.Build()) }] },
            ],
        }).Responses[0].PartitionResponses[0].ErrorCode;
    }

    private ErrorCode AddPartition(Producer producer, string topic) =>
        nodes.Cluster.Ask<AddPartitionsToTxnResponse>(
            producer.Coordinator, ApiKey.AddPartitionsToTxn, 3, new AddPartitionsToTxnRequest
            {
                V3AndBelowTransactionalId = producer.TransactionalId,
                V3AndBelowProducerId = producer.Id,
                V3AndBelowProducerEpoch = producer.Epoch,
                V3AndBelowTopics = [new() { Name = topic, Partitions = [0] }],
            }).ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode;

    private EndTxnResponse EndTransaction(Producer producer, bool commit) =>
        nodes.Cluster.Ask<EndTxnResponse>(producer.Coordinator, ApiKey.EndTxn, 5, new EndTxnRequest
        {
            TransactionalId = producer.TransactionalId,
            ProducerId = producer.Id,
            ProducerEpoch = producer.Epoch,
            Committed = commit,
        });

    private DescribeTransactionsResponse.TransactionStateStruct Describe(Producer producer) =>
        nodes.Cluster.Ask<DescribeTransactionsResponse>(
            producer.Coordinator, ApiKey.DescribeTransactions, 0,
            new DescribeTransactionsRequest { TransactionalIds = [producer.TransactionalId] }).TransactionStates[0];
}
