using Milena.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Transactions;

/// <summary>
/// Maps a transactional id to its partition of the transaction state topic, and sends requests to the coordinator of
/// that partition.
/// </summary>
public sealed class TransactionRouting(BrokerContext broker, CoordinatorDirectory coordinators)
{
    /// <summary>Null while the transactions topic does not exist. Ids are hashed like group ids.</summary>
    public TopicPartition? PartitionOf(string transactionalId)
    {
        if (broker.Image.FindTopic(TopicNames.TransactionState) is not { } topic)
        {
            return null;
        }

        return new TopicPartition(topic.Name, GroupCoordinator.PartitionFor(transactionalId, topic.Partitions.Length));
    }

    /// <summary>The partitions whose coordinators run on this broker.</summary>
    public IReadOnlyList<TopicPartition> LocalPartitions =>
        [.. coordinators.All.Where(partition => partition.Topic == TopicNames.TransactionState)];

    /// <summary>Asks the coordinator of an id, if it runs on this broker.</summary>
    /// <param name="version">The request version that the coordinator should assume.</param>
    /// <param name="spareProducerId">An unused producer id, for requests that may need a new one.</param>
    public Task<CoordinatorResult> RequestAsync(
        string transactionalId, IRequestMessage request, short version, long? spareProducerId = null)
    {
        if (PartitionOf(transactionalId) is not { } partition)
        {
            return Task.FromResult(CoordinatorResult.Failed(ErrorCode.NotCoordinator));
        }

        var envelope = new CoordinatorRequest(request, version, "", "", ReplyTo: null!)
        {
            SpareProducerId = spareProducerId,
        };
        return coordinators.RequestAsync(partition, envelope);
    }

    public Task<CoordinatorResult> RequestAsync(
        RequestContext context, TopicPartition partition, IRequestMessage request) =>
        coordinators.RequestAsync(partition, request, context.ApiVersion, "", "");

    /// <summary>Replaces PRODUCER_FENCED with INVALID_PRODUCER_EPOCH for versions that do not know that code.</summary>
    /// <param name="since">The first version of the API that knows it.</param>
    public static ErrorCode DowngradeFencedError(ErrorCode error, short version, short since) =>
        error == ErrorCode.ProducerFenced && version < since ? ErrorCode.InvalidProducerEpoch : error;
}
