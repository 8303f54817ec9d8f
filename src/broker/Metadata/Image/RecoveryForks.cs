using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Image;

/// <summary>
/// The forks that forced recoveries have given to topics which may have lost records. New records reuse the offsets
/// from a fork on, so a group's earlier commit counts only up to there.
/// </summary>
/// <remarks>
/// A recovery gives its topics one fork id, and all partitions of <c>__consumer_offsets</c> one leader epoch. A
/// <see cref="RecoveryForkRecord"/> maps that id to that epoch.
/// </remarks>
public sealed class RecoveryForks(MetadataImage image)
{
    /// <param name="endOffsets">For each topic to fork, the offsets at which its partitions continue.</param>
    /// <param name="offsetsEpoch">The leader epoch in which <c>__consumer_offsets</c> continues.</param>
    public static IReadOnlyList<IMessage> CreateRecords(
        MetadataImage image, IReadOnlyDictionary<string, List<long>> endOffsets, int offsetsEpoch, long timestampMs)
    {
        if (endOffsets.Count == 0)
        {
            return [];
        }

        var id = image.TopicsById.Values.SelectMany(topic => topic.History.Forks.All, (_, fork) => fork.Id + 1)
            .Append(Math.Max(timestampMs / 1000, TopicForks.MinId))
            .Max();
        var time = DateTimeOffset.FromUnixTimeSeconds(id);
        return
        [
            new RecoveryForkRecord { ForkId = id, OffsetsLeaderEpoch = offsetsEpoch },
            .. endOffsets.Select(topic => HistoryRecords.AddFork(image.TopicsByName[topic.Key], time, topic.Value)),
        ];
    }

    /// <summary>The highest offset of a commit that still means the same records.</summary>
    /// <param name="commitEpoch">The leader epoch of the commit's batch in <c>__consumer_offsets</c>.</param>
    public long GetMaxOffset(string topic, int partition, int commitEpoch)
    {
        if (image.OffsetsEpochsByFork.IsEmpty || image.FindTopic(topic) is not { } found)
        {
            return long.MaxValue;
        }

        return found.History.Forks.All
            .Where(fork => image.OffsetsEpochsByFork.TryGetValue(fork.Id, out var epoch) && commitEpoch < epoch)
            .Select(fork => fork.GetStartOffset(partition))
            .DefaultIfEmpty(long.MaxValue)
            .Min();
    }
}
