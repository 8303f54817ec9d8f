using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Metadata.Controller;

/// <summary>
/// Keeps a cluster that may take over from giving out an identity that the source of a mirror could have given.
/// </summary>
/// <remarks>
/// With its first mirror a cluster gets a <i>slot</i>, and keeps it for good. Its producer ids, schema ids and query
/// ids derive from the slot. The slot is stored as the range of <see cref="MetadataImage.NextProducerId"/>, so nodes of
/// all versions read it and count on in it. Leader epochs must also ascend for clients that move, so they keep a
/// distance above those of the source.
/// </remarks>
public static class MirrorIdentities
{
    private const int Slots = 10_000;

    /// <summary>No cluster that counts from 0 gets this far.</summary>
    private const long FirstSlotProducerId = 1L << 48;

    /// <summary>All slots end below 2^53, up to which readers of JSON keep every digit.</summary>
    private const long ProducerIdsPerSlot = 1L << 39;

    /// <summary>Leaves space for elections, whatever epoch a source reports.</summary>
    private const int MaxFirstLeaderEpoch = 2_000_000_000;

    /// <returns>0 to 9,999; null for a cluster that has never had a mirror.</returns>
    public static int? SlotOf(MetadataImage image) =>
        IsInSlot(image.NextProducerId)
            ? (int)((image.NextProducerId - FirstSlotProducerId) / ProducerIdsPerSlot % Slots)
            : null;

    /// <summary>
    /// Whether a producer id must not be given out again, because the cluster has got its slot since the id was
    /// allocated.
    /// </summary>
    /// <param name="laterId">An id that the cluster has allocated since, or will allocate next.</param>
    public static bool IsRetired(long producerId, long laterId) => IsInSlot(laterId) && !IsInSlot(producerId);

    /// <summary>
    /// Gives a slot to a cluster whose mirrors a version without slots has started, also if they are stopped by now.
    /// </summary>
    internal static IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context) =>
        image.Mirrors is { IsEmpty: true, FirstEpochs.IsEmpty: true } ? [] : ReserveSlot(image, [], context);

    /// <summary>The record that gives the cluster its slot; none if it has one.</summary>
    /// <param name="newSources">The cluster ids of sources that the image does not have yet.</param>
    internal static IReadOnlyList<IMessage> ReserveSlot(
        MetadataImage image, IEnumerable<string> newSources, ControllerContext context)
    {
        if (SlotOf(image) is not null)
        {
            return [];
        }

        // A source need not tell its slot: its cluster id does. The odd slots are for clusters whose id gives the same
        // one as a source's.
        var preferred = ComputePreferredSlot(context.ClusterId);
        var sources = image.Mirrors.ByName.Values.Select(mirror => mirror.SourceClusterId).Concat(newSources);
        var slot = sources.Any(source => ComputePreferredSlot(source) == preferred) ? preferred + 1 : preferred;

        // The random start keeps apart the producers of clusters that know nothing of each other, such as two mirrors
        // of one source.
        var next = FirstSlotProducerId + (slot * ProducerIdsPerSlot) + context.Random.NextInt64(ProducerIdsPerSlot / 2);
        return [new ProducerIdsRecord { BrokerId = -1, BrokerEpoch = -1, NextProducerId = next }];
    }

    /// <summary>The lowest leader epoch that a mirrored topic may have.</summary>
    internal static int MinLeaderEpoch(MirroredTopic topic)
    {
        var source = long.Parse(
            topic.Marks.GetValueOrDefault(MirrorMarks.SourceLeaderEpoch, "0"), CultureInfo.InvariantCulture);
        return (int)Math.Min(source + MirrorMarks.LeaderEpochGap, MaxFirstLeaderEpoch);
    }

    /// <summary>
    /// The records that lift each partition to <see cref="MinLeaderEpoch"/>. Leaders and replicas stay.
    /// </summary>
    internal static IEnumerable<IMessage> RaiseLeaderEpochs(MetadataImage image, MirroredTopic mirrored)
    {
        var minEpoch = MinLeaderEpoch(mirrored);
        return
            from entry in (image.FindTopic(mirrored.Id)?.Partitions ?? []).Index()
            where entry.Item.LeaderEpoch < minEpoch
            let raised = entry.Item with { LeaderEpoch = minEpoch, PartitionEpoch = entry.Item.PartitionEpoch + 1 }
            select ImageRecords.Of(mirrored.Id, entry.Index, raised);
    }

    /// <summary>
    /// The first leader epoch of a partition that is added. The source may have had it, also if the mirror has never
    /// seen it.
    /// </summary>
    internal static int FirstLeaderEpoch(MetadataImage image, TopicImage topic) =>
        image.Mirrors.Find(topic.Id) is not null || image.Mirrors.FirstEpochs.ContainsKey(topic.Id)
            ? topic.Partitions[0].LeaderEpoch
            : 0;

    private static bool IsInSlot(long producerId) => producerId >= FirstSlotProducerId;

    private static int ComputePreferredSlot(string clusterId) =>
        2
        * (int)(BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(clusterId))) % (Slots / 2));
}
