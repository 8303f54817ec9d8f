using System.Collections.Frozen;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <param name="LeaderEpoch">-1 if the broker does not report it.</param>
/// <param name="Replicas">The brokers that hold a replica of the partition.</param>
internal readonly record struct PartitionView(
    int Index, int Leader, int LeaderEpoch, IReadOnlyList<int>? Replicas = null);

internal sealed record TopicView(string Name, Guid Id, PartitionView[] Partitions)
{
    /// <summary>What the brokers require of a schedule topic, or of a topic with a key index.</summary>
    public KeyPartitioning KeyPartitioning { get; init; }

    /// <summary>The partition in which such a topic keeps a key.</summary>
    public int FindPartitionOfKey(ReadOnlySpan<byte> key) => KeyPartitioning == KeyPartitioning.Crc32
        ? Partitioners.PartitionByCrc32(key, Partitions.Length)
        : Murmur2Hash.PartitionOf(key, Partitions.Length);

    public TopicView KeepNewerLeaders(TopicView earlier)
    {
        return this with { Partitions = [.. Partitions.Select(PickHigherEpoch)] };

        PartitionView PickHigherEpoch(PartitionView partition)
        {
            if (earlier.Find(partition.Index) is { } previous && previous.LeaderEpoch > partition.LeaderEpoch)
            {
                return previous;
            }

            return partition;
        }
    }

    /// <summary>Null if the topic has no such partition.</summary>
    public PartitionView? Find(int partition) =>
        partition >= 0 && partition < Partitions.Length ? Partitions[partition] : null;
}

internal sealed record BrokerView(int Id, string Host, int Port, string? Rack = null);

/// <summary>An immutable snapshot of the client's cluster metadata.</summary>
/// <param name="Problems">The error for each requested topic that is missing from the view.</param>
internal sealed record ClusterView(
    FrozenDictionary<int, BrokerView> Brokers, FrozenDictionary<string, TopicView> Topics,
    FrozenDictionary<string, ErrorCode> Problems, int ControllerId)
{
    public static ClusterView Empty { get; } =
        new(
            FrozenDictionary<int, BrokerView>.Empty,
            FrozenDictionary<string, TopicView>.Empty,
            FrozenDictionary<string, ErrorCode>.Empty,
            ControllerId: -1);

    public static ClusterView FromResponse(MetadataResponse response)
    {
        var brokers = response.Brokers.ToFrozenDictionary(
            broker => broker.NodeId, broker => new BrokerView(broker.NodeId, broker.Host, broker.Port, broker.Rack));
        var topics = response.Topics
            .Where(topic => topic.ErrorCode == ErrorCode.None && topic.Name is not null)
            .ToFrozenDictionary(topic => topic.Name!, ToTopicView);
        var errors = response.Topics
            .Where(topic => topic.ErrorCode != ErrorCode.None && topic.Name is not null)
            .ToFrozenDictionary(topic => topic.Name!, topic => topic.ErrorCode);
        return new ClusterView(brokers, topics, errors, response.ControllerId);
    }

    /// <summary>
    /// This view, but keeping partitions that have a higher leader epoch in the earlier view, because the responding
    /// broker may be behind.
    /// </summary>
    public ClusterView KeepNewerLeaders(ClusterView earlier)
    {
        return this with { Topics = Topics.Values.ToFrozenDictionary(topic => topic.Name, MergeTopic) };

        TopicView MergeTopic(TopicView topic)
        {
            // A recreated topic has another id, and its epochs start over.
            if (earlier.Topics.TryGetValue(topic.Name, out var previous) && previous.Id == topic.Id)
            {
                return topic.KeepNewerLeaders(previous);
            }

            return topic;
        }
    }

    /// <summary>This view, updated with a later view that covers only some topics.</summary>
    public ClusterView MergeWith(ClusterView later) => later with
    {
        Topics = Topics.Where(topic => !later.CoversTopic(topic.Key)).Concat(later.Topics).ToFrozenDictionary(),
        Problems = Problems.Where(topic => !later.CoversTopic(topic.Key)).Concat(later.Problems).ToFrozenDictionary(),
    };

    private bool CoversTopic(string topic) => Topics.ContainsKey(topic) || Problems.ContainsKey(topic);

    private static TopicView ToTopicView(MetadataResponse.MetadataResponseTopic topic) => new(
        topic.Name!,
        topic.TopicId,
        [.. topic.Partitions.OrderBy(partition => partition.PartitionIndex)
            .Select(
                partition => new PartitionView(
                    partition.PartitionIndex, partition.LeaderId, partition.LeaderEpoch, partition.ReplicaNodes))])
    {
        KeyPartitioning = (KeyPartitioning)topic.KeyPartitioning,
    };
}
