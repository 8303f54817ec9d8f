using System.Collections.Concurrent;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>Keeps the <see cref="TierTopic"/> descriptions in the store current. Thread-safe.</summary>
internal sealed class TierDescriptions(ITierStore store, MetadataStore metadata)
{
    private readonly ConcurrentDictionary<Guid, byte[]> _stored = new();

    public async Task UpdateAsync(Guid topicId, CancellationToken cancellation)
    {
        var image = metadata.Current;
        if (image.FindTopic(topicId) is not { } topic)
        {
            return;
        }

        var settings = HistorySettings.AddTo(image, ConfigResource.Topic(topic.Name)).ToDictionary();
        var first = topic.Partitions[0];
        var description = new TierTopic(
            topicId,
            topic.Name,
            topic.Partitions.Length,
            ReplicationFactor: first.Replicas.Length - first.AddingReplicas.Length,
            new SortedDictionary<string, string>(settings, StringComparer.Ordinal));
        var json = description.ToJson();
        if (!_stored.TryGetValue(topicId, out var stored) || !stored.SequenceEqual(json))
        {
            await description.StoreAsync(store, cancellation).ConfigureAwait(false);
            _stored[topicId] = json;
        }
    }

    public void Forget(Guid topicId) => _stored.TryRemove(topicId, out _);
}
