using Milena.Coordinators.Groups.Assigned;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// The epoch in which a member received each of its partitions. A commit with an old member epoch is valid if the
/// member already owned the partition in that epoch (KIP-1251).
/// </summary>
internal sealed class PartitionEpochs
{
    public static readonly PartitionEpochs Empty = new([]);

    private readonly Dictionary<PartitionId, int> _epochs;

    private PartitionEpochs(Dictionary<PartitionId, int> epochs) => _epochs = epochs;

    /// <param name="partition">A partition that the member owns.</param>
    public int this[PartitionId partition] => _epochs[partition];

    public static PartitionEpochs Of(IEnumerable<(PartitionId Partition, int Epoch)> epochs)
    {
        var epochsByPartition = new Dictionary<PartitionId, int>();
        foreach (var (partition, epoch) in epochs)
        {
            epochsByPartition[partition] = epoch;
        }

        return new PartitionEpochs(epochsByPartition);
    }

    public bool WasOwnedInEpoch(PartitionId partition, int epoch) =>
        _epochs.TryGetValue(partition, out var since) && since <= epoch;

    /// <summary>
    /// The epochs for a new set of partitions. Partitions that the member keeps also keep their epochs.
    /// </summary>
    /// <param name="epoch">The member's epoch, which new partitions get.</param>
    public PartitionEpochs WithPartitions(PartitionSet partitions, int epoch) =>
        Of(partitions.Select(partition => (partition, _epochs.GetValueOrDefault(partition, epoch))));

    public override string ToString() =>
        string.Join(
            ' ',
            _epochs.OrderBy(epoch => epoch.Key)
                .Select(epoch => $"{epoch.Key.Topic}:{epoch.Key.Partition}@{epoch.Value}"));
}
