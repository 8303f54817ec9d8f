using Milena.Model;

namespace Milena.Operations.Nodes;

/// <summary>Starts planned moves a few at a time, and only where the new replicas have free space.</summary>
internal static class MovePacing
{
    /// <param name="planned">The new replicas of partitions that are at rest.</param>
    /// <param name="verb">The first word of the message, such as "Moving".</param>
    /// <returns>The moves that may start now, or else what they wait for.</returns>
    public static NodeStep ChooseStep(
        ClusterLayout layout, IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>> planned, string verb)
    {
        // A move that waits for an absent node uses no network, and may wait forever.
        var copying = layout.Partitions.Count(
            partition => partition.Adding.Count > 0 && partition.Adding.All(layout.Responds));
        var due = ChooseDueMoves(layout, planned, freeSlots: layout.Membership.PartitionsInFlight - copying);
        var all = NodeTexts.Count(planned.Count, "partition");
        if (due.Count > 0)
        {
            var share = due.Count < planned.Count ? $"{due.Count} of " : "";
            var shrinking = layout.Partitions
                .Where(partition => due.GetValueOrDefault(partition.Name)?.Count < partition.Replicas.Count)
                .Select(partition => partition.Name);
            return new NodeStep.Move($"{verb} {share}{all}.", due) { Shrinking = shrinking.ToHashSet() };
        }

        return copying > 0
            ? new NodeStep.Wait($"Still copying {NodeTexts.Count(copying, "partition")}, and {planned.Count} wait.")
            : new NodeStep.Wait($"No disk has room for {all}. Add a node or disk space, or delete records.");
    }

    private static Dictionary<TopicPartition, IReadOnlyList<int>> ChooseDueMoves(
        ClusterLayout layout, IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>> planned, int freeSlots)
    {
        var freeSpace = new FreeDiskSpace(layout, FreeDiskSpace.RemovalFill);
        var due = new Dictionary<TopicPartition, IReadOnlyList<int>>();
        foreach (var partition in layout.Partitions.Where(partition => planned.ContainsKey(partition.Name)))
        {
            var replicas = planned[partition.Name];
            var newNodes = replicas.Except(partition.Replicas).ToList();
            if (newNodes.Count == 0)
            {
                due[partition.Name] = replicas;
            }
            else if (freeSlots > 0 && newNodes.TrueForAll(node => freeSpace.Fits(partition, node)))
            {
                due[partition.Name] = replicas;
                newNodes.ForEach(node => freeSpace.Reserve(partition, node));
                freeSlots--;
            }
        }

        return due;
    }
}
