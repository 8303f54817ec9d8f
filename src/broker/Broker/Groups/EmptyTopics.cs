using Milena.Broker.Handlers;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Groups;

/// <summary>Asks the leaders of a topic's partitions whether it has any records.</summary>
public sealed class EmptyTopics(BrokerContext broker, BrokerRequests otherBrokers)
{
    private const int ConsumerReplicaId = -1;
    private const long UnknownOffset = -1;

    /// <summary>Short, because a consumer waits for its offsets meanwhile.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <returns>The topics that are certainly empty, each with the end offset of its first partition.</returns>
    public async Task<Dictionary<Guid, long>> FindAsync(IReadOnlyList<TopicImage> topics)
    {
        // The ends come first: a start that has reached an earlier end proves that nothing before that end remains.
        var ends = await ListOffsetsAsync(topics, ListOffsetsHandler.Latest);
        var starts = await ListOffsetsAsync(topics, ListOffsetsHandler.Earliest);
        return topics.Where(topic => ListPartitions(topic).All(IsEmpty))
            .ToDictionary(topic => topic.Id, topic => ends[new(topic.Name, 0)]);

        bool IsEmpty(TopicPartition partition)
        {
            var end = ends.GetValueOrDefault(partition, UnknownOffset);
            return end >= 0 && starts.GetValueOrDefault(partition, UnknownOffset) >= end;
        }
    }

    private static IEnumerable<TopicPartition> ListPartitions(TopicImage topic) =>
        Enumerable.Range(0, topic.Partitions.Length).Select(partition => new TopicPartition(topic.Name, partition));

    /// <summary>Leaves out the partitions whose leader does not respond.</summary>
    private async Task<Dictionary<TopicPartition, long>> ListOffsetsAsync(
        IReadOnlyList<TopicImage> topics, long timestamp)
    {
        var byLeader =
            from topic in topics
            from partition in ListPartitions(topic)
            group partition by topic.Partitions[partition.Partition].Leader;
        var offsets = await Task.WhenAll(byLeader.Select(led => ListAtLeaderAsync(led.Key, led, timestamp)));
        return offsets.SelectMany(found => found).ToDictionary();
    }

    private async Task<IEnumerable<(TopicPartition, long)>> ListAtLeaderAsync(
        int leader, IEnumerable<TopicPartition> partitions, long timestamp)
    {
        if (leader == broker.BrokerId)
        {
            return [.. partitions.Select(partition => (partition, FindLocalOffset(partition, timestamp)))];
        }

        var topics = partitions.GroupBy(partition => partition.Topic, partition => partition.Partition)
            .Select(topic => new ListOffsetsRequest.ListOffsetsTopic
            {
                Name = topic.Key,
                Partitions =
                [
                    .. topic.Select(index =>
                        new ListOffsetsRequest.ListOffsetsPartition { PartitionIndex = index, Timestamp = timestamp }),
                ],
            });
        var request = new ListOffsetsRequest { ReplicaId = ConsumerReplicaId, Topics = [.. topics] };
        try
        {
            var response = await otherBrokers.RequestAsync(leader, request, Timeout, CancellationToken.None);
            return
                from topic in response.Topics
                from partition in topic.Partitions
                where partition.ErrorCode == ErrorCode.None
                select (new TopicPartition(topic.Name, partition.PartitionIndex), partition.Offset);
        }
        catch (Exception e) when (BrokerRequests.IsNoResponse(e))
        {
            return [];
        }
    }

    private long FindLocalOffset(TopicPartition partition, long timestamp)
    {
        if (broker.FindLeader(partition, currentLeaderEpoch: -1, out var replica) != ErrorCode.None)
        {
            return UnknownOffset;
        }

        return timestamp == ListOffsetsHandler.Latest ? replica!.Log.LogEndOffset : replica!.StartOffset;
    }
}
