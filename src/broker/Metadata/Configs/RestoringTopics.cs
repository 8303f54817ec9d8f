using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Metadata.Configs;

/// <summary>The rules for topics whose restore from a backup is unfinished.</summary>
public static class RestoringTopics
{
    /// <summary>The error for a write. Producers retry it, and it guarantees that nothing was appended.</summary>
    public const ErrorCode Error = ErrorCode.NotEnoughReplicas;

    public static bool IsRestoring(MetadataImage image, string topic) =>
        image.ConfigOf(ConfigResource.Topic(topic)).GetValueOrDefault(Standby.Setting) == Standby.Restoring;

    /// <summary>Reserves the offsets below the topic's newest fork for the records of the backup.</summary>
    /// <returns>Why an ordinary write must wait; null if it may proceed.</returns>
    public static string? FindRejectionReason(MetadataImage image, TopicPartition partition, long logEndOffset)
    {
        if (!IsRestoring(image, partition.Topic))
        {
            return null;
        }

        var forks = image.FindTopic(partition.Topic)?.History.Forks ?? TopicForks.None;
        var restoredEnd = forks.All.LastOrDefault()?.GetStartOffset(partition.Partition) ?? 0;
        return logEndOffset < restoredEnd ? new Standby(SiteRole.Restoring).Explain(partition.Topic) : null;
    }
}
