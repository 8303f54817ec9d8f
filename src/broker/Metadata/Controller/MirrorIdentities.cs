using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Ensures that a mirror's destination cluster never allocates an id that its source cluster could have allocated too.
/// </summary>
/// <remarks>
/// With its first mirror, a cluster permanently gets a <i>slot</i>: a number that selects its own ranges of producer
/// ids, schema ids and query ids. The slot has no record of its own. It follows from the range that contains
/// <see cref="MetadataImage.NextProducerId"/>.
/// Leader epochs are kept a fixed gap above those of the source, because a client that moves over must see them
/// increase.
/// </remarks>
public static class MirrorIdentities
{
    private const int Slots = 10_000;

    /// <summary>The start of slot 0. A cluster without a slot counts from 0, and never reaches this id.</summary>
    private const long FirstSlotProducerId = 1L << 48;

    /// <summary>Chosen so that all ids stay below 2^53, the limit up to which JSON parsers are exact.</summary>
    private const long ProducerIdsPerSlot = 1L << 39;

    /// <summary>Caps the initial leader epoch, so that later elections stay below the 32-bit limit.</summary>
    private const int MaxFirstLeaderEpoch = 2_000_000_000;

    /// <returns>0 to 9,999; null for a cluster that has never had a mirror.</returns>
    public static int? SlotOf(MetadataImage image) =>
        IsInSlot(image.NextProducerId)
            ? (int)((image.NextProducerId - FirstSlotProducerId) / ProducerIdsPerSlot % Slots)
            : null;

    /// <summary>The record that gives the cluster its slot; none if it has one.</summary>
    /// <param name="newSources">The cluster ids of sources that the image does not have yet.</param>
    internal static IReadOnlyList<IMessage> ReserveSlot(
        MetadataImage image, IEnumerable<string> newSources, ControllerContext context)
    {
        if (SlotOf(image) is not null)
        {
            return [];
        }

        // The preferred slot is an even number derived from the cluster id, so a source need not report its own. If a
        // source has the same preferred slot, this cluster takes the odd slot after it.
        var preferred = ComputePreferredSlot(context.ClusterId);
        var sources = image.Mirrors.ByName.Values.Select(mirror => mirror.SourceClusterId).Concat(newSources);
        var slot = sources.Any(source => ComputePreferredSlot(source) == preferred) ? preferred + 1 : preferred;

        // Start at a random point in the slot. This separates the producer ids of clusters that share a slot without
        // knowing of each other, such as two mirrors of one source.
        var next = FirstSlotProducerId + (slot * ProducerIdsPerSlot) + context.Random.NextInt64(ProducerIdsPerSlot / 2);
        return [new ProducerIdsRecord { BrokerId = -1, BrokerEpoch = -1, NextProducerId = next }];
    }

    /// <summary>The lowest leader epoch that a mirrored topic may have.</summary>
    internal static int MinLeaderEpoch(MirroredTopic topic)
    {
        var source = Math.Max(0L, topic.Progress.SourceLeaderEpoch);
        return (int)Math.Min(source + MirrorTopicProgress.LeaderEpochGap, MaxFirstLeaderEpoch);
    }

    /// <summary>
    /// Returns the records that raise each partition's leader epoch to <see cref="MinLeaderEpoch"/>, without changing
    /// leaders or replicas.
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
    /// The records that begin a new leader epoch in each partition, above <see cref="MinLeaderEpoch"/>, and store it in
    /// <see cref="MirrorsImage.FirstEpochs"/>.
    /// </summary>
    /// <remarks>
    /// A follower replicates no batch of an epoch before it has learned of that epoch. It therefore always knows
    /// whether a batch comes from the source cluster's producers or from this cluster's.
    /// </remarks>
    internal static IEnumerable<IMessage> BeginFirstEpochs(MetadataImage image, MirroredTopic mirrored)
    {
        var topic = image.TopicsById[mirrored.Id];
        var minEpoch = MinLeaderEpoch(mirrored);
        var epochs = topic.Partitions.Select(partition => Math.Max(partition.LeaderEpoch, minEpoch) + 1);
        return
        [
            .. RaiseLeaderEpochs(image, mirrored),
            new MirrorEpochsRecord { TopicId = topic.Id, FirstEpochs = [.. epochs] },
            .. ForkDecisions.BeginLeaderEpochs(topic),
        ];
    }

    /// <summary>
    /// Returns the initial leader epoch of an added partition. In a topic that is or was mirrored, this is the epoch of
    /// partition 0, because the source may have had the new partition even if the mirror never saw it.
    /// </summary>
    internal static int FirstLeaderEpoch(MetadataImage image, TopicImage topic) =>
        image.Mirrors.Find(topic.Id) is not null || image.Mirrors.FirstEpochs.ContainsKey(topic.Id)
            ? topic.Partitions[0].LeaderEpoch
            : 0;

    private static bool IsInSlot(long producerId) => producerId >= FirstSlotProducerId;

    private static int ComputePreferredSlot(string clusterId)
    {
        var hash = BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(clusterId)));
        return 2 * (int)(hash % (Slots / 2));
    }
}
