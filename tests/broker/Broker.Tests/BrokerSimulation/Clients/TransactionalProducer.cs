using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>A producer of the second transaction protocol (KIP-890), whose epoch rises with each transaction.</summary>
/// <remarks>After a method has returned false, call <see cref="InitializeAsync"/>.</remarks>
internal sealed class TransactionalProducer(SimulatedClient client, string transactionalId)
{
    private const int TransactionTimeoutMs = 8000;

    /// <summary>The transaction has timed out, or a late request has raised the epoch.</summary>
    private static readonly ErrorCode[] EndedErrors =
    [
        ErrorCode.InvalidProducerEpoch, ErrorCode.ProducerFenced, ErrorCode.InvalidTxnState,
        ErrorCode.TransactionAbortable,
    ];

    private readonly BrokerRoute _coordinator = client.RouteToTransactionCoordinator(transactionalId);
    private readonly BrokerRoute _groupCoordinator = client.RouteToGroupCoordinator(transactionalId);
    private readonly Dictionary<SimulatedPartition, BrokerRoute> _leaders = [];
    private long _producerId;
    private short _epoch;

    /// <summary>The group whose offsets the transactions commit.</summary>
    public string GroupId => transactionalId;

    /// <summary>Starts as a new instance, which aborts an open transaction.</summary>
    public async Task InitializeAsync()
    {
        var request = new InitProducerIdRequest
        {
            TransactionalId = transactionalId,
            TransactionTimeoutMs = TransactionTimeoutMs,
        };
        var response = await _coordinator.SendAsync(request, response => response.ErrorCode);
        _producerId = response.ProducerId;
        _epoch = response.ProducerEpoch;
    }

    /// <summary>Writes the transaction's only record in that partition.</summary>
    public async Task<bool> TryProduceAsync(SimulatedPartition partition, RecordContent record)
    {
        var builder = new RecordBatchBuilder
        {
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            BaseSequence = 0,
            IsTransactional = true,
        };
        var request =
            partition.CreateProduceRequest(RecordContent.BuildBatch(builder, client.NowMs, record), transactionalId);
        _leaders.TryAdd(partition, client.RouteToLeader(partition));
        return await TrySendAsync(
            _leaders[partition], request, response => SimulatedPartition.ResultOf(response).ErrorCode);
    }

    public Task<bool> TryCommitOffsetAsync(SimulatedPartition partition, long offset)
    {
        var request = new TxnOffsetCommitRequest
        {
            TransactionalId = transactionalId,
            GroupId = GroupId,
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            Topics =
            [
                new()
                {
                    Name = partition.Topic,
                    Partitions = [new() { PartitionIndex = partition.Index, CommittedOffset = offset }],
                },
            ],
        };
        return TrySendAsync(_groupCoordinator, request, response => response.Topics[0].Partitions[0].ErrorCode);
    }

    public async Task<bool> TryEndTransactionAsync(bool commits)
    {
        var request = new EndTxnRequest
        {
            TransactionalId = transactionalId,
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            Committed = commits,
        };
        var response = await _coordinator.SendAsync(request, response => response.ErrorCode, EndedErrors);
        _producerId = response.ProducerId;
        _epoch = response.ProducerEpoch;
        return response.ErrorCode == ErrorCode.None;
    }

    private static async Task<bool> TrySendAsync<TResponse>(
        BrokerRoute route, IRequestMessage<TResponse> request, Func<TResponse, ErrorCode> errorOf)
        where TResponse : class, IResponseMessage =>
        errorOf(await route.SendAsync(request, errorOf, EndedErrors)) == ErrorCode.None;
}
