using System.Globalization;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Image;

/// <summary>
/// The forks that forced recoveries have given to topics which may have lost records. New records reuse the offsets
/// from a fork on, so a group's earlier commit counts only up to there.
/// </summary>
/// <remarks>
/// A recovery gives its topics one fork id, and all partitions of <c>__consumer_offsets</c> one leader epoch. A config
/// record that no request reads or writes maps that id to that epoch. An instance is not thread-safe.
/// </remarks>
public sealed class RecoveryForks(MetadataImage image)
{
    private static readonly ConfigResource Resource = new(ConfigResourceType.BrokerLogger, "recovery-forks");

    private readonly Dictionary<long, int> _epochsById = image.ConfigOf(Resource).ToDictionary(
        entry => long.Parse(entry.Key, CultureInfo.InvariantCulture),
        entry => int.Parse(entry.Value, CultureInfo.InvariantCulture));

    private readonly Dictionary<string, TopicForks> _forksByTopic = [];

    /// <param name="endOffsets">For each topic to fork, the offsets at which its partitions continue.</param>
    /// <param name="offsetsEpoch">The leader epoch in which <c>__consumer_offsets</c> continues.</param>
    public static IReadOnlyList<IMessage> CreateRecords(
        MetadataImage image, IReadOnlyDictionary<string, List<long>> endOffsets, int offsetsEpoch, long timestampMs)
    {
        if (endOffsets.Count == 0)
        {
            return [];
        }

        var id = image.TopicsById.Values.SelectMany(topic => ReadForks(image, topic.Name).All, (_, fork) => fork.Id + 1)
            .Append(Math.Max(timestampMs / 1000, TopicForks.MinId))
            .Max();
        var time = DateTimeOffset.FromUnixTimeSeconds(id);
        var recovery = new ConfigRecord
        {
            ResourceType = (sbyte)Resource.Type,
            ResourceName = Resource.Name,
            Name = id.ToString(CultureInfo.InvariantCulture),
            Value = offsetsEpoch.ToString(CultureInfo.InvariantCulture),
        };
        return [recovery, .. endOffsets.Select(topic => MirrorRecords.Fork(image, topic.Key, time, topic.Value))];
    }

    /// <summary>The highest offset of a commit that still means the same records.</summary>
    /// <param name="commitEpoch">The leader epoch of the commit's batch in <c>__consumer_offsets</c>.</param>
    public long GetMaxOffset(string topic, int partition, int commitEpoch)
    {
        if (_epochsById.Count == 0)
        {
            return long.MaxValue;
        }

        if (!_forksByTopic.TryGetValue(topic, out var forks))
        {
            forks = ReadForks(image, topic);
            _forksByTopic[topic] = forks;
        }

        return forks.All.Where(fork => _epochsById.TryGetValue(fork.Id, out var epoch) && commitEpoch < epoch)
            .Select(fork => fork.GetStartOffset(partition))
            .DefaultIfEmpty(long.MaxValue)
            .Min();
    }

    private static TopicForks ReadForks(MetadataImage image, string topic) =>
        TopicForks.Parse(image.ConfigOf(new(ConfigResourceType.Topic, topic)).GetValueOrDefault(TopicForks.Setting));
}
