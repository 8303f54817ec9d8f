using Milena.Broker.Handlers;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;

namespace Milena.Broker.Producing;

/// <summary>
/// A Milena-specific API that appends a batch at its original offsets from another log. Offsets that are stored
/// elsewhere, such as key versions, then stay valid.
/// </summary>
/// <remarks>
/// The batch must begin at the log end offset. It is stored and replicated like a produced batch, and its producer id
/// makes retries idempotent. A restore bypasses a topic's restriction to conditional appends, and can move the log
/// start offset. The client therefore needs AlterConfigs as well as Write, since AlterConfigs already lets it lift that
/// restriction and have records deleted.
/// </remarks>
/// <param name="schemas">Null for a broker without a schema registry.</param>
public sealed class RestoreRecordsHandler(BrokerContext broker, IRecordSchemas? schemas = null)
    : ApiHandler<RestoreRecordsRequest>(
        ApiKey.RestoreRecords,
        new(0, 0),
        [new(Operation.AlterConfigs, ResourceType.Topic), new(Operation.Write, ResourceType.Topic)])
{
    private readonly BatchAppender _appender = new(broker, schemas, transactions: null);
    private readonly DeleteRecordsHandler _deletions = new(broker);

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, RestoreRecordsRequest request)
    {
        var (error, message) = await RestorePartitionAsync(context, request);
        broker.LogRejection(context, request.TopicId, error, message);
        return new RestoreRecordsResponse { ErrorCode = error, ErrorMessage = message };
    }

    private async Task<(ErrorCode Error, string? Message)> RestorePartitionAsync(
        RequestContext context, RestoreRecordsRequest request)
    {
        var error = CheckTopic(context, request.TopicId);
        if (error != ErrorCode.None)
        {
            return (error, null);
        }

        error = broker.FindLeader(request.TopicId, request.PartitionIndex, currentLeaderEpoch: -1, out var leader);
        if (error != ErrorCode.None)
        {
            return (error, null);
        }

        if (ReadOnlyTopics.FindRejectionReason(broker.Image, request.TopicId) is { } reason)
        {
            return (ReadOnlyTopics.Error, reason);
        }

        if (request.LogStartOffset > 0)
        {
            error = await _deletions.MoveStartAsync(
                leader!, request.LogStartOffset, request.TimeoutMs, context.Connection.Closed);
        }

        if (error != ErrorCode.None || request.Records.IsEmpty)
        {
            return (error, null);
        }

        return await AppendBatchAsync(context, request, leader!);
    }

    private ErrorCode CheckTopic(RequestContext context, Guid topicId)
    {
        if (broker.Image.FindTopic(topicId) is not { } topic)
        {
            return ErrorCode.UnknownTopicId;
        }

        var error = context.Check(Operation.AlterConfigs, Resource.Topic(topic.Name));
        if (error != ErrorCode.None)
        {
            return error;
        }

        if (TopicNames.IsInternal(topic.Name))
        {
            return ErrorCode.InvalidTopicException;
        }

        return context.Check(Operation.Write, Resource.Topic(topic.Name));
    }

    private async Task<(ErrorCode Error, string? Message)> AppendBatchAsync(
        RequestContext context, RestoreRecordsRequest request, Replica leader)
    {
        // Copy the batch, because it is modified in place, and an in-process client reuses its buffer for retries.
        var records = request.Records.Memory.ToArray();
        if (RecordBatchHeader.TryRead(records, out var header) != ErrorCode.None)
        {
            return (ErrorCode.CorruptMessage, "The records do not begin with a batch.");
        }

        var produce = new ProduceRequest { Acks = -1, TimeoutMs = request.TimeoutMs };
        var data = new ProduceRequest.PartitionProduceData
        {
            Index = request.PartitionIndex,
            Records = new Records(records),
            OriginalCrc = request.OriginalCrc,
        };
        var append = new PartitionAppend(new());
        var batch = new ProducedBatch(context, produce, request.TopicId, data)
        {
            KeepsOffsets = true,
            SkipsKeyCheck = !request.ChecksKeys,
        };
        _appender.Append(batch, ref append);
        if (append.Queued is { } queued)
        {
            append = await queued;
        }

        AppendOutcome outcome;
        if (append.Outcome is { } pending)
        {
            outcome = await pending;
        }
        else
        {
            var recordProblem = append.Response.RecordErrors.FirstOrDefault()?.BatchIndexErrorMessage;
            outcome = AppendOutcome.Failed(append.Response.ErrorCode, recordProblem ?? append.Response.ErrorMessage);
        }

        broker.Replicas.Traffic.Produced(
            leader.TopicPartition.Topic, outcome.Error == ErrorCode.None, append.RecordCount, append.Bytes);
        if (outcome.Error == ErrorCode.None && outcome.BaseOffset != header.BaseOffset)
        {
            return (ErrorCode.OffsetOutOfRange,
                $"The batch has the producer id and sequence of the one at offset {outcome.BaseOffset}.");
        }

        return (outcome.Error, outcome.Message);
    }
}
