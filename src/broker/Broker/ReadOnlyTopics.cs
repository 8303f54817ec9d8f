using Milena.Metadata.Image;
using Milena.Model;
using Milena.Wire;

namespace Milena.Broker;

/// <summary>The rules for writing to and reading from topics that are read-only because they are mirrored.</summary>
internal static class ReadOnlyTopics
{
    /// <summary>The error for a write. Clients neither retry it nor treat it as fatal for the producer.</summary>
    public const ErrorCode Error = ErrorCode.PolicyViolation;

    public static bool RejectsWrites(MetadataImage image, string topic) =>
        image.FindTopic(topic) is { } found && FindRejectionReason(image, found.Id) is not null;

    /// <returns>
    /// The error message, or null if the write may proceed to the replica. Writes also proceed in the state
    /// <see cref="MirrorState.Sealing"/>, because other nodes may have completed the cutover already. Until this node
    /// has too, the replica returns a retriable error.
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
    /// Whether more records may still arrive from the source. That ends when a forced cutover starts sealing the topic.
    /// </summary>
    public static bool MayGrowFromSource(MetadataImage image, Guid topicId) =>
        image.Mirrors.Find(topicId) is { IsReadOnly: true } and not { State: MirrorState.Sealing, IsForced: true };

    /// <summary>
    /// Whether a consumer whose offset is beyond the end of a log waits, instead of getting OFFSET_OUT_OF_RANGE.
    /// </summary>
    /// <param name="checksEpochs">
    /// Whether the consumer validates its offset whenever the leader epoch changes. Such a consumer can keep waiting
    /// during a forced cutover, because the validation will tell it the final end offset.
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
