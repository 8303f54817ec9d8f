using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>Lets a topic that is created again begin above the leader epochs of the deleted one.</summary>
/// <remarks>
/// A running consumer then validates its position (KIP-320), learns that its epoch ends at the new log's start, and
/// continues there.
/// </remarks>
internal static class DeletedTopicEpochs
{
    /// <summary>Beyond this many names, the oldest deletions are forgotten.</summary>
    internal const int MaxNames = 10_000;

    /// <summary>The lowest leader epoch that no deleted topic of this name has used.</summary>
    public static int FindNext(MetadataImage image, string topic) =>
        image.DeletedTopics.GetValueOrDefault(topic)?.NextLeaderEpoch ?? 0;

    /// <summary>The records to append with the removal of these topics.</summary>
    public static IEnumerable<IMessage> Remember(MetadataImage image, IEnumerable<TopicImage> deleted)
    {
        var added = deleted.Take(MaxNames).ToDictionary(topic => topic.Name, topic => new DeletedTopicRecord
        {
            Name = topic.Name,
            NextLeaderEpoch = topic.Partitions.Max(partition => partition.LeaderEpoch) + 1,
            MetadataOffset = image.Offset,
        });
        var stored = image.DeletedTopics;
        var excess = stored.Count + added.Keys.Count(name => !stored.ContainsKey(name)) - MaxNames;
        var forgotten = stored.Where(entry => !added.ContainsKey(entry.Key))
            .OrderBy(entry => entry.Value.MetadataOffset)
            .ThenBy(entry => entry.Key, StringComparer.Ordinal)
            .Take(excess);
        return [.. forgotten.Select(entry => new DeletedTopicRecord { Name = entry.Key }), .. added.Values];
    }
}
