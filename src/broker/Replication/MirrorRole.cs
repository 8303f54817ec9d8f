using Milena.Metadata.Image;
using Milena.Storage;
using Milena.Wire;

namespace Milena.Replication;

/// <summary>What a leader does for a topic that a mirror keeps read-only.</summary>
/// <param name="Epoch">Counts the topic's changes of state; not a leader epoch.</param>
/// <param name="IsForced">The cutover does not wait for the source.</param>
public sealed record MirrorRole(MirrorState State, int Epoch, bool IsForced)
{
    /// <summary>Whether the leader appends the source's records. If not, the leader seals the log at its end.</summary>
    public bool Follows => State is MirrorState.Following or MirrorState.CatchingUp;

    public bool AbortsTransactions => State == MirrorState.Sealing && IsForced;

    /// <returns>Null for a writable topic.</returns>
    public static MirrorRole? Of(MirroredTopic? topic) =>
        topic is { IsReadOnly: true } ? new(topic.State, topic.Epoch, topic.IsForced) : null;

    /// <summary>Adjusts a topic's settings for one log that is, or once was, mirrored.</summary>
    internal static LogSettings AdjustLogSettings(
        LogSettings settings, MirrorsImage mirrors, Guid topicId, int partition)
    {
        if (mirrors.Find(topicId) is not { IsReadOnly: true, State: not MirrorState.HandingBack })
        {
            var epoch = mirrors.FirstEpochOf(topicId, partition);
            return epoch > 0 ? settings with { OwnFromEpoch = epoch } : settings;
        }

        if (settings.RemoteStorageEnable)
        {
            return settings with { OwnFromEpoch = int.MaxValue };
        }

        // The log's start follows the source's. Local retention could delete what the source keeps, and empty the copy
        // while the source is unreachable.
        return settings with
        {
            OwnFromEpoch = int.MaxValue,
            RetentionMs = LogSettings.Unlimited,
            RetentionBytes = LogSettings.Unlimited,
        };
    }
}
