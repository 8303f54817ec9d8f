using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Groups the pending entities of an admin call (such as topics or groups) by the broker that is responsible for them.
/// It may record an error for an entity that cannot be routed.
/// </summary>
/// <exception cref="IOException">The broker that would provide this information cannot be reached now.</exception>
internal delegate Task<IEnumerable<BrokerBatch<TKey>>> AdminRoute<TKey>(
    PendingKeys<TKey> pending, CancellationToken cancellation)
    where TKey : notnull;

/// <summary>A broker and the entities that are requested from it.</summary>
internal readonly record struct BrokerBatch<TKey>(
    int Broker, IReadOnlyList<TKey> Keys, ConnectionUse Use = ConnectionUse.Administration);

/// <summary>The key type of a FindCoordinator request.</summary>
internal enum CoordinatorKind : sbyte
{
    Group = 0,
    Transaction = 1,
}

/// <summary>Finds the broker to which an admin request must be sent.</summary>
internal sealed class AdminRoutes(ClusterLink cluster)
{
    private const short FirstVersionWithBatchedCoordinators = 4;

    /// <summary>
    /// Routes to any broker, for requests that a broker serves from its own metadata. These use a separate connection.
    /// Otherwise they could queue behind a request that waits for the controller, and make a live broker look dead.
    /// </summary>
    public Task<IEnumerable<BrokerBatch<TKey>>> Any<TKey>(PendingKeys<TKey> pending, CancellationToken cancellation)
        where TKey : notnull => RouteAllToBroker(PickAnyBroker(), pending, ConnectionUse.Calls);

    /// <summary>The broker that accepts requests for the controller.</summary>
    public Task<IEnumerable<BrokerBatch<TKey>>> Controller<TKey>(
        PendingKeys<TKey> pending, CancellationToken cancellation)
        where TKey : notnull
    {
        if (!cluster.View.Brokers.ContainsKey(cluster.View.ControllerId))
        {
            throw new IOException("The cluster has no controller now.");
        }

        return RouteAllToBroker(cluster.View.ControllerId, pending, ConnectionUse.Administration);
    }

    /// <summary>Routes each entity to the broker that the selector returns, or to any broker for null.</summary>
    public AdminRoute<TKey> Broker<TKey>(Func<TKey, int?> brokerOf)
        where TKey : notnull => async (pending, cancellation) =>
    {
        var brokers = pending.Remaining.ToDictionary(key => key, brokerOf);
        if (brokers.Values.Any(IsUnknownBroker))
        {
            await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
        }

        var anyBroker = PickAnyBroker();
        foreach (var (key, broker) in brokers.Where(entry => IsUnknownBroker(entry.Value)))
        {
            pending.FailPending([key], ErrorCode.BrokerNotAvailable, $"Broker {broker} is not in the cluster now.");
        }

        return GroupByBroker(pending.Remaining, key => brokers[key] ?? anyBroker);
    };

    /// <summary>The coordinator of a group or a transactional producer.</summary>
    public AdminRoute<TKey> Coordinator<TKey>(CoordinatorKind kind, Func<TKey, string> idOf)
        where TKey : notnull => async (pending, cancellation) =>
    {
        var keys = pending.Remaining.ToLookup(idOf);
        var coordinatorByKey = new Dictionary<TKey, int>();
        foreach (var coordinator in await FindCoordinatorsAsync(kind, [.. keys.Select(key => key.Key)], cancellation)
            .ConfigureAwait(false))
        {
            foreach (var key in keys[coordinator.Key])
            {
                if (coordinator.ErrorCode == ErrorCode.None)
                {
                    coordinatorByKey[key] = coordinator.NodeId;
                }
                else
                {
                    pending.Reject(key, coordinator.ErrorCode, coordinator.ErrorMessage);
                }
            }
        }

        return GroupByBroker(coordinatorByKey.Keys, key => coordinatorByKey[key]);
    };

    /// <summary>The leader of a partition.</summary>
    public AdminRoute<TKey> Leader<TKey>(Func<TKey, TopicPartition> partitionOf)
        where TKey : notnull => async (pending, cancellation) =>
    {
        var topics = await FindTopicsAsync(
            [.. pending.Remaining.Select(key => partitionOf(key).Topic).Distinct()],
            cancellation).ConfigureAwait(false);
        var leaderByKey = new Dictionary<TKey, int>();
        foreach (var key in pending.Remaining)
        {
            var name = partitionOf(key);
            var topic = topics.GetValueOrDefault(name.Topic);
            var partition = topic?.Partitions.Find(partition => partition.PartitionIndex == name.Partition);
            if (partition is { LeaderId: >= 0 })
            {
                leaderByKey[key] = partition.LeaderId;
            }
            else if (partition is not null)
            {
                pending.Reject(key, ErrorCode.LeaderNotAvailable, "The partition has no leader.");
            }
            else if (topic is { ErrorCode: ErrorCode.None })
            {
                var message = $"The topic has no partition above {topic.Partitions.Count - 1}.";
                pending.Reject(key, ErrorCode.UnknownTopicOrPartition, message);
            }
            else
            {
                pending.Reject(key, topic?.ErrorCode ?? ErrorCode.UnknownTopicOrPartition, null);
            }
        }

        return GroupByBroker(leaderByKey.Keys, key => leaderByKey[key]);
    };

    /// <summary>Fetches the current metadata of topics. Never creates a topic.</summary>
    /// <param name="names">Null for all.</param>
    /// <exception cref="IOException">No response came.</exception>
    public async Task<Dictionary<string, MetadataResponse.MetadataResponseTopic>> FindTopicsAsync(
        IReadOnlyCollection<string>? names, CancellationToken cancellation)
    {
        var request = new MetadataRequest
        {
            AllowAutoTopicCreation = false,
            Topics = names?.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name }).ToList(),
        };
        using var response = await cluster.RequestAsync<MetadataResponse>(
            PickAnyBroker(), ConnectionUse.Calls, ApiKey.Metadata, request, cancellation).ConfigureAwait(false);
        return response.Message.Topics.Where(topic => topic.Name is not null).ToDictionary(topic => topic.Name!);
    }

    private static Task<IEnumerable<BrokerBatch<TKey>>> RouteAllToBroker<TKey>(
        int broker, PendingKeys<TKey> pending, ConnectionUse use)
        where TKey : notnull =>
            Task.FromResult<IEnumerable<BrokerBatch<TKey>>>([new BrokerBatch<TKey>(broker, pending.Remaining, use)]);

    private static IEnumerable<BrokerBatch<TKey>> GroupByBroker<TKey>(
        IEnumerable<TKey> keys, Func<TKey, int> brokerOf) =>
        [.. keys.GroupBy(brokerOf).Select(ofBroker => new BrokerBatch<TKey>(ofBroker.Key, [.. ofBroker]))];

    private bool IsUnknownBroker(int? broker) => broker is { } id && !cluster.View.Brokers.ContainsKey(id);

    private int PickAnyBroker() =>
        cluster.GetCandidateBrokers().FirstOrDefault()?.Id ?? throw new IOException("No broker is known.");

    private async Task<List<FindCoordinatorResponse.Coordinator>> FindCoordinatorsAsync(
        CoordinatorKind kind, List<string> ids, CancellationToken cancellation)
    {
        var broker = PickAnyBroker();
        var connection =
            await cluster.ConnectAsync(broker, ConnectionUse.Administration, cancellation).ConfigureAwait(false);
        if (connection.VersionOf(ApiKey.FindCoordinator) >= FirstVersionWithBatchedCoordinators)
        {
            var request = new FindCoordinatorRequest { KeyType = (sbyte)kind, CoordinatorKeys = ids };
            using var response = await connection.AskAsync<FindCoordinatorResponse>(
                ApiKey.FindCoordinator, request, cluster.Options.RequestTimeout, cancellation).ConfigureAwait(false);
            return response.Message.Coordinators;
        }

        var coordinators = new List<FindCoordinatorResponse.Coordinator>();
        foreach (var id in ids)
        {
            var request = new FindCoordinatorRequest { KeyType = (sbyte)kind, Key = id };
            using var response = await connection.AskAsync<FindCoordinatorResponse>(
                ApiKey.FindCoordinator, request, cluster.Options.RequestTimeout, cancellation).ConfigureAwait(false);
            coordinators.Add(
                new()
                {
                    Key = id,
                    NodeId = response.Message.NodeId,
                    ErrorCode = response.Message.ErrorCode,
                    ErrorMessage = response.Message.ErrorMessage,
                });
        }

        return coordinators;
    }
}
