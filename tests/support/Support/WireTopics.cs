using Milena.Model;
using Milena.Protocol;

namespace Milena.Support;

/// <summary>Topics for tests that speak the protocol themselves.</summary>
/// <remarks>
/// A broker responds that a topic is there, or that it has started, when the cluster has decided so; its partitions
/// take records a moment later. Clients ask again until then, and so must a test.
/// </remarks>
public static class WireTopics
{
    /// <summary>Creates a topic of one replica, and returns when all its partitions are served.</summary>
    public static void CreateTopic(this WireClient client, string topic, int partitions = 1)
    {
        var request = new CreateTopicsRequest
        {
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            Topics = [new() { Name = topic, NumPartitions = partitions, ReplicationFactor = 1 }],
        };
        if (client.Ask(ApiKey.CreateTopics, 7, request) is not CreateTopicsResponse { Topics: [{ ErrorCode: ErrorCode.None }] })
        {
            throw new InvalidOperationException($"Topic {topic} was not created.");
        }

        client.AwaitLeaders(topic, partitions);
    }

    /// <summary>Returns when the broker that is asked leads all partitions of the topic.</summary>
    public static void AwaitLeaders(this WireClient client, string topic, int partitions = 1)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions =
                    [
                        .. Enumerable.Range(0, partitions)
                            .Select(
                                partition => new ListOffsetsRequest.ListOffsetsPartition
                                {
                                    PartitionIndex = partition,
                                    Timestamp = -1,
                                })
                    ]
                }
            ],
        };
        List<ErrorCode> errors = [];
        Wait.Until(
            () =>
            {
                errors =
                [
                    .. ((ListOffsetsResponse)client.Ask(ApiKey.ListOffsets, 7, request)!).Topics[0].Partitions.Select(
                        partition => partition.ErrorCode),
                ];
                return errors.TrueForAll(error => error == ErrorCode.None);
            },
            () => $"all partitions of {topic} are led; the last response: {string.Join(", ", errors)}");
    }
}
