using Milena.Metadata.Image;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Broker.Handlers;

/// <summary>
/// Finds the end of a leader epoch for a consumer whose epoch may come from a mirror's source cluster.
/// </summary>
/// <remarks>
/// The local log does not contain the source's epochs. A normal lookup would send such a consumer back to the start of
/// the log, or make it reset its offset.
/// </remarks>
internal static class MirroredEpochs
{
    public static EpochEnd FindEpochEnd(MetadataImage image, Replica replica, int epoch)
    {
        var currentEpoch = replica.Leadership.Epoch;
        if (epoch >= 0 && ReadOnlyTopics.MayGrowFromSource(image, replica.Id.TopicId))
        {
            // The local log is a prefix of the source's log. Report no end, so that a consumer that is ahead waits
            // instead of truncating.
            return new EpochEnd(epoch, long.MaxValue);
        }

        // All epochs before the cutover, of either cluster, end at the cutover. A consumer that has read further at the
        // source continues from that offset.
        var lastSharedEpoch = currentEpoch;
        var isSealed = image.Mirrors.Find(replica.Id.TopicId) is { IsReadOnly: true };
        if (!isSealed)
        {
            var firstLocalEpoch = image.Mirrors.FirstEpochOf(replica.Id.TopicId, replica.TopicPartition.Partition);
            lastSharedEpoch = Math.Min(firstLocalEpoch - 1, currentEpoch);
        }

        if (epoch >= 0 && epoch < lastSharedEpoch)
        {
            return new EpochEnd(epoch, replica.EndOffsetForEpoch(lastSharedEpoch).EndOffset);
        }

        return replica.EndOffsetForEpoch(epoch);
    }
}
