using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Writes one partition with pipelined requests, and retries each batch until it is acknowledged.</summary>
internal sealed class IdempotentProducer(SimulatedClient client, SimulatedPartition partition)
{
    private const int MaxInFlight = 5;
    private const int MaxBatchRecords = 3;

    /// <summary>How long after a rejection a leader reports no gap in the sequence.</summary>
    private static readonly TimeSpan SequenceGapGrace = TimeSpan.FromSeconds(5);

    private readonly BrokerRoute _leader = client.RouteToLeader(partition);
    private InitProducerIdResponse? _identity;
    private int _nextSequence;

    /// <summary>Sends a random number of batches.</summary>
    /// <param name="onAcknowledged">Gets each record with its offset, as soon as that is known.</param>
    public async Task SendBatchesAsync(Func<RecordContent> createRecord, Action<StoredRecord> onAcknowledged)
    {
        var identity = _identity ??= await RequestProducerIdAsync();

        // A broker takes any sequence from an unknown producer, so nothing may overtake the first batch.
        var batchCount = _nextSequence == 0 ? 1 : client.Random.Next(1, MaxInFlight + 1);
        List<PendingBatch> pending = [];
        while (pending.Count < batchCount)
        {
            pending.Add(CreateBatch(identity, createRecord));
        }

        while (pending.Count > 0)
        {
            var error = await TrySendPendingBatchesAsync(pending, onAcknowledged);
            if (error != ErrorCode.None)
            {
                await _leader.BackOffAsync($"a produce to {partition}: {error}");
            }
        }
    }

    private async Task<InitProducerIdResponse> RequestProducerIdAsync()
    {
        var route = client.RouteToAnyBroker();
        var identity = await route.SendAsync(
            new InitProducerIdRequest { TransactionalId = null }, response => response.ErrorCode);
        route.Disconnect();
        return identity;
    }

    private PendingBatch CreateBatch(InitProducerIdResponse identity, Func<RecordContent> createRecord)
    {
        var recordCount = client.Random.Next(1, MaxBatchRecords + 1);
        var records = Enumerable.Range(0, recordCount).Select(_ => createRecord()).ToArray();
        var builder = new RecordBatchBuilder
        {
            ProducerId = identity.ProducerId,
            ProducerEpoch = identity.ProducerEpoch,
            BaseSequence = _nextSequence,
        };
        _nextSequence += recordCount;
        var batch = RecordContent.BuildBatch(builder, client.NowMs, records);
        return new PendingBatch(records, partition.CreateProduceRequest(batch));
    }

    /// <summary>Sends all batches at once, and removes those that are acknowledged.</summary>
    /// <returns>The first error.</returns>
    private async Task<ErrorCode> TrySendPendingBatchesAsync(
        List<PendingBatch> pending, Action<StoredRecord> onAcknowledged)
    {
        if (await _leader.TryConnectAsync() is not { } connection)
        {
            return ErrorCode.NetworkException;
        }

        var sentAt = client.Process.Loop.Now;
        var responses =
            pending.ConvertAll(batch => connection.TryRequestAsync(batch.Request, BrokerRoute.RequestTimeout));
        foreach (var pendingResponse in responses)
        {
            if (await pendingResponse is not ProduceResponse response)
            {
                return ErrorCode.NetworkException;
            }

            var result = SimulatedPartition.ResultOf(response);
            if (BrokerRoute.IsRetriable(result.ErrorCode))
            {
                await CheckNoGapIsReportedAsync(responses, sentAt);
                return result.ErrorCode;
            }

            if (result.ErrorCode != ErrorCode.None)
            {
                // Real producers give up after this, or send the records again under a new id.
                throw new ViolationException(
                    $"{partition} rejects the batch of {pending[0].Records[0]}, whose predecessors are acknowledged, "
                    + $"with {result.ErrorCode}: {result.ErrorMessage}");
            }

            foreach (var (index, content) in pending[0].Records.Index())
            {
                onAcknowledged(new StoredRecord(result.BaseOffset + index, content));
            }

            pending.RemoveAt(0);
        }

        return ErrorCode.None;
    }

    /// <summary>
    /// The batches behind a rejected one must be retriable too. After a sequence error, librdkafka sends its batches
    /// under a new epoch, and duplicates records.
    /// </summary>
    private async Task CheckNoGapIsReportedAsync(List<Task<IResponseMessage?>> responses, TimeSpan sentAt)
    {
        var errors = (await Task.WhenAll(responses)).OfType<ProduceResponse>()
            .Select(response => SimulatedPartition.ResultOf(response).ErrorCode)
            .ToList();
        var isWithinGrace = client.Process.Loop.Now - sentAt < SequenceGapGrace;
        if (isWithinGrace && errors.Contains(ErrorCode.OutOfOrderSequenceNumber))
        {
            throw new ViolationException($"{partition} responds to pipelined batches with {string.Join(", ", errors)}.");
        }
    }

    private sealed record PendingBatch(RecordContent[] Records, ProduceRequest Request);
}
