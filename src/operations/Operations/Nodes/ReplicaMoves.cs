using Milena.Model;
using Milena.Operations.Topics;

namespace Milena.Operations.Nodes;

/// <summary>Chooses new replicas for partitions, and counts each choice towards the nodes' load.</summary>
internal sealed class ReplicaMoves
{
    /// <summary>The controller adds replicas to internal topics with fewer, and a move would interfere.</summary>
    private const int InternalReplicas = 3;

    private readonly ClusterLayout _layout;
    private readonly Dictionary<int, string?> _racks;
    private readonly Dictionary<int, int> _replicasByTarget;
    private readonly FreeDiskSpace _freeSpace;

    /// <param name="fill">The share of a disk's capacity that the moves may fill.</param>
    public ReplicaMoves(ClusterLayout layout, double fill)
    {
        _layout = layout;
        _freeSpace = new FreeDiskSpace(layout, fill);
        _racks = layout.Nodes.ToDictionary(node => node.Id, node => node.Rack);
        var counts = layout.Partitions.SelectMany(partition => partition.Replicas).CountBy(id => id).ToDictionary();
        _replicasByTarget = layout.Targets.ToDictionary(node => node.Id, node => counts.GetValueOrDefault(node.Id));
    }

    /// <summary>Gives the nodes the average number of replicas, if they fit. No partition loses a rack.</summary>
    public Dictionary<TopicPartition, IReadOnlyList<int>> ShareWith(IReadOnlyList<int> nodes)
    {
        var share = _replicasByTarget.Values.Sum() / Math.Max(1, _replicasByTarget.Count);
        var moves = new Dictionary<TopicPartition, IReadOnlyList<int>>();

        // The order by number takes from all topics, instead of all partitions of the first ones.
        foreach (var partition in _layout.Partitions.Where(IsSettled).OrderBy(partition => partition.Name.Partition))
        {
            var replicas = partition.Replicas.ToList();
            foreach (var node in nodes.Except(partition.Replicas).Where(_replicasByTarget.ContainsKey))
            {
                var takesMore = _replicasByTarget[node] < share && _freeSpace.Fits(partition, node);
                if (takesMore && FindSource(replicas, node, share) is { } source)
                {
                    replicas[replicas.IndexOf(source)] = node;
                    _replicasByTarget[source]--;
                    _replicasByTarget[node]++;
                    _freeSpace.Reserve(partition, node);
                    moves[partition.Name] = replicas;
                }
            }
        }

        return moves;
    }

    /// <summary>
    /// Replaces a partition's replica on a node, and those on nodes that are decommissioned or forgotten.
    /// </summary>
    /// <param name="successor">Preferred among the nodes that keep the partition's racks and have free space.</param>
    /// <returns>Fewer replicas than before if too few nodes can take one, but never for lack of space.</returns>
    public IReadOnlyList<int> MoveOff(PartitionLayout partition, int node, int? successor)
    {
        var replicas = partition.Replicas.ToList();
        var leaving = replicas.FindAll(id => id == node || !_racks.ContainsKey(id) || _layout.IsDecommissioned(id));
        foreach (var source in leaving)
        {
            var racks = replicas.Except(leaving).Select(id => _racks[id]).OfType<string>().ToHashSet();
            var targets = _replicasByTarget.Keys.Except(partition.Replicas).Except(replicas)
                .OrderBy(id => _racks[id] is { } rack && racks.Contains(rack))
                .ThenByDescending(id => _freeSpace.Fits(partition, id))
                .ThenBy(id => id != successor)
                .ThenBy(id => _replicasByTarget[id])
                .ToList();
            if (targets is [var target, ..])
            {
                replicas[replicas.IndexOf(source)] = target;
                _replicasByTarget[target]++;
                _freeSpace.Reserve(partition, target);
            }
            else
            {
                replicas.Remove(source);
            }
        }

        return replicas;
    }

    private static bool IsSettled(PartitionLayout partition)
    {
        var mayGrow = partition.Replicas.Count < InternalReplicas && InternalTopics.Contains(partition.Name.Topic);
        return !partition.IsMoving && !mayGrow && partition.Replicas.All(partition.InSync.Contains);
    }

    private int? FindSource(List<int> replicas, int target, int share) =>
        replicas.Where(id => _replicasByTarget.GetValueOrDefault(id) > share)
            .Where(id => CountRacks(replicas.Except([id]).Append(target)) >= CountRacks(replicas))
            .OrderByDescending(id => _replicasByTarget[id])
            .Cast<int?>()
            .FirstOrDefault();

    private int CountRacks(IEnumerable<int> nodes) =>
        nodes.Select(id => _racks.GetValueOrDefault(id)).OfType<string>().Distinct().Count();
}
