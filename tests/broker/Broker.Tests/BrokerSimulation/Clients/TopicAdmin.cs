using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Creates and deletes topics, and retries until that is done.</summary>
internal sealed class TopicAdmin(SimulatedClient client)
{
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(200);

    private readonly BrokerRoute _anyBroker = client.RouteToAnyBroker();
    private readonly HashSet<Guid> _deletedIds = [];

    public async Task<SimulatedPartition[]> CreateTopicAsync(
        string name, int partitionCount, params (string Name, string Value)[] configs)
    {
        var request = new CreateTopicsRequest
        {
            TimeoutMs = BrokerRoute.BrokerTimeoutMs,
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = partitionCount,
                    ReplicationFactor = SimulatedCluster.ReplicationFactor,
                    Configs = [.. configs.Select(config => CreateConfig(config.Name, config.Value))],
                },
            ],
        };
        while (true)
        {
            // Too few brokers may be running, and an earlier attempt may have succeeded.
            await _anyBroker.SendAsync(
                request,
                response => response.Topics[0].ErrorCode,
                ErrorCode.InvalidReplicationFactor,
                ErrorCode.TopicAlreadyExists);
            if (await client.TryDescribeTopicAsync(name) is { } topic && !_deletedIds.Contains(topic.TopicId))
            {
                var indexes = Enumerable.Range(0, partitionCount);
                return [.. indexes.Select(index => new SimulatedPartition(name, topic.TopicId, index))];
            }

            await client.Process.DelayUpToAsync(MaxBackoff);
        }
    }

    public async Task DeleteTopicAsync(Guid topicId)
    {
        var request = new DeleteTopicsRequest
        {
            TimeoutMs = BrokerRoute.BrokerTimeoutMs,
            Topics = [new() { TopicId = topicId }],
        };
        await _anyBroker.SendAsync(request, response => response.Responses[0].ErrorCode, ErrorCode.UnknownTopicId);
        _deletedIds.Add(topicId);
    }

    private static CreateTopicsRequest.CreatableTopicConfig CreateConfig(string name, string value) =>
        new() { Name = name, Value = value };
}
