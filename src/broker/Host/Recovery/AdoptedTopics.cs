using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Protocol;
using Milena.Settings;
using Milena.Tier;

namespace Milena.Host.Recovery;

/// <summary>Adds the topics that tiered storage has, and whose id and name the metadata lacks.</summary>
/// <remarks>Their logs start empty, so each leader continues after the store's last record.</remarks>
internal static class AdoptedTopics
{
    /// <param name="topics">Of topics with the same name, the first one wins.</param>
    public static MetadataImage AddTo(MetadataImage image, IEnumerable<TierTopic> topics)
    {
        var missing = topics.Where(topic => image.FindTopic(topic.Id) is null && image.FindTopic(topic.Name) is null)
            .DistinctBy(topic => topic.Name);
        return image.With([.. missing.SelectMany(CreateRecords)]);
    }

    private static IEnumerable<IMessage> CreateRecords(TierTopic topic)
    {
        yield return new TopicRecord { Name = topic.Name, TopicId = topic.Id };

        // The former cluster's defaults are lost, and this one's could delete what they have kept.
        var settings = new Dictionary<string, string>(topic.Settings)
        {
            ["remote.storage.enable"] = "true",
            ["retention.ms"] = "-1",
            ["retention.bytes"] = "-1",
        };
        settings.TryAdd(
            TopicSettingRules.TargetReplicationFactor, topic.ReplicationFactor.ToString(CultureInfo.InvariantCulture));
        foreach (var record in HistorySettings.CreateRecords(topic.Name, topic.Id, settings))
        {
            yield return record;
        }

        for (var index = 0; index < topic.Partitions; index++)
        {
            // The recovery chooses a replica.
            yield return new PartitionRecord
            {
                TopicId = topic.Id,
                PartitionId = index,
                Leader = PartitionRegistration.NoLeader,
                LeaderEpoch = topic.LeaderEpoch,
                PartitionEpoch = 0,
            };
        }
    }
}
