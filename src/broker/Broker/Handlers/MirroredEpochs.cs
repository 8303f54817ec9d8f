using Milena.Metadata.Image;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Broker.Handlers;

/// <summary>Where a leader epoch ends for a consumer that may have got it from the source of a mirror.</summary>
/// <remarks>
/// The log does not have the source's epochs. Its own response would send such a consumer to the log's start, or make
/// it reset its offset.
/// </remarks>
internal static class MirroredEpochs
{
    public static EpochEnd EndOf(MetadataImage image, Replica replica, int epoch)
    {
        var currentEpoch = replica.Leadership.Epoch;
        if (epoch >= 0 && ReadOnlyTopics.MayGrowFromSource(image, replica.Id.TopicId))
        {
            // The log is a prefix of the source's, so a consumer that is ahead of it waits.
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
