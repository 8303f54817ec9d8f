using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Kinds;

/// <summary>Partitions that move to other nodes, all at once, while the load goes on.</summary>
internal static class Reassignments
{
    private const int MaxMomentMs = 300;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public static IReadOnlyList<FaultKind> All { get; } =
    [
        new(
            "reassigned",
            "each partition moved to three nodes chosen by chance; one time in three that is taken back a moment later",
            Bar.OfEachPartition(5),
            Needs.SpareNodes,
            Move),
        new(
            "reassigned-killed",
            "the same, and kill -9 of a node a moment before or after it is asked for, which comes back after 3 to 8 s",
            Bar.Seconds(2, 5),
            Needs.SpareNodes,
            MoveAndKill),
    ];

    private static void Move(Scene scene)
    {
        var targets = ChooseTargetReplicas(scene);
        var shouldCancel = scene.Random.Next(3) == 0;
        scene.Print($"to {FormatTargets(targets)}{(shouldCancel ? ", and taken back" : "")}");
        Reassign(scene, targets);
        if (shouldCancel)
        {
            PauseBriefly(scene);
            // Cancel the reassignments. Those that have already completed aren't reverted.
            scene.Cluster.Reassign(
                scene.Topic, targets.ToDictionary(target => target.Key, _ => (IReadOnlyList<int>?)null));
        }
        else
        {
            WaitUntilReassigned(scene, targets);
        }
    }

    private static void MoveAndKill(Scene scene)
    {
        var targets = ChooseTargetReplicas(scene);
        var (id, role) = scene.Random.Next(2) == 0
            ? scene.SomeLeader()
            : (scene.AnyOf(targets[scene.AnyPartition()]), "to which a partition moves");
        var killFirst = scene.Random.Next(2) == 0;
        var time = scene.DownTime();
        scene.Print(
            $"to {FormatTargets(targets)}; node {id}, {role}, killed {(killFirst ? "before" : "after")} it is asked for, for {time.TotalSeconds} s");
        Action[] steps = [() => scene.Cluster.Node(id).Kill(), () => Reassign(scene, targets)];
        foreach (var step in killFirst ? steps : [.. steps.Reverse()])
        {
            step();
            PauseBriefly(scene);
        }

        Scene.Hold(time);
        scene.Cluster.Start(id);
        WaitUntilReassigned(scene, targets);
    }

    private static void PauseBriefly(Scene scene) =>
        Scene.Hold(TimeSpan.FromMilliseconds(scene.Random.Next(MaxMomentMs)));

    /// <summary>Chooses three random nodes for each partition. The first is the preferred leader.</summary>
    private static Dictionary<int, IReadOnlyList<int>> ChooseTargetReplicas(Scene scene) =>
        scene.Replicas().Index().ToDictionary(
            partition => partition.Index,
            _ => (IReadOnlyList<int>)
            [
                .. scene.Cluster.Ids.OrderBy(_ => scene.Random.Next()).Take(RealCluster.Replicas),
            ]);

    private static void Reassign(Scene scene, Dictionary<int, IReadOnlyList<int>> targets)
    {
        foreach (var topic in scene.OtherTopics.Append(scene.Topic))
        {
            var partitions = Enumerable.Range(0, scene.Cluster.Describe(topic).Count);
            scene.Cluster.Reassign(
                topic,
                partitions.ToDictionary(index => index, index => (IReadOnlyList<int>?)targets[index % targets.Count]));
        }
    }

    private static void WaitUntilReassigned(Scene scene, Dictionary<int, IReadOnlyList<int>> targets) => Wait.Until(
        () => scene.Replicas().Index().All(partition => partition.Item.SequenceEqual(targets[partition.Index])),
        Timeout,
        () => $"the partitions are at {FormatTargets(targets)}; they are at {string.Join("; ", scene.Replicas().Select(replica => string.Join(',', replica)))}");

    private static string FormatTargets(Dictionary<int, IReadOnlyList<int>> targets) =>
        string.Join("; ", targets.OrderBy(target => target.Key).Select(target => string.Join(',', target.Value)));
}
