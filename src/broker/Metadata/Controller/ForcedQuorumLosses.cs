using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>Records what a forced quorum gives up, in the snapshot from which the cluster continues.</summary>
/// <param name="foundAtMs">Must be the same on all survivors, which each compute the snapshot.</param>
public sealed class ForcedQuorumLosses(MetadataImage image, long foundAtMs)
{
    private readonly LossChanges _changes = new(image);

    public void AddEmptyPartition(PartitionRecord partition) =>
        Add(partition, LossKind.LogEnd, firstOffset: 0, "the cluster was recovered without any of its replicas");

    public void AddOutOfSyncPartition(PartitionRecord partition) => Add(
        partition,
        LossKind.UncleanElection,
        PartitionLoss.UnknownOffset,
        "the cluster was recovered without a replica that is known to have been in sync");

    public IReadOnlyList<IMessage> CreateRecords() => _changes.Records;

    private void Add(PartitionRecord partition, LossKind kind, long firstOffset, string reason)
    {
        var loss = new PartitionLoss(
            kind, firstOffset, PartitionLoss.UnknownOffset, BrokerId: partition.Isr[0], foundAtMs, reason);
        _changes.Add(partition.TopicId, partition.PartitionId, loss);
    }
}
