using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>A client on a machine of its own. It knows the cluster only from responses, which may be stale.</summary>
internal sealed class SimulatedClient(SimulatedCluster cluster, SimulatedProcess process)
{
    private const sbyte GroupKeyType = 0;
    private const sbyte TransactionKeyType = 1;

    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BurstInterval = TimeSpan.FromMilliseconds(250);

    public SimulatedProcess Process => process;

    public Random Random => process.Random;

    public long NowMs => process.Clock.GetUtcNow().ToUnixTimeMilliseconds();

    public BrokerRoute RouteToAnyBroker() => new(cluster, process, () => Task.FromResult<int?>(PickBroker()));

    public BrokerRoute RouteToBroker(int brokerId) => new(cluster, process, () => Task.FromResult<int?>(brokerId));

    public BrokerRoute RouteToLeader(SimulatedPartition partition) =>
        new(cluster, process, async () => (await TryDescribePartitionAsync(partition))?.LeaderId);

    public BrokerRoute RouteToAnyReplica(SimulatedPartition partition) => new(cluster, process, async () =>
    {
        var description = await TryDescribePartitionAsync(partition);
        return description is null ? null : Random.Pick(description.ReplicaNodes);
    });

    public BrokerRoute RouteToGroupCoordinator(string groupId) =>
        new(cluster, process, () => TryFindCoordinatorAsync(GroupKeyType, groupId));

    public BrokerRoute RouteToTransactionCoordinator(string transactionalId) =>
        new(cluster, process, () => TryFindCoordinatorAsync(TransactionKeyType, transactionalId));

    /// <summary>Waits a random time. In a run with bursts, it then waits for the next one.</summary>
    public Task PauseAsync(TimeSpan maxPause)
    {
        var pause = Random.NextDuration(maxPause);
        if (cluster.Options.HasBursts)
        {
            var sinceBurst = TimeSpan.FromTicks((process.Loop.Now + pause).Ticks % BurstInterval.Ticks);
            pause += BurstInterval - sinceBurst;
        }

        return process.DelayAsync(pause);
    }

    /// <summary>Repeats an operation with random pauses. The last time begins after the faults have ended.</summary>
    public async Task RepeatThroughFaultsAsync(TimeSpan maxPause, Func<Task> operation)
    {
        var isLastTime = false;
        while (!isLastTime)
        {
            await PauseAsync(maxPause);
            isLastTime = cluster.HaveFaultsEnded;
            await operation();
        }
    }

    /// <returns>Null if the broker that was asked does not respond, or does not know the topic.</returns>
    public async Task<MetadataResponse.MetadataResponseTopic?> TryDescribeTopicAsync(string name)
    {
        var response = await TryLookUpAsync(new MetadataRequest { Topics = [new() { Name = name }] });
        return response?.Topics.Find(topic => topic.ErrorCode == ErrorCode.None);
    }

    private async Task<MetadataResponse.MetadataResponsePartition?> TryDescribePartitionAsync(
        SimulatedPartition partition)
    {
        var topic = await TryDescribeTopicAsync(partition.Topic);
        return topic?.Partitions.Find(each => each.PartitionIndex == partition.Index && each.LeaderId >= 0);
    }

    private async Task<int?> TryFindCoordinatorAsync(sbyte keyType, string key)
    {
        var response = await TryLookUpAsync(new FindCoordinatorRequest { KeyType = keyType, CoordinatorKeys = [key] });
        return response?.Coordinators.Find(coordinator => coordinator.ErrorCode == ErrorCode.None)?.NodeId;
    }

    private async Task<TResponse?> TryLookUpAsync<TResponse>(IRequestMessage<TResponse> request)
        where TResponse : class, IResponseMessage
    {
        var route = RouteToAnyBroker();
        var response = await route.TrySendAsync(request, LookupTimeout);
        route.Disconnect();
        return response;
    }

    private int PickBroker() => Random.Pick(cluster.Nodes).Id;
}
