namespace Milena.Operations.Nodes;

/// <summary>The bytes that each node can still take, by the same limits as the controller's balancer.</summary>
/// <remarks>A replica that is being copied counts in full. A node whose disks are unknown has no limit.</remarks>
internal sealed class FreeDiskSpace
{
    /// <summary>Sharing the load fills a disk to this share of its capacity.</summary>
    public const double SharingFill = 0.80;

    /// <summary>The replicas of a node that leaves may fill a disk this far.</summary>
    public const double RemovalFill = 0.95;

    private readonly Dictionary<int, long> _freeBytesByNode;

    public FreeDiskSpace(ClusterLayout layout, double fill)
    {
        // The tightest directory counts, because a broker does not choose a replica's directory by its space.
        _freeBytesByNode = layout.Nodes.Where(node => node.Disks.Count > 0)
            .ToDictionary(node => node.Id, node => node.Disks.Min(disk => (long)(disk.Capacity * fill) - disk.Bytes));
        foreach (var partition in layout.Partitions)
        {
            foreach (var node in partition.Adding)
            {
                Reserve(partition, node);
            }
        }
    }

    public bool Fits(PartitionLayout partition, int node) =>
        partition.Bytes < _freeBytesByNode.GetValueOrDefault(node, long.MaxValue);

    public void Reserve(PartitionLayout partition, int node)
    {
        if (_freeBytesByNode.TryGetValue(node, out var freeBytes))
        {
            _freeBytesByNode[node] = freeBytes - partition.Bytes;
        }
    }
}
