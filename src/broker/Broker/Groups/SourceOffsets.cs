using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Broker.Groups;

/// <summary>Copies a group's offsets from a mirror's source cluster on demand, when a consumer requests them.</summary>
public interface ISourceOffsets
{
    /// <summary>Refreshes the group's offsets. The task completes within seconds and never faults.</summary>
    /// <param name="partitions">Partitions of the mirror's topics.</param>
    /// <returns>False if the consumer has to ask again.</returns>
    Task<bool> TryRefreshAsync(string mirror, string group, bool isShare, IReadOnlyList<TopicPartition> partitions);

    /// <summary>Refreshes the offsets, and adds those that are only for this consumer to the given set.</summary>
    Task<bool> TryRefreshAsync(
        string mirror, string group, bool isShare, IReadOnlyList<TopicPartition> partitions, UnstoredOffsets unstored)
        => TryRefreshAsync(mirror, group, isShare, partitions);
}

internal static class SourceOffsets
{
    /// <returns>False if the consumer has to ask again.</returns>
    /// <param name="partitions">Any partitions. Only those whose mirror copies this group are refreshed.</param>
    public static async Task<bool> TryRefreshOffsetsAsync(
        this BrokerContext broker,
        string group,
        bool isShare,
        IEnumerable<TopicPartition> partitions,
        UnstoredOffsets unstored)
    {
        if (broker.SourceOffsets is not { } source || group.Length == 0)
        {
            return true;
        }

        var image = broker.Image;
        var refreshes = new List<Task<bool>>();
        foreach (var mirrorPartitions in partitions.Distinct().GroupBy(partition => FindMirrorName(image, partition)))
        {
            if (mirrorPartitions.Key is { } mirror && image.Mirrors.ByName[mirror].Settings.TakesGroup(group))
            {
                refreshes.Add(source.TryRefreshAsync(mirror, group, isShare, [.. mirrorPartitions], unstored));
            }
        }

        var areCurrent = await Task.WhenAll(refreshes);
        return !areCurrent.Contains(false);
    }

    private static string? FindMirrorName(MetadataImage image, TopicPartition partition)
    {
        if (image.FindTopic(partition.Topic) is not { } topic || topic.Find(partition.Partition) is null)
        {
            return null;
        }

        return image.Mirrors.Find(topic.Id)?.Mirror;
    }
}
