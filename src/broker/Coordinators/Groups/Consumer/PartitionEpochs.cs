using Milena.Coordinators.Groups.Assigned;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>Since which of its epochs a member has each of its partitions. A commit that is older than the member's epoch counts if the partition was the member's already (KIP-1251).</summary>
internal sealed class PartitionEpochs
{
    public static readonly PartitionEpochs Empty = new([]);

    private readonly Dictionary<PartitionId, int> _epochs;

    private PartitionEpochs(Dictionary<PartitionId, int> epochs) => _epochs = epochs;

    /// <param name="partition">That the member has.</param>
    public int this[PartitionId partition] => _epochs[partition];

    public static PartitionEpochs Of(IEnumerable<(PartitionId Partition, int Epoch)> epochs)
    {
        var known = new Dictionary<PartitionId, int>();
        foreach (var (partition, epoch) in epochs)
        {
            known[partition] = epoch;
        }

        return new PartitionEpochs(known);
    }

    public bool Has(PartitionId partition, int epoch) => _epochs.TryGetValue(partition, out var since) && since <= epoch;

    /// <summary>The member has other partitions from now on.</summary>
    /// <param name="epoch">Of the member: that of the partitions that are new.</param>
    public PartitionEpochs For(PartitionSet held, int epoch) => Of(held.Select(partition => (partition, _epochs.GetValueOrDefault(partition, epoch))));

    public override string ToString() => string.Join(' ', _epochs.OrderBy(one => one.Key).Select(one => $"{one.Key.Topic}:{one.Key.Partition}@{one.Value}"));
}
