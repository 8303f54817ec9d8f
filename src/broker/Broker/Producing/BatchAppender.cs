using System.Runtime.InteropServices;
using Akka.Actor;
using Milena.Broker.Keys;
using Milena.Broker.Transactions;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Configs;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Producing;

/// <summary>The records that a produce request has for one partition.</summary>
internal readonly record struct ProducedBatch(RequestContext Context, ProduceRequest Request, Guid TopicId, ProduceRequest.PartitionProduceData Data)
{
    /// <summary>True for a batch of <see cref="RestoreRecordsHandler"/>. Its keys were checked when they were first written.</summary>
    public bool KeepsOffsets { get; init; }
}

/// <summary>The progress of one partition's append, from the request to the response.</summary>
internal struct PartitionAppend(ProduceResponse.PartitionProduceResponse response)
{
    public readonly ProduceResponse.PartitionProduceResponse Response = response;

    /// <summary>Set if the batch is queued. The task's result then replaces this value.</summary>
    public Task<PartitionAppend>? Queued;

    /// <summary>Set if the batch was sent to its replica.</summary>
    public ValueTask<AppendOutcome>? Outcome;

    /// <summary>Set, with the batch's size as received, if there is a whole batch and a leader to take it.</summary>
    public Replica? Leader;
    public int Bytes;
    public int RecordCount;
}

/// <summary>Checks a batch against the rules of its partition, and sends it to the leader's replica.</summary>
/// <remarks>
/// Most batches are sent at once. A batch is queued while this broker is about to lead, while its transaction is verified, or while schemas are
/// loaded. Later batches queue behind it, so that they keep their order.
/// </remarks>
internal sealed class BatchAppender(BrokerContext broker, IRecordSchemas? schemas, TransactionVerification? transactions)
{
    /// <summary>Clients that may send zstd say so by their version (KIP-110).</summary>
    private const short ZstdVersion = 7;

    private readonly WaitingBatches _waiting = new(broker);
    private readonly SchemaRequirements _requirements = new(broker);
    private readonly ScheduleTopics _schedules = new();

    /// <summary>How an attempt to append ends: done (sent or rejected), or with the batch unchanged, because it needs something first.</summary>
    private enum Attempt { Done, NeedsTurn, NeedsVerification, NeedsSchemas }

    public void Append(in ProducedBatch batch, ref PartitionAppend append)
    {
        var error = broker.FindLeader(batch.TopicId, batch.Data.Index, currentLeaderEpoch: -1, out var leader);
        if (error == ErrorCode.None && ReadOnlyTopics.Reason(broker.Image, batch.TopicId) is { } reason)
        {
            Reject(append, ReadOnlyTopics.Error, reason);
            return;
        }

        var queue = new WaitingBatches.Key(batch.TopicId, batch.Data.Index);
        if (_waiting.MustWait(queue, error))
        {
            append.Queued = QueueAsync(queue, batch, append);
            return;
        }

        if (error != ErrorCode.None)
        {
            Reject(append, error);
            return;
        }

        // Use a queue per producer, so that other producers do not wait for this transaction.
        queue = queue with { ProducerId = TransactionalProducerId(batch) };
        var isBehindOthers = queue.ProducerId >= 0 && _waiting.MustWait(queue, ErrorCode.None);
        var attempt = isBehindOthers ? Attempt.NeedsTurn : TryAppend(batch, leader!, ref append);
        if (attempt != Attempt.Done)
        {
            append.Queued = QueueAsync(queue, batch, append);
        }
    }

    /// <returns>-1 for a batch outside of transactions.</returns>
    private static long TransactionalProducerId(in ProducedBatch batch) =>
        batch.Request.TransactionalId is not null && RecordBatchHeader.TryRead(batch.Data.Records.Memory.Span, out var header) == ErrorCode.None
        && header.IsTransactional ? header.ProducerId : -1;

    private async Task<PartitionAppend> QueueAsync(WaitingBatches.Key queue, ProducedBatch batch, PartitionAppend append)
    {
        using var bytes = batch.Context.HoldBytes();
        return await _waiting.RunAsync(queue, () => AppendQueuedAsync(batch, append));
    }

    private async ValueTask<PartitionAppend> AppendQueuedAsync(ProducedBatch batch, PartitionAppend append)
    {
        var closed = batch.Context.Connection.Closed;
        var attempt = TryAppendToCurrentLeader(batch, ref append);
        if (attempt == Attempt.NeedsVerification)
        {
            RecordBatchHeader.TryRead(batch.Data.Records.Memory.Span, out var header);
            var producer = new TransactionalProducer(header.ProducerId, header.ProducerEpoch);
            var (error, message) =
                await transactions!.VerifyAsync(batch.Request.TransactionalId!, append.Leader!, producer, batch.Context.ApiVersion, closed);
            attempt = error == ErrorCode.None ? TryAppendToCurrentLeader(batch, ref append) : Reject(append, error, message);
        }

        if (attempt == Attempt.NeedsSchemas)
        {
            // Producers retry after NOT_ENOUGH_REPLICAS, and it guarantees that nothing was appended.
            attempt = await schemas!.RefreshAsync(closed) is { } failure
                ? Reject(append, ErrorCode.NotEnoughReplicas, $"The schemas of the records cannot be checked now: {failure}")
                : TryAppendToCurrentLeader(batch, ref append, hasAllSchemas: true);
        }

        // Checked last, because the transaction may end during either wait.
        if (attempt == Attempt.NeedsVerification)
        {
            Reject(append, ErrorCode.InvalidTxnState, "The transaction has ended while its records were on the way.");
        }

        return append;
    }

    /// <summary>Looks the leader up again, because it may change during every wait.</summary>
    private Attempt TryAppendToCurrentLeader(in ProducedBatch batch, ref PartitionAppend append, bool hasAllSchemas = false)
    {
        var error = broker.FindLeader(batch.TopicId, batch.Data.Index, currentLeaderEpoch: -1, out var leader);
        return error == ErrorCode.None ? TryAppend(batch, leader!, ref append, hasAllSchemas) : Reject(append, error);
    }

    /// <param name="hasAllSchemas">True if all schemas that were registered before the request are loaded.</param>
    private Attempt TryAppend(in ProducedBatch batch, Replica leader, ref PartitionAppend append, bool hasAllSchemas = false)
    {
        var (context, request, _, data) = batch;
        // The frame is this request's own, so its bytes may be stamped in place.
        var records = MemoryMarshal.AsMemory(data.Records.Memory);
        var error = ProducedRecords.FindBatch(records.Span, out var length, out var message);
        if (error != ErrorCode.None)
        {
            return Reject(append, error, message);
        }

        var bytes = records[..length];
        var hasHeader = RecordBatchHeader.TryRead(bytes.Span, out var header) == ErrorCode.None;
        append.Leader = leader;
        append.Bytes = length;
        append.RecordCount = hasHeader ? header.RecordCount : 0;

        var entry = Log.AnyTransaction;
        if (hasHeader && header.IsTransactional && transactions is not null)
        {
            if (request.TransactionalId is not { } id || context.Check(Operation.Write, Resource.TransactionalId(id)) != ErrorCode.None)
            {
                return Reject(append, ErrorCode.TransactionalIdAuthorizationFailed);
            }

            if (transactions.Find(leader, header, context.ApiVersion) is not { } verified)
            {
                return Attempt.NeedsVerification;
            }

            entry = verified;
        }

        if (context.ApiVersion < ZstdVersion && hasHeader && header.Codec == CompressionCodec.Zstd && !batch.KeepsOffsets)
        {
            return Reject(append, ErrorCode.UnsupportedCompressionType, "Produce requests before version 7 do not know zstd.");
        }

        var settings = leader.Log.Settings;
        if (settings.KeyConditionalOnly && !batch.KeepsOffsets)
        {
            return Reject(append, ErrorCode.PolicyViolation, $"The topic takes only conditional appends ({KeyIndexes.ConditionalOnlySetting}=true).");
        }

        var rules = settings.Rules(broker.Time.GetUtcNow().ToUnixTimeMilliseconds()) with { KeepsOffsets = batch.KeepsOffsets };
        var target = _schedules.TargetsIn(broker.Image).GetValueOrDefault(leader.TopicPartition.Topic);
        var schemaCheck = _requirements.Of(target ?? leader.TopicPartition.Topic) is { } demand ? new SchemaCheck(demand, schemas) : null;
        IRecordCheck? check = target is not null ? new ScheduleCheck(broker, leader.TopicPartition, target, schemaCheck, header, rules)
            : settings.KeyIndex && !batch.KeepsOffsets ? KeyTopics.PlacementOf(broker, leader, next: schemaCheck)
            : schemaCheck;
        var validation = BatchValidator.Validate(bytes.Span, check is null ? rules : rules with { RecordCheck = check });
        if (!validation.IsValid)
        {
            return schemaCheck is { MayPassLater: true } && !hasAllSchemas ? Attempt.NeedsSchemas : Reject(append, validation);
        }

        var completion = new AppendCompletion(validation.Replacement ?? context.HoldBytes());
        append.Outcome = completion.Task;
        leader.Actor.Tell(
            new ReplicaActor.Append(validation.Replacement?.Memory ?? bytes, request.Acks, completion, request.TimeoutMs, Entry: entry)
            {
                AtOffset = batch.KeepsOffsets ? header.BaseOffset : null,
            },
            ActorRefs.NoSender);
        return Attempt.Done;
    }

    private static Attempt Reject(in PartitionAppend append, in BatchValidation validation)
    {
        foreach (var record in validation.RecordErrors ?? [])
        {
            append.Response.RecordErrors.Add(new() { BatchIndex = record.BatchIndex, BatchIndexErrorMessage = record.Message });
        }

        return Reject(append, validation.Error, validation.Message);
    }

    private static Attempt Reject(in PartitionAppend append, ErrorCode error, string? message = null)
    {
        append.Response.ErrorCode = error;
        append.Response.ErrorMessage = message;
        return Attempt.Done;
    }
}
