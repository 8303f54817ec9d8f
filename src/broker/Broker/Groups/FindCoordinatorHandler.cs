using Milena.Broker.Transactions;
using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Groups;

/// <summary>
/// Finds the broker that coordinates a group or a transactional id. Creates the coordinators' topic at its first use.
/// </summary>
/// <param name="shares">Null for a broker without share groups.</param>
public sealed class FindCoordinatorHandler(
    BrokerContext broker,
    GroupRouting groups,
    TransactionRouting transactions,
    TopicAutoCreation autoCreation,
    ShareStates? shares = null)
    : ApiHandler<FindCoordinatorRequest>(
        ApiKey.FindCoordinator,
        new(0, 6),
        [
            new(Operation.Describe, ResourceType.Group),
            new(Operation.Describe, ResourceType.TransactionalId),
            new(Operation.ClusterAction, ResourceType.Cluster)
        ])
{
    /// <summary>From this version on a request asks for several keys (KIP-699).</summary>
    private const short BatchVersion = 4;

    /// <summary>From this version on brokers ask for the coordinators of share partitions (KIP-932).</summary>
    private const short ShareVersion = 6;

    private const sbyte GroupKeyType = 0;
    private const sbyte TransactionKeyType = 1;
    private const sbyte ShareKeyType = 2;

    /// <summary>One kind of coordinator.</summary>
    /// <param name="Topic">The topic that holds the coordinators' state.</param>
    private sealed record Kind(string Topic, ResourceType Resource, Func<string, TopicPartition?> PartitionOf);

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, FindCoordinatorRequest request)
    {
        var keys = context.ApiVersion >= BatchVersion ? request.CoordinatorKeys : [request.Key];
        var coordinators = await FindCoordinatorsAsync(context, request.KeyType, keys);
        if (context.ApiVersion >= BatchVersion)
        {
            return new FindCoordinatorResponse { Coordinators = coordinators };
        }

        var coordinator = coordinators[0];
        return new FindCoordinatorResponse
        {
            ErrorCode = coordinator.ErrorCode,
            ErrorMessage = coordinator.ErrorCode == ErrorCode.None ? null : coordinator.ErrorMessage,
            NodeId = coordinator.NodeId,
            Host = coordinator.Host,
            Port = coordinator.Port,
        };
    }

    private async ValueTask<List<FindCoordinatorResponse.Coordinator>> FindCoordinatorsAsync(
        RequestContext context, sbyte keyType, List<string> keys)
    {
        var kind = FindCoordinatorKind(keyType, context.ApiVersion);
        if (kind is null)
        {
            var message = $"There are no coordinators of type {keyType}.";
            return keys.ConvertAll(key => CreateErrorResult(key, ErrorCode.InvalidRequest, message));
        }

        var creationError = ErrorCode.None;
        if (keys.Exists(key => AuthorizeKey(context, kind, key) == ErrorCode.None))
        {
            creationError = await EnsureTopicExistsAsync(kind.Topic);
        }

        return keys.ConvertAll(key => FindCoordinator(context, kind, key, creationError));
    }

    private Kind? FindCoordinatorKind(sbyte keyType, short version) => keyType switch
    {
        GroupKeyType => new(TopicNames.ConsumerOffsets, ResourceType.Group, groups.PartitionOf),
        TransactionKeyType => new(TopicNames.TransactionState, ResourceType.TransactionalId, transactions.PartitionOf),
        ShareKeyType when shares is not null && version >= ShareVersion =>
            new(TopicNames.ShareGroupState, ResourceType.Cluster, FindShareStatePartition),
        _ => null,
    };

    private TopicPartition? FindShareStatePartition(string key) =>
        SharePartitionId.TryParse(key, out var id) ? shares!.PartitionOf(id) : null;

    private static ErrorCode AuthorizeKey(RequestContext context, Kind kind, string key)
    {
        // Only brokers look for the coordinators of share partitions.
        if (kind.Resource == ResourceType.Cluster)
        {
            return context.Check(Operation.ClusterAction, Resource.Cluster);
        }

        return context.Check(Operation.Describe, new(kind.Resource, key));
    }

    private async Task<ErrorCode> EnsureTopicExistsAsync(string topic)
    {
        if (broker.Image.FindTopic(topic) is not null)
        {
            return ErrorCode.None;
        }

        var errorByTopic = await autoCreation.CreateAsync([topic]);
        return errorByTopic[topic];
    }

    private FindCoordinatorResponse.Coordinator FindCoordinator(
        RequestContext context, Kind kind, string key, ErrorCode creationError)
    {
        var error = AuthorizeKey(context, kind, key);
        if (error != ErrorCode.None)
        {
            return CreateErrorResult(key, error, RequestAuthorization.Explain(error));
        }

        if (creationError != ErrorCode.None || kind.PartitionOf(key) is not { } partition)
        {
            return CreateErrorResult(
                key, ErrorCode.CoordinatorNotAvailable, $"The topic {kind.Topic} cannot be made yet.");
        }

        var leader = broker.Image.FindTopic(partition.Topic)?.Find(partition.Partition)?.Leader ?? -1;
        if (leader == broker.BrokerId && broker.Replicas.Contact.IsLost)
        {
            return CreateErrorResult(
                key,
                ErrorCode.CoordinatorNotAvailable,
                "This broker hears nothing of the metadata quorum; others may know the coordinator now.");
        }

        if (broker.EndPointOf(leader, context.Connection.ListenerName) is not { } endPoint)
        {
            return CreateErrorResult(
                key, ErrorCode.CoordinatorNotAvailable, $"The partition {partition} has no leader.");
        }

        return new() { Key = key, NodeId = leader, Host = endPoint.Host, Port = endPoint.Port };
    }

    private static FindCoordinatorResponse.Coordinator CreateErrorResult(string key, ErrorCode error, string message) =>
        new() { Key = key, NodeId = -1, Host = "", Port = -1, ErrorCode = error, ErrorMessage = message };
}
