using Milena.Metadata.Image;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>What the replicas of a topic are told: the replicas and the leader of each partition, and what the topic's settings ask for.</summary>
public sealed record ToldTopic(TopicImage Topic, LogSettings Settings, int MinInSyncReplicas);

/// <summary>What each topic's replicas are to be, by the last metadata that they were told, so that a change is told only to the replicas that it concerns.</summary>
/// <remarks>Not thread-safe: it belongs to one actor.</remarks>
public sealed class ToldTopics
{
    private readonly Dictionary<Guid, ToldTopic> _topics = [];

    public IReadOnlyCollection<ToldTopic> All => _topics.Values;

    /// <summary>Null for a topic that was not told, or was forgotten.</summary>
    public ToldTopic? Find(Guid topic) => _topics.GetValueOrDefault(topic);

    /// <returns>The partitions for which something has changed: all of them where the settings have.</returns>
    public IReadOnlyList<int> Tell(ToldTopic told)
    {
        var before = _topics.GetValueOrDefault(told.Topic.Id);
        _topics[told.Topic.Id] = told;
        var all = Enumerable.Range(0, told.Topic.Partitions.Length);
        return before is null || before.MinInSyncReplicas != told.MinInSyncReplicas || before.Settings != told.Settings
            ? [.. all]
            // Two images share the registrations that are the same in both.
            : [.. all.Where(index => !ReferenceEquals(before.Topic.Find(index), told.Topic.Partitions[index]))];
    }

    public void Forget(Guid topic) => _topics.Remove(topic);
}
