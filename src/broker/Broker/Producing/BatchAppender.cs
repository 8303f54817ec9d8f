using System.Runtime.InteropServices;
using Akka.Actor;
using Milena.Broker.Keys;
using Milena.Broker.Transactions;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Configs;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Protocol.Migrations;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Producing;

/// <summary>The records that a produce request has for one partition.</summary>
internal readonly record struct ProducedBatch(
    RequestContext Context, ProduceRequest Request, Guid TopicId, ProduceRequest.PartitionProduceData Data)
{
    /// <summary>True for a batch of <see cref="RestoreRecordsHandler"/>.</summary>
    public bool KeepsOffsets { get; init; }

    /// <summary>True for a copy of an indexed log. It is taken whole, even with misplaced keys.</summary>
    public bool SkipsKeyCheck { get; init; }

    /// <summary>Whether the batch says that it comes from another log, by a restore or a failback.</summary>
    public bool IsCopy(in RecordBatchHeader header) =>
        KeepsOffsets
        || FailbackReplay.HasReplayProducer(header)
        || Request.TransactionalId?.StartsWith(FailbackReplay.TransactionalIdPrefix, StringComparison.Ordinal) == true;
}

/// <summary>The progress of one partition's append, from the request to the response.</summary>
internal struct PartitionAppend(ProduceResponse.PartitionProduceResponse response)
{
    public readonly ProduceResponse.PartitionProduceResponse Response = response;

    /// <summary>Set if the batch is queued. The task returns the updated state, which supersedes this struct.</summary>
    public Task<PartitionAppend>? Queued;

    /// <summary>Set if the batch was sent to its replica.</summary>
    public ValueTask<AppendOutcome>? Outcome;

    /// <summary>
    /// The leader replica. This and the next two fields are set once a complete batch has been found.
    /// </summary>
    public Replica? Leader;
    public int Bytes;
    public int RecordCount;
}

/// <summary>Checks a batch against the rules of its partition, and sends it to the leader's replica.</summary>
/// <remarks>
/// Most batches are sent at once. A batch is queued while this broker is about to lead, while its transaction is
/// verified, or while schemas are loaded. Later batches queue behind it, so that they keep their order.
/// </remarks>
internal sealed class BatchAppender(
    BrokerContext broker, IRecordSchemas? schemas, TransactionVerification? transactions)
{
    /// <summary>The first Produce version that allows zstd (KIP-110).</summary>
    private const short ZstdVersion = 7;

    private readonly WaitingBatches _waiting = new(broker);
    private readonly SchemaRequirements _requirements = new(broker, schemas);
    private readonly ScheduleTopics _schedules = new();

    /// <summary>
    /// The result of an append attempt. Done means sent or rejected. Otherwise the batch is untouched, and must wait
    /// for earlier batches, for transaction verification, or for schemas.
    /// </summary>
    private enum Attempt { Done, NeedsTurn, NeedsVerification, NeedsSchemas }

    public void Append(in ProducedBatch batch, ref PartitionAppend append)
    {
        var error = broker.FindLeader(batch.TopicId, batch.Data.Index, currentLeaderEpoch: -1, out var leader);
        if (error == ErrorCode.None && ReadOnlyTopics.FindRejectionReason(broker.Image, batch.TopicId) is { } reason)
        {
            RejectBatch(append, ReadOnlyTopics.Error, reason);
            return;
        }

        var queueKey = new WaitingBatches.Key(batch.TopicId, batch.Data.Index);
        if (_waiting.MustWait(queueKey, error))
        {
            append.Queued = EnqueueBatchAsync(queueKey, batch, append);
            return;
        }

        if (error != ErrorCode.None)
        {
            RejectBatch(append, error);
            return;
        }

        // Use a queue per producer, so that other producers do not wait for this transaction.
        queueKey = queueKey with { ProducerId = GetTransactionalProducerId(batch) };
        var isBehindOthers = queueKey.ProducerId >= 0 && _waiting.MustWait(queueKey, ErrorCode.None);
        var attempt = isBehindOthers ? Attempt.NeedsTurn : TryAppend(batch, leader!, ref append);
        if (attempt != Attempt.Done)
        {
            append.Queued = EnqueueBatchAsync(queueKey, batch, append);
        }
    }

    /// <returns>-1 for a batch outside of transactions.</returns>
    private static long GetTransactionalProducerId(in ProducedBatch batch)
    {
        if (batch.Request.TransactionalId is null)
        {
            return -1;
        }

        var hasHeader = RecordBatchHeader.TryRead(batch.Data.Records.Memory.Span, out var header) == ErrorCode.None;
        return hasHeader && header.IsTransactional ? header.ProducerId : -1;
    }

    private async Task<PartitionAppend> EnqueueBatchAsync(
        WaitingBatches.Key queueKey, ProducedBatch batch, PartitionAppend append)
    {
        using var bufferLease = batch.Context.HoldBytes();
        return await _waiting.RunAsync(queueKey, () => AppendQueuedAsync(batch, append));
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
                await transactions!.VerifyAsync(
                    batch.Request.TransactionalId!, append.Leader!, producer, batch.Context.ApiVersion, closed);
            if (error != ErrorCode.None)
            {
                RejectBatch(append, error, message);
                return append;
            }

            attempt = TryAppendToCurrentLeader(batch, ref append);
        }

        if (attempt == Attempt.NeedsSchemas)
        {
            var failure = await schemas!.RefreshAsync(closed);
            if (failure is not null)
            {
                // Producers retry after NOT_ENOUGH_REPLICAS, and it guarantees that nothing was appended.
                RejectBatch(
                    append,
                    ErrorCode.NotEnoughReplicas,
                    $"The schemas of the records cannot be checked now: {failure}");
                return append;
            }

            attempt = TryAppendToCurrentLeader(batch, ref append, hasAllSchemas: true);
        }

        // Checked last, because the transaction may end during either wait.
        if (attempt == Attempt.NeedsVerification)
        {
            RejectBatch(
                append, ErrorCode.InvalidTxnState, "The transaction has ended while its records were on the way.");
        }

        return append;
    }

    /// <summary>Looks the leader up again, because it may change during every wait.</summary>
    private Attempt TryAppendToCurrentLeader(
        in ProducedBatch batch, ref PartitionAppend append, bool hasAllSchemas = false)
    {
        var error = broker.FindLeader(batch.TopicId, batch.Data.Index, currentLeaderEpoch: -1, out var leader);
        if (error != ErrorCode.None)
        {
            return RejectBatch(append, error);
        }

        return TryAppend(batch, leader!, ref append, hasAllSchemas);
    }

    /// <param name="hasAllSchemas">True if all schemas that were registered before the request are loaded.</param>
    private Attempt TryAppend(
        in ProducedBatch batch, Replica leader, ref PartitionAppend append, bool hasAllSchemas = false)
    {
        var (context, request, _, data) = batch;
        // This request owns its buffer, so the batch header may be modified in place.
        var records = MemoryMarshal.AsMemory(data.Records.Memory);
        var error = ProducedRecords.FindBatch(records.Span, out var length, out var message);
        if (error != ErrorCode.None)
        {
            return RejectBatch(append, error, message);
        }

        var bytes = records[..length];
        var hasHeader = RecordBatchHeader.TryRead(bytes.Span, out var header) == ErrorCode.None;
        append.Leader = leader;
        append.Bytes = length;
        append.RecordCount = hasHeader ? header.RecordCount : 0;

        var transactionEntry = Log.AnyTransaction;
        if (hasHeader && header.IsTransactional && transactions is not null)
        {
            if (request.TransactionalId is not { } id
                || context.Check(Operation.Write, Resource.TransactionalId(id)) != ErrorCode.None)
            {
                return RejectBatch(append, ErrorCode.TransactionalIdAuthorizationFailed);
            }

            if (transactions.FindVerifiedEntry(leader, header, context.ApiVersion) is not { } verified)
            {
                return Attempt.NeedsVerification;
            }

            transactionEntry = verified;
        }

        var isZstd = hasHeader && header.Codec == CompressionCodec.Zstd;
        if (isZstd && context.ApiVersion < ZstdVersion && !batch.KeepsOffsets)
        {
            return RejectBatch(
                append, ErrorCode.UnsupportedCompressionType, "Produce requests before version 7 do not know zstd.");
        }

        var restore = RestoringTopics.FindRejectionReason(broker.Image, leader.TopicPartition, leader.Log.LogEndOffset);
        if (restore is not null && !batch.KeepsOffsets)
        {
            return RejectBatch(append, RestoringTopics.Error, restore);
        }

        var settings = leader.Log.Settings;
        if (settings.KeyConditionalOnly && !batch.KeepsOffsets)
        {
            return RejectBatch(
                append,
                ErrorCode.PolicyViolation,
                $"The topic takes only conditional appends ({KeyIndexes.ConditionalOnlySetting}=true).");
        }

        var rules = CreateBatchRules(leader, settings, header, batch, out var schemaCheck);
        byte[]? owner = null;
        if (rules.RecordCheck is ScheduleCheck)
        {
            (error, message) = ScheduleOwners.FindOwner(batch, header, leader.TopicPartition.Topic, out owner);
            if (error != ErrorCode.None)
            {
                return RejectBatch(append, error, message);
            }
        }

        var validation = BatchValidator.Validate(bytes.Span, rules);
        if (!validation.IsValid)
        {
            if (schemaCheck is { MayPassLater: true } && !hasAllSchemas)
            {
                return Attempt.NeedsSchemas;
            }

            return RejectInvalidBatch(append, validation);
        }

        var replacement = validation.Replacement;
        if (owner is not null)
        {
            replacement = ScheduleOwners.WriteOwner((replacement?.Memory ?? bytes).Span, owner, rules);
            validation.Replacement?.Dispose();
        }

        var completion = new AppendCompletion(replacement ?? context.HoldBytes());
        append.Outcome = completion.Task;
        var storedBytes = replacement?.Memory ?? bytes;
        // Several clients default to acks=1. What only the leader has is lost when it is replaced, so they wait too.
        var acks = request.Acks == 0 ? request.Acks : (short)-1;
        var timeoutMs = request.Acks == 1 ? ReplicaActor.Append.ExtendTimeout(request.TimeoutMs) : request.TimeoutMs;
        var command = new ReplicaActor.Append(storedBytes, acks, completion, timeoutMs, Entry: transactionEntry)
        {
            AtOffset = batch.KeepsOffsets ? header.BaseOffset : null,
            OriginalCrc = Release05Replay.ReadOriginalCrc(data.OriginalCrc, header),
        };
        leader.Actor.Tell(command, ActorRefs.NoSender);
        return Attempt.Done;
    }

    /// <summary>
    /// Combines the log's rules with the topic's record checks: schedules, key placement and schemas.
    /// </summary>
    /// <param name="schemaCheck">Null if the topic requires no schemas.</param>
    private BatchRules CreateBatchRules(
        Replica leader,
        LogSettings settings,
        in RecordBatchHeader header,
        in ProducedBatch batch,
        out SchemaCheck? schemaCheck)
    {
        var nowMs = broker.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var rules = settings.Rules(nowMs) with { KeepsOffsets = batch.KeepsOffsets };
        var scheduleTarget = _schedules.TargetsIn(broker.Image).GetValueOrDefault(leader.TopicPartition.Topic);
        schemaCheck = _requirements.CreateCheck(scheduleTarget ?? leader.TopicPartition.Topic, batch.IsCopy(header));

        IRecordCheck? recordCheck = schemaCheck;
        if (scheduleTarget is not null)
        {
            recordCheck = new ScheduleCheck(broker, leader.TopicPartition, scheduleTarget, schemaCheck, header, rules);
        }
        else if (settings.KeyIndex && !batch.SkipsKeyCheck)
        {
            recordCheck = new KeyPlacement(broker.Image, leader.TopicPartition, next: schemaCheck);
        }

        return recordCheck is null ? rules : rules with { RecordCheck = recordCheck };
    }

    private static Attempt RejectInvalidBatch(in PartitionAppend append, in BatchValidation validation)
    {
        foreach (var record in validation.RecordErrors ?? [])
        {
            append.Response.RecordErrors.Add(
                new() { BatchIndex = record.BatchIndex, BatchIndexErrorMessage = record.Message });
        }

        return RejectBatch(append, validation.Error, validation.Message);
    }

    private static Attempt RejectBatch(in PartitionAppend append, ErrorCode error, string? message = null)
    {
        append.Response.ErrorCode = error;
        append.Response.ErrorMessage = message;
        return Attempt.Done;
    }
}
