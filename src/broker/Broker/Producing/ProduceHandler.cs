using Milena.Broker.Transactions;
using Milena.Model;
using Milena.Network;
using Milena.Platform;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;

namespace Milena.Broker.Producing;

/// <summary>
/// Appends record batches in four stages: authorize, validate, append, respond. The first three run on the connection's
/// thread, so a batch is with its replica, or queued for it, before the next request is read.
/// </summary>
/// <param name="schemas">
/// Null for a broker without a schema registry: topics that require schemas then reject all records.
/// </param>
/// <param name="transactions">Null for a broker that appends transactional batches without verification.</param>
public sealed class ProduceHandler(
    BrokerContext broker, IRecordSchemas? schemas = null, TransactionVerification? transactions = null)
    : ApiHandler<ProduceRequest>(
        ApiKey.Produce,
        new(3, 13),
        [new(Operation.Write, ResourceType.Topic), new(Operation.Write, ResourceType.TransactionalId)])
{
    private const short LeaderHintVersion = 10;
    private const int MaxLoggedReasonsPerBatch = 100;

    private readonly BatchAppender _appender = new(broker, schemas, transactions);

    /// <summary>A topic of a request, looked up and authorized once for all of its partitions.</summary>
    /// <param name="Id">
    /// Used instead of the name from here on: a waiting batch must not land in a new topic of the same name.
    /// </param>
    private readonly record struct Topic(string Name, Guid Id, ErrorCode AuthorizationError, ErrorCode LookupError);

    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ProduceRequest request)
    {
        var response = new ProduceResponse();
        var appends = new List<PartitionAppend>(CountPartitions(request));
        foreach (var topicData in request.TopicData)
        {
            var topicResponse = new ProduceResponse.TopicProduceResponse
            {
                Name = topicData.Name,
                TopicId = topicData.TopicId,
            };
            var topic = AuthorizeTopic(context, topicData);
            foreach (var partition in topicData.PartitionData)
            {
                var (error, message) = ValidatePartition(request, topic, partition);
                var append = new PartitionAppend(
                    new() { Index = partition.Index, BaseOffset = -1, ErrorCode = error, ErrorMessage = message });
                if (error == ErrorCode.None)
                {
                    _appender.Append(new ProducedBatch(context, request, topic.Id, partition), ref append);
                }

                topicResponse.PartitionResponses.Add(append.Response);
                appends.Add(append);
            }

            response.Responses.Add(topicResponse);
        }

        // Release the request's buffer. The replicas hold the bytes that they still need, until these are in their
        // logs.
        context.ReleaseBytes();
        return CompleteResponseAsync(context, request, response, appends);
    }

    private Topic AuthorizeTopic(RequestContext context, ProduceRequest.TopicProduceData topic)
    {
        var name = topic.Name;
        var lookupError = broker.ResolveTopic(ref name, topic.TopicId);
        var id = topic.TopicId;
        if (id == Guid.Empty)
        {
            id = broker.Image.FindTopic(name)?.Id ?? Guid.Empty;
        }

        var authorizationError = ErrorCode.None;
        if (lookupError == ErrorCode.None)
        {
            authorizationError = context.Check(Operation.Write, Resource.Topic(name));
        }

        return new Topic(name, id, authorizationError, lookupError);
    }

    /// <summary>
    /// The checks that need no leader. Their order decides which error a client sees if several apply.
    /// </summary>
    private static (ErrorCode Error, string? Message) ValidatePartition(
        ProduceRequest request, in Topic topic, ProduceRequest.PartitionProduceData partition)
    {
        if (topic.AuthorizationError != ErrorCode.None)
        {
            return (topic.AuthorizationError, null);
        }

        if (request.Acks is < -1 or > 1)
        {
            return (ErrorCode.InvalidRequiredAcks, null);
        }

        if (!ProducedRecords.HasValidHeader(partition.Records.Memory.Span))
        {
            return (ErrorCode.CorruptMessage, "The first batch has an impossible length or magic.");
        }

        if (topic.LookupError != ErrorCode.None)
        {
            return (topic.LookupError, null);
        }

        if (TopicNames.IsInternal(topic.Name))
        {
            return (ErrorCode.InvalidTopicException, $"The topic {topic.Name} is internal: only the broker writes it.");
        }

        return (ErrorCode.None, null);
    }

    private async ValueTask<IResponseMessage?> CompleteResponseAsync(
        RequestContext context, ProduceRequest request, ProduceResponse response, List<PartitionAppend> appends)
    {
        var firstError = ErrorCode.None;
        var hasLeaderElsewhere = false;
        foreach (var started in appends)
        {
            var append = started.Queued is { } queued ? await queued : started;
            // A batch that never reached its replica must not be acknowledged.
            if (Invariant.Enabled)
            {
                Invariant.Check(append.Outcome is not null || append.Response.ErrorCode != ErrorCode.None);
            }

            if (append.Outcome is { } pending)
            {
                var outcome = await pending;
                hasLeaderElsewhere |= outcome.Error == ErrorCode.NotLeaderOrFollower;
                SetOutcome(append.Response, outcome);
            }

            var error = append.Response.ErrorCode;
            hasLeaderElsewhere |= error == ErrorCode.NotLeaderOrFollower;
            if (firstError == ErrorCode.None)
            {
                firstError = error;
            }

            if (append.Leader is { } leader && CarriesLogStartOffset(error))
            {
                append.Response.LogStartOffset = leader.Log.LogStartOffset;
            }

            broker.Replicas.Traffic.Produced(
                append.Leader?.TopicPartition.Topic, error == ErrorCode.None, append.RecordCount, append.Bytes);
        }

        if (firstError != ErrorCode.None)
        {
            LogRejections(context, response);
        }

        if (request.Acks == 0)
        {
            // With acks=0 there is no response, so an error is reported by closing the connection. The client then
            // refreshes its metadata.
            if (firstError != ErrorCode.None)
            {
                throw new CloseConnectionException($"produce with acks=0 was refused with {firstError}");
            }

            return null;
        }

        if (broker.Replicas.Contact.IsLost && hasLeaderElsewhere)
        {
            // Close the connection: this broker's leader information is stale, and librdkafka keeps asking the broker
            // that it used last.
            context.CloseReason = "a producer is to look for another leader: this broker hears nothing of the metadata quorum";
        }
        else if (hasLeaderElsewhere && context.ApiVersion >= LeaderHintVersion)
        {
            AddLeaderHints(context, response);
        }

        return response;
    }

    private void LogRejections(RequestContext context, ProduceResponse response)
    {
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.PartitionResponses)
            {
                var reasons = partition.RecordErrors.Select(record => record.BatchIndexErrorMessage)
                    .DefaultIfEmpty(partition.ErrorMessage);
                foreach (var reason in reasons.Distinct().Take(MaxLoggedReasonsPerBatch))
                {
                    broker.LogRejection(context, topic.TopicId, partition.ErrorCode, reason, topic.Name);
                }
            }
        }
    }

    private static void SetOutcome(ProduceResponse.PartitionProduceResponse response, in AppendOutcome outcome)
    {
        response.ErrorCode = outcome.Error;
        response.BaseOffset = outcome.BaseOffset;
        response.LogStartOffset = outcome.LogStartOffset;
        response.LogAppendTimeMs = outcome.LogAppendTimeMs;
        response.ErrorMessage = outcome.Message;
        var errorImpliesPossibleWrite =
            outcome.Error is ErrorCode.RequestTimedOut or ErrorCode.NotEnoughReplicasAfterAppend;
        if (outcome.MayBeWritten && !errorImpliesPossibleWrite)
        {
            // Clients interpret any other error as "not written". librdkafka then resends the batch even with
            // retries=0.
            response.ErrorCode = ErrorCode.NotEnoughReplicasAfterAppend;
            response.ErrorMessage = $"The batch was appended, and its leader gave up before it was committed ({outcome.Error}). It may be stored.";
        }
    }

    /// <summary>
    /// As in Kafka, an error has the log start offset if the batch was rejected for its content, but not if it is
    /// malformed.
    /// </summary>
    private static bool CarriesLogStartOffset(ErrorCode error) =>
        error is not (ErrorCode.None or ErrorCode.UnknownTopicOrPartition or ErrorCode.NotLeaderOrFollower
            or ErrorCode.MessageTooLarge
            or ErrorCode.RecordListTooLarge or ErrorCode.CorruptMessage or ErrorCode.KafkaStorageError
            or ErrorCode.UnsupportedCompressionType);

    /// <summary>
    /// Tells a client that came to the wrong broker which one leads, so that it need not ask for metadata first
    /// (KIP-951).
    /// </summary>
    private void AddLeaderHints(RequestContext context, ProduceResponse response)
    {
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.PartitionResponses.Where(
                partition => partition.ErrorCode == ErrorCode.NotLeaderOrFollower))
            {
                var name = topic.Name;
                if (broker.ResolveTopic(ref name, topic.TopicId) == ErrorCode.None)
                {
                    AddLeaderHint(context, response, name, partition);
                }
            }
        }
    }

    private void AddLeaderHint(
        RequestContext context,
        ProduceResponse response,
        string topic,
        ProduceResponse.PartitionProduceResponse partition)
    {
        if (broker.Image.FindTopic(topic)?.Find(partition.Index) is not { } registration
            || broker.EndPointOf(registration.Leader, context.Connection.ListenerName) is not { } endPoint)
        {
            return;
        }

        partition.CurrentLeader = new() { LeaderId = registration.Leader, LeaderEpoch = registration.LeaderEpoch };
        if (response.NodeEndpoints.TrueForAll(node => node.NodeId != registration.Leader))
        {
            response.NodeEndpoints.Add(
                new() { NodeId = registration.Leader, Host = endPoint.Host, Port = endPoint.Port });
        }
    }

    private static int CountPartitions(ProduceRequest request)
    {
        var count = 0;
        foreach (var topic in request.TopicData)
        {
            count += topic.PartitionData.Count;
        }

        return count;
    }
}
