using Milena.Broker.Groups;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Transactions;

/// <summary>Commits a group's offsets within a transaction. They take effect when the transaction commits.</summary>
public sealed class TxnOffsetCommitHandler(
    BrokerContext broker, GroupRouting groups, TransactionVerification transactions)
    : ApiHandler<TxnOffsetCommitRequest>(
        ApiKey.TxnOffsetCommit,
        new(0, 5),
        [
            new(Operation.Write, ResourceType.TransactionalId),
            new(Operation.Read, ResourceType.Group),
            new(Operation.Read, ResourceType.Topic),
        ])
{
    /// <summary>The first version whose clients understand TRANSACTION_ABORTABLE.</summary>
    private const short AbortableVersion = 4;

    /// <summary>
    /// From this version on the broker adds the partition of the offsets topic to the transaction (KIP-890).
    /// </summary>
    private const short ImplicitAddVersion = 5;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, TxnOffsetCommitRequest request)
    {
        var error = context.Check(Operation.Write, Resource.TransactionalId(request.TransactionalId));
        if (error == ErrorCode.None)
        {
            error = context.Check(Operation.Read, Resource.Group(request.GroupId));
        }

        if (error != ErrorCode.None)
        {
            return BuildResponse(request, (_, _) => error);
        }

        // Update the metadata first: the topic may have been recreated under the same name. See OffsetCommitHandler.
        if (!await broker.TryCatchUpAsync())
        {
            return BuildResponse(request, (_, _) => ErrorCode.CoordinatorLoadInProgress);
        }

        var errors = new Dictionary<TopicPartition, ErrorCode>();
        var resolvedTopics = ResolveTopics(context, request, errors);
        if (resolvedTopics.Count > 0)
        {
            await CommitOffsetsAsync(context, request, resolvedTopics, errors);
        }

        return BuildResponse(request, (topic, partition) => errors[new(topic, partition)]);
    }

    /// <summary>Returns the partitions that exist and are authorized, and records errors for the others.</summary>
    private List<OffsetCommitRequest.OffsetCommitRequestTopic> ResolveTopics(
        RequestContext context, TxnOffsetCommitRequest request, Dictionary<TopicPartition, ErrorCode> errors)
    {
        var resolvedTopics = new List<OffsetCommitRequest.OffsetCommitRequestTopic>();
        foreach (var topic in request.Topics)
        {
            var topicImage = broker.Image.FindTopic(topic.Name);
            var error = context.Check(Operation.Read, Resource.Topic(topic.Name));
            var commitTopic = new OffsetCommitRequest.OffsetCommitRequestTopic
            {
                Name = topic.Name,
                TopicId = topicImage?.Id ?? Guid.Empty,
            };
            // The result of the commit replaces this error for each partition that is forwarded.
            var defaultError = error != ErrorCode.None ? error : ErrorCode.UnknownTopicOrPartition;
            foreach (var partition in topic.Partitions)
            {
                errors[new(topic.Name, partition.PartitionIndex)] = defaultError;
                if (error == ErrorCode.None && topicImage?.Find(partition.PartitionIndex) is not null)
                {
                    commitTopic.Partitions.Add(new()
                    {
                        PartitionIndex = partition.PartitionIndex,
                        CommittedOffset = partition.CommittedOffset,
                        CommittedLeaderEpoch = partition.CommittedLeaderEpoch,
                        CommittedMetadata = partition.CommittedMetadata,
                    });
                }
            }

            if (commitTopic.Partitions.Count > 0)
            {
                resolvedTopics.Add(commitTopic);
            }
        }

        return resolvedTopics;
    }

    private async Task CommitOffsetsAsync(
        RequestContext context,
        TxnOffsetCommitRequest request,
        List<OffsetCommitRequest.OffsetCommitRequestTopic> topics,
        Dictionary<TopicPartition, ErrorCode> errors)
    {
        var commit = new OffsetCommitRequest
        {
            GroupId = request.GroupId,
            GenerationIdOrMemberEpoch = request.GenerationId,
            MemberId = request.MemberId,
            GroupInstanceId = request.GroupInstanceId,
            Topics = topics,
        };
        var producer = new TransactionalProducer(request.ProducerId, request.ProducerEpoch);
        var (error, entry) = await VerifyTransactionAsync(context, request, producer);
        CoordinatorResult result;
        if (error == ErrorCode.None)
        {
            result = await groups.RequestAsync(context, request.GroupId, commit, producer, entry);
        }
        else
        {
            result = CoordinatorResult.Failed(error);
        }

        foreach (var topic in topics)
        {
            foreach (var partition in topic.Partitions)
            {
                errors[new(topic.Name, partition.PartitionIndex)] = result.Error;
            }
        }

        if (result.Response is not OffsetCommitResponse response)
        {
            return;
        }

        foreach (var topic in response.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                errors[new(topic.Name, partition.PartitionIndex)] = partition.ErrorCode;
            }
        }
    }

    /// <returns>
    /// None and the <see cref="CoordinatorRequest.Entry"/> for the group coordinator, or the error for the client.
    /// </returns>
    private async Task<(ErrorCode Error, long? Entry)> VerifyTransactionAsync(
        RequestContext context, TxnOffsetCommitRequest request, TransactionalProducer producer)
    {
        if (groups.PartitionOf(request.GroupId) is not { } partition
            || broker.Replicas.Find(partition) is not { } replica)
        {
            return (ErrorCode.NotCoordinator, null);
        }

        // The entry identifies the producer's current transaction in the log. Read it before asking the coordinator,
        // because the transaction may end meanwhile. Newer versions need no entry: each transaction has its own epoch.
        var addsPartition = context.ApiVersion >= ImplicitAddVersion;
        long? entry = addsPartition ? null : replica.Log.TransactionOf(producer.Id, producer.Epoch).Entry;
        var error = await transactions.VerifyAsync(
            request.TransactionalId, partition, producer, addsPartition, context.Connection.Closed);
        return (ToClientError(error, context.ApiVersion), entry);
    }

    private static ErrorCode ToClientError(ErrorCode error, short version)
    {
        if (TransactionVerification.IsTransientError(error))
        {
            return ErrorCode.CoordinatorLoadInProgress;
        }

        return error switch
        {
            ErrorCode.ProducerFenced => ErrorCode.InvalidProducerEpoch,
            ErrorCode.TransactionAbortable when version < AbortableVersion => ErrorCode.InvalidTxnState,
            _ => error,
        };
    }

    private static TxnOffsetCommitResponse BuildResponse(
        TxnOffsetCommitRequest request, Func<string, int, ErrorCode> errorOf) => new()
        {
            Topics = request.Topics.ConvertAll(topic => new TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(
                    partition => new TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition
                    {
                        PartitionIndex = partition.PartitionIndex,
                        ErrorCode = errorOf(topic.Name, partition.PartitionIndex),
                    }),
            }),
        };
}
