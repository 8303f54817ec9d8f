using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Transactions;

/// <summary>
/// Simulates a transactional producer. It retries requests that get no response, and stops when it is fenced.
/// </summary>
/// <param name="bumps">
/// Whether the producer uses version 2 of the transaction protocol, which bumps the epoch after each transaction.
/// </param>
internal sealed class SimulatedProducer(TransactionHarness coordinator, string transactionalId, bool bumps)
{
    private const int TimeoutMs = 60_000;

    private long _producerId = -1;
    private short _epoch = -1;

    public bool IsFenced { get; private set; }

    public (long ProducerId, short Epoch) Identity => (_producerId, _epoch);

    /// <summary>A token by which tests identify the current transaction.</summary>
    public object Transaction { get; private set; } = new();

    public void InitProducerId()
    {
        var request = new InitProducerIdRequest { TransactionalId = transactionalId, TransactionTimeoutMs = TimeoutMs };
        var result = RetryUntilResponse(
            () => coordinator.Ask<InitProducerIdResponse>(request, 4), response => response.ErrorCode);
        Assert.Equal(ErrorCode.None, result.ErrorCode);
        _producerId = result.ProducerId;
        _epoch = result.ProducerEpoch;
        Transaction = new();
    }

    /// <summary>Abandons the current transaction without EndTxn, and continues with a new epoch (KIP-360).</summary>
    public void BumpEpoch()
    {
        if (IsFenced)
        {
            return;
        }

        var request = new InitProducerIdRequest
        {
            TransactionalId = transactionalId,
            TransactionTimeoutMs = TimeoutMs,
            ProducerId = _producerId,
            ProducerEpoch = _epoch
        };
        var result = RetryUntilResponse(
            () => coordinator.Ask<InitProducerIdResponse>(request, 4), response => response.ErrorCode);
        IsFenced = result.ErrorCode == ErrorCode.ProducerFenced;
        if (!IsFenced)
        {
            Assert.Equal(ErrorCode.None, result.ErrorCode);
            Assert.InRange(result.ProducerEpoch, 0, short.MaxValue - 1);
            Assert.NotEqual(Identity, (result.ProducerId, result.ProducerEpoch));
            _producerId = result.ProducerId;
            _epoch = result.ProducerEpoch;
            Transaction = new();
        }
    }

    /// <returns>Whether the record is written.</returns>
    public bool Write(string topic, int partition)
    {
        if (IsFenced)
        {
            return false;
        }

        var request = new AddPartitionsToTxnRequest
        {
            Transactions =
            [
                new()
                {
                    TransactionalId = transactionalId,
                    ProducerId = _producerId,
                    ProducerEpoch = _epoch,
                    Topics = [new() { Name = topic, Partitions = [partition] }]
                }
            ],
        };
        var result = RetryUntilResponse(
            () => coordinator.Ask<AddPartitionsToTxnResponse>(request, (short)(bumps ? 5 : 3)),
            response => response.ResultsByTransaction[0].TopicResults[0].ResultsByPartition[0].PartitionErrorCode);
        var error = result.ResultsByTransaction[0].TopicResults[0].ResultsByPartition[0].PartitionErrorCode;
        IsFenced = error is ErrorCode.ProducerFenced or ErrorCode.InvalidProducerIdMapping;
        Assert.True(IsFenced || error == ErrorCode.None, $"{error}");
        return !IsFenced && coordinator.Partitions.Produce(new(topic, partition), _producerId, _epoch, Transaction);
    }

    /// <returns>The error code of the coordinator's final response, after any retries.</returns>
    public ErrorCode End(bool commit)
    {
        if (IsFenced)
        {
            return ErrorCode.ProducerFenced;
        }

        var request = new EndTxnRequest
        {
            TransactionalId = transactionalId,
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            Committed = commit,
        };
        var result = RetryUntilResponse(
            () => coordinator.Ask<EndTxnResponse>(request, (short)(bumps ? 5 : 4)), response => response.ErrorCode);
        IsFenced = result.ErrorCode is ErrorCode.ProducerFenced or ErrorCode.InvalidProducerIdMapping;
        if (result.ErrorCode == ErrorCode.None)
        {
            if (bumps)
            {
                Assert.True(
                    result.ProducerId != _producerId || result.ProducerEpoch == _epoch + 1,
                    "Each transaction has an epoch of its own.");
                _producerId = result.ProducerId;
                _epoch = result.ProducerEpoch;
            }

            Transaction = new();
        }

        return result.ErrorCode;
    }

    private TResponse RetryUntilResponse<TResponse>(Func<TResponse?> ask, Func<TResponse, ErrorCode> errorOf)
        where TResponse : class, IResponseMessage
    {
        while (true)
        {
            if (ask() is { } response && errorOf(response) != ErrorCode.ConcurrentTransactions)
            {
                return response;
            }

            coordinator.DeliverMarkers();
        }
    }
}
