using Milena.Client;
using Milena.Model;

namespace Milena.Sql.Server.Entities;

/// <summary>Reads topic metadata and offsets through the admin client.</summary>
internal sealed class ClusterTopics(MilenaClient client) : ITopicView
{
    public async Task<IReadOnlyList<TopicView>> ListAsync(CancellationToken cancellation)
    {
        var listings = await client.Admin.ListTopicsAsync(includeInternal: true, cancellation);
        var topics = await FindAsync(listings.Select(topic => topic.Name).ToList(), cancellation);
        return [.. topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)];
    }

    public async Task<IReadOnlyDictionary<string, TopicView>> FindAsync(
        IReadOnlyCollection<string> topics, CancellationToken cancellation)
    {
        if (topics.Count == 0)
        {
            return new Dictionary<string, TopicView>();
        }

        var found = await client.Admin.DescribeTopicsAsync(topics, cancellation: cancellation);
        if (found.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition)
            is { } unexpectedError)
        {
            throw unexpectedError;
        }

        return topics.Where(topic => !found.Errors.ContainsKey(topic))
            .Distinct()
            .ToDictionary(
                topic => topic,
                topic =>
                    new TopicView(topic, [.. found[topic].Partitions.Select(partition => partition.Replicas.Count)]));
    }

    public async Task<IReadOnlyDictionary<string, (int Consumers, int Groups)>> CountReadersAsync(
        CancellationToken cancellation)
    {
        var groups = (await client.Admin.ListGroupsAsync(cancellation: cancellation))
            .Select(group => group.Id)
            .ToList();
        var described = await client.Admin.DescribeGroupsAsync(groups, cancellation: cancellation);
        // Skip groups that disappeared after they were listed. As in ksqlDB, a consumer is counted once per assigned
        // partition.
        var assignments =
            from groupId in groups
            where !described.Errors.ContainsKey(groupId)
            from member in described[groupId].Members
            from partition in member.Partitions
            select (partition.Topic, Group: groupId);
        return assignments.GroupBy(reader => reader.Topic)
            .ToDictionary(
                topic => topic.Key, topic => (topic.Count(), topic.Select(reader => reader.Group).Distinct().Count()));
    }

    public async Task<IReadOnlyList<TopicOffsets>> OffsetsOfAsync(string group, CancellationToken cancellation)
    {
        var committed = await client.Admin.ListGroupOffsetsAsync(group, cancellation);
        var topics = await FindAsync([.. committed.Keys.Select(partition => partition.Topic).Distinct()], cancellation);
        var partitions = topics.Values.SelectMany(topic =>
            Enumerable.Range(0, topic.Replicas.Count)
                .Select(partition => new TopicPartition(topic.Name, partition))).ToList();
        var starts = await client.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => OffsetSpec.Earliest), cancellation: cancellation);
        var ends = await client.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => OffsetSpec.Latest), cancellation: cancellation);
        var partitionsByTopic = partitions.GroupBy(partition => partition.Topic);
        return [.. partitionsByTopic.Select(topic => new TopicOffsets(topic.Key, [.. topic.Select(GetOffsets)]))];

        PartitionOffsets GetOffsets(TopicPartition partition)
        {
            var logStartOffset = starts[partition].Offset ?? 0;
            var logEndOffset = ends[partition].Offset ?? 0;
            var committedOffset = committed.TryGetValue(partition, out var offset) ? offset.Offset : 0;
            return new PartitionOffsets(partition.Partition, logStartOffset, logEndOffset, committedOffset);
        }
    }
}
