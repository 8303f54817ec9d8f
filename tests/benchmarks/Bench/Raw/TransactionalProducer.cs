using System.Diagnostics;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Bench.Raw;

/// <summary>
/// Commits transactions of one batch to one partition, with the protocol of Kafka 4: a produce request adds its
/// partition, and each commit starts a new producer epoch.
/// </summary>
/// <remarks>It waits for each response. The connections stay open until it is disposed.</remarks>
internal sealed class TransactionalProducer : IDisposable
{
    /// <summary>The records of a transaction, and its marker.</summary>
    public const int OffsetsPerTransaction = RecordsPerTransaction + 1;

    private const int RecordsPerTransaction = 10;
    private const int ValueBytes = 100;
    private const short ProduceVersion = 12;
    private const short EndTxnVersion = 5;

    private readonly byte[] _batch = BuildBatch();
    private readonly WireClient _leader;
    private readonly WireClient _coordinator;
    private readonly ProduceRequest _produce;
    private readonly EndTxnRequest _commit;

    public TransactionalProducer(
        LoadTarget target, int coordinatorPort, string transactionalId, InitProducerIdResponse identity)
    {
        _leader = new WireClient(LoadTarget.Host, target.Port);
        _coordinator = new WireClient(LoadTarget.Host, coordinatorPort);
        _produce = RepeatedProduce.BuildRequest(target, _batch);
        _produce.TransactionalId = transactionalId;
        _commit = new EndTxnRequest
        {
            TransactionalId = transactionalId,
            ProducerId = identity.ProducerId,
            ProducerEpoch = identity.ProducerEpoch,
            Committed = true,
        };
    }

    /// <exception cref="BenchException">A response has an error.</exception>
    public void CommitTransaction()
    {
        RecordBatchHeader.SetProducer(_batch, _commit.ProducerId, _commit.ProducerEpoch, baseSequence: 0);
        SendUntilAccepted<ProduceResponse>(
            _leader, ApiKey.Produce, ProduceVersion, _produce,
            response => response.Responses[0].PartitionResponses[0].ErrorCode);
        var committed = SendUntilAccepted<EndTxnResponse>(
            _coordinator, ApiKey.EndTxn, EndTxnVersion, _commit, response => response.ErrorCode);
        _commit.ProducerId = committed.ProducerId;
        _commit.ProducerEpoch = committed.ProducerEpoch;
    }

    public void Dispose()
    {
        _leader.Dispose();
        _coordinator.Dispose();
    }

    private static byte[] BuildBatch()
    {
        using var builder = new RecordBatchBuilder
        {
            ProducerId = 0,
            ProducerEpoch = 0,
            BaseSequence = 0,
            IsTransactional = true,
        };
        return RepeatedProduce.FillBatch(builder, RecordsPerTransaction, ValueBytes);
    }

    // A commit is confirmed before its markers are written. Until then, a broker may reject the next transaction.
    private TResponse SendUntilAccepted<TResponse>(
        WireClient client, ApiKey key, short version, IRequestMessage request, Func<TResponse, ErrorCode> readError)
        where TResponse : class, IResponseMessage
    {
        var start = Stopwatch.GetTimestamp();
        while (true)
        {
            var response = client.Ask(key, version, request) as TResponse
                ?? throw new IOException($"The broker closed the connection instead of responding to {key}.");
            var error = readError(response);
            if (error == ErrorCode.None)
            {
                return response;
            }

            if (error != ErrorCode.ConcurrentTransactions || Stopwatch.GetElapsedTime(start) > Wait.Timeout)
            {
                throw new BenchException(
                    $"{key} for {_commit.TransactionalId} failed with {error}.", BenchException.Failed);
            }
        }
    }
}
