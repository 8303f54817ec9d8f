using Milena.Broker.Producing;
using Milena.Metadata.Configs;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Keys;

/// <summary>
/// A Milena-specific API for conditional appends. It appends each batch only if the batch's key has the expected
/// version, and the batch passes the same validation as in Produce.
/// </summary>
/// <param name="schemas">Null for a broker without a schema registry.</param>
public sealed class AppendToKeysHandler(BrokerContext broker, IRecordSchemas? schemas = null)
    : ApiHandler<AppendToKeysRequest>(ApiKey.AppendToKeys, new(0, 0), [new(Operation.Write, ResourceType.Topic)])
{
    private readonly SchemaRequirements _requirements = new(broker, schemas);

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, AppendToKeysRequest request)
    {
        if (request.Appends.Count > KeyIndexes.MaxAppendsPerRequest)
        {
            throw new CloseConnectionException(
                $"a request has {request.Appends.Count} conditional appends, and the limit is {KeyIndexes.MaxAppendsPerRequest}");
        }

        var image = broker.Image;

        // Start all appends before awaiting any, so that they share writes and commits.
        var pendingAppends = request.Appends.ConvertAll(append => AppendBatchAsync(context, append, request.TimeoutMs));
        var response = new AppendToKeysResponse();
        foreach (var (append, pending) in request.Appends.Zip(pendingAppends))
        {
            var result = await pending;
            broker.LogRejection(context, append.TopicId, result.Error, result.Message);
            var hasVersion = result.Error is ErrorCode.None or KeyIndexes.Conflict;
            var log = hasVersion ? KeyTopics.FindHistory(image, append.TopicId)?.Version : null;
            response.Results.Add(CreateResult(result, log.GetValueOrDefault()));
        }

        return response;
    }

    private static AppendToKeysResponse.KeyAppendResult CreateResult(KeyResult result, LogVersion log) => new()
    {
        ErrorCode = result.Error,
        ErrorMessage = result.Message,
        Version = result.Version,
        LogId = log.LogId,
        ForkId = log.ForkId,
        HasOtherCount = result.Difference == AppendDifference.RecordCount,
        HasOtherValues = result.Difference == AppendDifference.ValueBytes,
    };

    private bool IsVersionLost(AppendToKeysRequest.KeyAppend append)
    {
        if (append.LogId == Guid.Empty || KeyTopics.FindHistory(broker.Image, append.TopicId) is not { } history)
        {
            return false;
        }

        var divergence = history.FindDivergence(append.PartitionIndex, new LogVersion(append.LogId, append.ForkId));
        return divergence is { } firstLostOffset && append.ExpectedVersion >= firstLostOffset;
    }

    private static string? FindProblem(AppendToKeysRequest.KeyAppend append, ReadOnlySpan<byte> batch)
    {
        if (append.ExpectedVersion < KeyVersion.Any)
        {
            return $"The expected version {append.ExpectedVersion} is below {KeyVersion.Any}.";
        }

        if (RecordBatchHeader.TryRead(batch, out var header) != ErrorCode.None)
        {
            // The validator reports a header that cannot be read.
            return null;
        }

        if (header.HasProducerId || header.IsTransactional)
        {
            return "A conditional append has no producer id, and is in no transaction.";
        }

        return KeyIndexes.CheckLimits(keyBytes: 0, header.RecordCount);
    }

    private async Task<KeyResult> AppendBatchAsync(
        RequestContext context, AppendToKeysRequest.KeyAppend append, int timeoutMs)
    {
        if (KeyTopics.FindLeader(
            broker, context, Operation.Write, append.TopicId, append.PartitionIndex, out var failure) is not { } leader)
        {
            return failure;
        }

        var topic = leader.TopicPartition.Topic;
        if (TopicNames.IsInternal(topic))
        {
            return new KeyResult(
                ErrorCode.InvalidTopicException, $"The topic {topic} is internal: only the broker writes it.");
        }

        if (ReadOnlyTopics.FindRejectionReason(broker.Image, append.TopicId) is { } reason)
        {
            return new KeyResult(ReadOnlyTopics.Error, reason);
        }

        var restore = RestoringTopics.FindRejectionReason(broker.Image, leader.TopicPartition, leader.Log.LogEndOffset);
        if (restore is not null)
        {
            return new KeyResult(RestoringTopics.Error, restore);
        }

        var validatedAppend = ValidateBatch(leader, append, out failure, out var needsSchemas);
        if (needsSchemas)
        {
            if (await schemas!.RefreshAsync(context.Connection.Closed) is { } problem)
            {
                return new KeyResult(
                    ErrorCode.NotEnoughReplicas, $"The schemas of the records cannot be checked now: {problem}");
            }

            validatedAppend = ValidateBatch(leader, append, out failure, out _);
        }

        var result = failure;
        if (validatedAppend is not null)
        {
            result = await broker.Replicas.Keys.AppendAsync(leader, validatedAppend, timeoutMs);
        }

        if (result.Error != KeyIndexes.Conflict)
        {
            broker.Replicas.Traffic.Produced(
                leader.TopicPartition.Topic,
                result.Error == ErrorCode.None,
                validatedAppend?.RecordCount ?? 0,
                append.Records.Length);
        }

        return result;
    }

    /// <param name="needsSchemas">Whether the batch may pass once this broker has read the latest schemas.</param>
    /// <returns>Null if the batch is rejected.</returns>
    private KeyAppend? ValidateBatch(
        Replica leader, AppendToKeysRequest.KeyAppend append, out KeyResult failure, out bool needsSchemas)
    {
        needsSchemas = false;
        if (FindProblem(append, append.Records.Memory.Span) is { } problem)
        {
            failure = new KeyResult(ErrorCode.InvalidRecord, problem);
            return null;
        }

        // Copy the batch, because it is modified in place, and an in-process client reuses its buffer for retries.
        var batch = append.Records.Memory.ToArray();
        var schemaCheck = _requirements.CreateCheck(leader.TopicPartition.Topic);
        var keyCheck = new OneKey(new KeyPlacement(broker.Image, leader.TopicPartition), schemaCheck);
        var rules = leader.Log.Settings.Rules(broker.Time.GetUtcNow().ToUnixTimeMilliseconds());
        var validation = BatchValidator.Validate(batch, rules with { RecordCheck = keyCheck });
        using var recompressed = validation.Replacement;
        var message = validation.RecordErrors is [var firstError, ..] ? firstError.Message : validation.Message;
        failure = new KeyResult(validation.Error, message);
        if (!validation.IsValid)
        {
            needsSchemas = schemaCheck is { MayPassLater: true };
            return null;
        }

        var storedBatch = recompressed?.Span.ToArray() ?? batch;
        return new KeyAppend(
            storedBatch,
            validation.RecordCount,
            keyCheck.Key!.Value,
            keyCheck.AppendId,
            append.IsIdNew,
            append.ExpectedVersion)
        {
            IsVersionLost = IsVersionLost(append),
        };
    }

    /// <summary>
    /// Checks that all records of a batch have the same key. Captures that key, and the last record's append id.
    /// </summary>
    private sealed class OneKey(KeyPlacement placement, IRecordCheck? next) : IRecordCheck
    {
        public KeyHash? Key { get; private set; }

        public KeyHash? AppendId { get; private set; }

        public string? FindProblem(in RecordView record)
        {
            var hash = KeyHash.Of(record.Key);
            if (record.HasKey)
            {
                Key ??= hash;
            }

            if (!record.HasKey || Key != hash || AppendId is not null)
            {
                return $"All records of an append must have the same key, and only the last may have the header {KeyIndexes.AppendIdHeader}.";
            }

            var id = KeyBatches.AppendIdOf(record);
            AppendId = id.IsEmpty ? null : hash.WithAppendId(id);
            return KeyIndexes.CheckLimits(keyBytes: 0, appendIdBytes: id.Length)
                ?? placement.FindProblem(record.Key) ?? next?.FindProblem(record);
        }
    }
}
