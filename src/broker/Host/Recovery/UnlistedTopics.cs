using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Host.Recovery;

/// <summary>
/// Adds the topics and partitions that survivors have logs of, but whose creation is in the lost end of the metadata.
/// </summary>
internal static class UnlistedTopics
{
    private sealed record FoundLog(int NodeId, SurvivingLog Log);

    /// <param name="lineage">Of the log that the image comes from.</param>
    public static MetadataImage AddTo(MetadataImage image, LogLineage lineage, IReadOnlyList<Survivor> survivors)
    {
        var logs = survivors.SelectMany(
            survivor => survivor.Logs.Where(log => !WasDeleted(log, survivor, image, lineage)),
            (survivor, log) => new FoundLog(survivor.NodeId, log));
        var records = logs.GroupBy(found => found.Log.Topic).SelectMany(topic => CreateRecords(image, [.. topic]));
        return image.With([.. records]);
    }

    /// <summary>
    /// The image continues the survivor's own metadata, unless a recovery lies between them. So a topic that only the
    /// survivor knows was deleted.
    /// </summary>
    private static bool WasDeleted(SurvivingLog log, Survivor survivor, MetadataImage image, LogLineage lineage) =>
        log.IsKnown
        && image.FindTopic(log.TopicId) is null
        && !survivor.Metadata.DecodeLineage().IsLeftOutBy(lineage);

    /// <param name="logs">The logs of one topic name.</param>
    private static IEnumerable<IMessage> CreateRecords(MetadataImage image, List<FoundLog> logs)
    {
        var name = logs[0].Log.Topic;
        var listed = image.FindTopic(name);
        if (listed is not null && logs.Exists(found => found.Log.BelongsTo(listed)))
        {
            return CreatePartitions(listed, logs);
        }

        if (logs.Find(found => found.Log.TopicId != Guid.Empty) is not { } first)
        {
            return [];
        }

        // A listed topic without any log, beside logs with another id, was deleted and created again.
        IMessage[] removal = listed is null ? [] : [new RemoveTopicRecord { TopicId = listed.Id }];
        var topic = new TopicImage(name, first.Log.TopicId, []);
        return
        [
            .. removal,
            new TopicRecord { Name = name, TopicId = topic.Id },
            .. CreateSettings(name),
            .. CreatePartitions(topic, logs),
        ];
    }

    private static IEnumerable<IMessage> CreatePartitions(TopicImage topic, List<FoundLog> logs)
    {
        var nodesByPartition = logs.Where(found => found.Log.BelongsTo(topic))
            .ToLookup(found => found.Log.Partition, found => found.NodeId);
        var count = nodesByPartition.Max(partition => partition.Key) + 1;
        for (var index = topic.Partitions.Length; index < count; index++)
        {
            // The ISR is unknown, so no replica counts as in sync.
            yield return new PartitionRecord
            {
                TopicId = topic.Id,
                PartitionId = index,
                Replicas = [.. nodesByPartition[index].Distinct()],
                Leader = PartitionRegistration.NoLeader,
                LeaderEpoch = 0,
                PartitionEpoch = 0,
            };
        }
    }

    /// <summary>The topic's settings are lost, and the default retention could delete what they have kept.</summary>
    private static IEnumerable<IMessage> CreateSettings(string topic)
    {
        if (topic is TopicNames.ConsumerOffsets or TopicNames.TransactionState)
        {
            return [CreateSetting(topic, "cleanup.policy", "compact")];
        }

        return [CreateSetting(topic, "retention.ms", "-1"), CreateSetting(topic, "retention.bytes", "-1")];
    }

    private static ConfigRecord CreateSetting(string topic, string name, string value) =>
        new() { ResourceType = (sbyte)ConfigResourceType.Topic, ResourceName = topic, Name = name, Value = value };
}
