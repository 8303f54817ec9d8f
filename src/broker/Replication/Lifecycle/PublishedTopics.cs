using Milena.Metadata.Image;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// The metadata that a topic's replicas get: the replicas and leader of each partition, and the topic's settings.
/// </summary>
public sealed record PublishedTopic(
    TopicImage Topic, LogSettings Settings, int? MinInSyncReplicas, MirrorRole? Mirror = null);

/// <summary>
/// The metadata last sent to each topic's replicas, so that a change is sent only to the replicas that it affects.
/// </summary>
/// <remarks>Not thread-safe: it belongs to one actor.</remarks>
public sealed class PublishedTopics
{
    private readonly Dictionary<Guid, PublishedTopic> _topics = [];

    public IReadOnlyCollection<PublishedTopic> All => _topics.Values;

    /// <summary>Null for a topic that was never added, or was removed.</summary>
    public PublishedTopic? Find(Guid topic) => _topics.GetValueOrDefault(topic);

    /// <returns>The partitions that have changed; all of them if the settings have changed.</returns>
    public IReadOnlyList<int> Publish(PublishedTopic published)
    {
        var previous = _topics.GetValueOrDefault(published.Topic.Id);
        _topics[published.Topic.Id] = published;
        var indexes = Enumerable.Range(0, published.Topic.Partitions.Length);
        if (previous is null || HaveDifferentSettings(previous, published))
        {
            return [.. indexes];
        }

        // Comparing references is enough, because images share unchanged registrations.
        return
        [
            .. indexes.Where(index => !ReferenceEquals(previous.Topic.Find(index), published.Topic.Partitions[index])),
        ];
    }

    public void Forget(Guid topic) => _topics.Remove(topic);

    private static bool HaveDifferentSettings(PublishedTopic previous, PublishedTopic current) =>
        previous.MinInSyncReplicas != current.MinInSyncReplicas
        || previous.Settings != current.Settings
        || previous.Mirror != current.Mirror;
}
