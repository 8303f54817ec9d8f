using Milena.Client;
using Milena.Model;

namespace Milena.Sql.Server.Entities;

/// <summary>Asks a cluster for its topics.</summary>
internal sealed class ClusterTopics(MilenaClient client) : ITopicView
{
    public async Task<IReadOnlyList<TopicView>> ListAsync(CancellationToken cancellation)
    {
        var names = (await client.Admin.ListTopicsAsync(includeInternal: true, cancellation)).Select(topic => topic.Name).ToList();
        return [.. (await FindAsync(names, cancellation)).Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)];
    }

    public async Task<IReadOnlyDictionary<string, TopicView>> FindAsync(IReadOnlyCollection<string> topics, CancellationToken cancellation)
    {
        if (topics.Count == 0)
        {
            return new Dictionary<string, TopicView>();
        }

        var found = await client.Admin.DescribeTopicsAsync(topics, cancellation: cancellation);
        if (found.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition) is { } other)
        {
            throw other;
        }

        return topics.Where(topic => !found.Errors.ContainsKey(topic))
            .Distinct()
            .ToDictionary(
                topic => topic, topic => new TopicView(topic, [.. found[topic].Partitions.Select(partition => partition.Replicas.Count)]));
    }

    public async Task<IReadOnlyDictionary<string, (int Consumers, int Groups)>> CountReadersAsync(CancellationToken cancellation)
    {
        var groups = (await client.Admin.ListGroupsAsync(cancellation: cancellation)).Select(group => group.Id).ToList();
        var described = await client.Admin.DescribeGroupsAsync(groups, cancellation: cancellation);
        // Groups that have ended since they were listed have no consumers. One consumer counts for each of its partitions, as in ksqlDB.
        return groups.Where(group => !described.Errors.ContainsKey(group))
            .SelectMany(group =>
                described[group].Members.SelectMany(member => member.Partitions).Select(partition => (partition.Topic, Group: group)))
            .GroupBy(reader => reader.Topic)
            .ToDictionary(topic => topic.Key, topic => (topic.Count(), topic.Select(reader => reader.Group).Distinct().Count()));
    }

    public async Task<IReadOnlyList<TopicOffsets>> OffsetsOfAsync(string group, CancellationToken cancellation)
    {
        var committed = await client.Admin.ListGroupOffsetsAsync(group, cancellation);
        var topics = await FindAsync([.. committed.Keys.Select(partition => partition.Topic).Distinct()], cancellation);
        var partitions = topics.Values.SelectMany(topic =>
            Enumerable.Range(0, topic.Replicas.Count).Select(partition => new TopicPartition(topic.Name, partition))).ToList();
        var starts = await client.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => OffsetSpec.Earliest), cancellation: cancellation);
        var ends = await client.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => OffsetSpec.Latest), cancellation: cancellation);
        return
        [
            .. partitions.GroupBy(partition => partition.Topic).Select(topic => new TopicOffsets(
                topic.Key,
                [.. topic.Select(partition =>
                    new PartitionOffsets(
                        partition.Partition,
                        starts[partition].Offset ?? 0,
                        ends[partition].Offset ?? 0,
                        committed.TryGetValue(partition, out var offset) ? offset.Offset : 0))])),
        ];
    }
}
