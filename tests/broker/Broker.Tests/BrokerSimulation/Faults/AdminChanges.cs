using Milena.Metadata.Quorum;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>What an operator changes in a running cluster. Each request is sent once, and may be rejected.</summary>
internal sealed class AdminChanges(SimulatedCluster cluster)
{
    private const int MinVoters = 2;

    private readonly SimulatedClient _client = cluster.CreateClient("operator");

    public Task ReassignPartitionAsync()
    {
        var topic = _client.Random.Pick([.. cluster.NewestImage.TopicsById.Values]);
        var replicas = _client.Random.PickSeveral(cluster.Nodes, SimulatedCluster.ReplicationFactor);
        var partition = new AlterPartitionReassignmentsRequest.ReassignablePartition
        {
            PartitionIndex = _client.Random.Next(topic.Partitions.Length),
            Replicas = [.. replicas.Select(node => node.Id)],
        };
        _client.Process.Log($"Moves {topic.Name}-{partition.PartitionIndex} to {string.Join(' ', partition.Replicas)}");
        return SendOnceAsync(new AlterPartitionReassignmentsRequest
        {
            TimeoutMs = BrokerRoute.BrokerTimeoutMs,
            Topics = [new() { Name = topic.Name, Partitions = [partition] }],
        });
    }

    public Task ElectPreferredLeadersAsync() =>
        SendOnceAsync(new ElectLeadersRequest { TimeoutMs = BrokerRoute.BrokerTimeoutMs, TopicPartitions = null });

    /// <summary>Adds a node to the voters, or removes it.</summary>
    public Task ChangeVoterAsync(Voter candidate, VoterSet voters)
    {
        if (!voters.Contains(candidate.Key))
        {
            var endpoint = candidate.Endpoints[0];
            return SendOnceAsync(new AddRaftVoterRequest
            {
                ClusterId = SimulatedCluster.ClusterId,
                TimeoutMs = BrokerRoute.BrokerTimeoutMs,
                VoterId = candidate.Key.Id,
                VoterDirectoryId = candidate.Key.DirectoryId,
                Listeners = [new() { Name = endpoint.Name, Host = endpoint.Host, Port = endpoint.Port }],
            });
        }

        if (voters.Count <= MinVoters)
        {
            return Task.CompletedTask;
        }

        return SendOnceAsync(new RemoveRaftVoterRequest
        {
            ClusterId = SimulatedCluster.ClusterId,
            VoterId = candidate.Key.Id,
            VoterDirectoryId = candidate.Key.DirectoryId,
        });
    }

    private async Task SendOnceAsync<TResponse>(IRequestMessage<TResponse> request)
        where TResponse : class, IResponseMessage
    {
        var route = _client.RouteToAnyBroker();
        await route.TrySendAsync(request, BrokerRoute.RequestTimeout);
        route.Disconnect();
    }
}
