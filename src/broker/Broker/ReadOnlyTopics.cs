using Milena.Metadata.Image;
using Milena.Model;
using Milena.Wire;

namespace Milena.Broker;

/// <summary>What clients are sent when they write to a topic that a mirror keeps read-only.</summary>
internal static class ReadOnlyTopics
{
    /// <summary>No client retries it, and none takes it for a reason to end the producer.</summary>
    public const ErrorCode Error = ErrorCode.PolicyViolation;

    public static bool RejectsWrites(MetadataImage image, string topic) =>
        image.FindTopic(topic) is { } found && FindRejectionReason(image, found.Id) is not null;

    /// <returns>
    /// Null if the write may go on to the replica. That includes a topic that is being sealed: the cutover may be
    /// complete on other nodes already. Until it is complete here, the replica responds with a retriable error.
    /// </returns>
    public static string? FindRejectionReason(MetadataImage image, Guid topicId)
    {
        if (image.Mirrors.Find(topicId) is not { IsReadOnly: true } mirrored || mirrored.State == MirrorState.Sealing)
        {
            return null;
        }

        if (image.FindTopic(topicId) is not { } topic)
        {
            return null;
        }

        if (mirrored.State == MirrorState.HandingBack)
        {
            return $"The topic {topic.Name} is read-only: it is being handed back to the source of the mirror '{mirrored.Mirror}'. Write there.";
        }

        return $"The topic {topic.Name} is read-only: it follows another cluster through the mirror '{mirrored.Mirror}'. "
            + $"Write to that cluster, or cut the topic over with: milena mirror switch {mirrored.Mirror} {topic.Name}";
    }

    /// <summary>
    /// Whether the source may hold offsets beyond the end of the topic's logs that will still arrive.
    /// </summary>
    public static bool MayGrowFromSource(MetadataImage image, Guid topicId) =>
        image.Mirrors.Find(topicId) is { IsReadOnly: true } and not { State: MirrorState.Sealing, IsForced: true };

    /// <summary>
    /// Whether a consumer whose offset is beyond the end of a log waits, instead of getting OFFSET_OUT_OF_RANGE.
    /// </summary>
    /// <param name="checksEpochs">
    /// Whether the consumer checks its offset under each new leader epoch. It then learns the end after a forced
    /// cutover.
    /// </param>
    public static bool CanWaitBeyondLogEnd(MetadataImage image, Guid topicId, bool checksEpochs)
    {
        if (checksEpochs)
        {
            return image.Mirrors.Find(topicId) is { IsReadOnly: true };
        }

        return MayGrowFromSource(image, topicId);
    }
}
