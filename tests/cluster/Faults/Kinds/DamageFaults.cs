using Milena.Faults.Damage;

namespace Milena.Faults.Kinds;

/// <summary>Damage in any file of one node, power cuts, and both together with other faults.</summary>
internal static class DamageFaults
{
    /// <summary>Stands for all of these kinds in <c>--kinds</c>.</summary>
    public const string Name = "damage";

    private const int MaxLateSeconds = 6;

    /// <summary>
    /// Closed segments, snapshots and a background check within seconds; few internal partitions, so that those in use
    /// are hit.
    /// </summary>
    public static IReadOnlyList<string> Settings { get; } =
    [
        "log.roll.ms=8000",
        "milena.scrub.interval-ms=2000",
        "metadata.log.max.record.bytes.between.snapshots=8192",
        "metadata.max.retention.bytes=65536",
        "offsets.topic.num.partitions=3",
        "transaction.state.log.num.partitions=3",
        "share.coordinator.state.topic.num.partitions=3",
    ];

    public static IReadOnlyList<FaultKind> All { get; } =
    [
        new("damaged-running", "files of a running node get a flipped bit or zeros, or are cut or deleted", null, Needs.Nothing, DamageRunning),
        new("damaged-killed", "the same, after kill -9 of the node", null, Needs.Nothing, scene =>
            DamageOne(scene, Kill)),
        new("damaged-stopped", "the same, after SIGTERM of the node", null, Needs.Nothing, scene =>
            DamageOne(scene, ProcessFaults.Stop)),
        new("damaged-two-down", "the same, and another node is killed or paused while it starts", null, Needs.Nothing, DamageWithOtherDown),
        new("damaged-all-killed", "the same, after kill -9 of all nodes", null, Needs.Nothing, scene =>
            DamageOneOfAll(scene, KillAll)),
        new("damaged-all-stopped", "the same, after SIGTERM of all nodes", null, Needs.Nothing, scene =>
            DamageOneOfAll(scene, StopAll)),
        new("damaged-power-cut", "the same, after a power cut of all nodes", null, Needs.PowerCuts, scene =>
            DamageOneOfAll(scene, CutPowerOfAllNodes)),
        new("power-cut", "a node is killed and loses what it has not synced", null, Needs.PowerCuts, CutPowerOfOneNode),
        new("power-cut-all", "the same for all nodes at once; loses records with milena.acceptable.loss.ms", null, Needs.PowerCuts, CutAllAndStart),
    ];

    /// <remarks>
    /// The load's records must be repaired while the node runs. Other files may be read only by the next start, or, in
    /// an idle partition, by the next leader.
    /// </remarks>
    private static void DamageRunning(Scene scene)
    {
        var id = ChooseVictim(scene);
        DirectoryPart[] first = [DirectoryPart.LoadRecords, DirectoryPart.PartitionFiles];
        var damage = NodeDamage.Inflict(scene, id, first);
        damage.LeadAndRead();
        // A folder that vanishes under a running node takes its log directory offline until the next start.
        if (!damage.HasDeletedFolder)
        {
            damage.WaitUntilRepaired();
        }

        damage.Add([.. Enum.GetValues<DirectoryPart>().Except(first)]);
        damage.LeadAndRead();
        // A node whose files vanish may end with an error, and its service manager starts it again.
        if (scene.Cluster.Node(id).IsRunning)
        {
            scene.Cluster.Node(id).Stop();
        }

        scene.Cluster.Start(id);
        CheckRepair(scene, damage);
    }

    private static void DamageOne(Scene scene, Action<Scene, int> stopNode)
    {
        var id = ChooseVictim(scene);
        stopNode(scene, id);
        var damage = NodeDamage.InflictEverywhere(scene, id);
        scene.Cluster.Start(id);
        CheckRepair(scene, damage);
    }

    private static void DamageWithOtherDown(Scene scene)
    {
        var id = ChooseVictim(scene);
        var other = scene.AnyOf([.. scene.Others(id)]);
        var isPaused = scene.Random.Next(2) == 0;
        scene.Note($"node {other} is {(isPaused ? "paused" : "killed")}");
        Kill(scene, id);
        if (isPaused)
        {
            scene.Cluster.Node(other).Pause(true);
        }
        else
        {
            Kill(scene, other);
        }

        var damage = NodeDamage.InflictEverywhere(scene, id);
        var starting = Task.Run(() => scene.Cluster.Start(id));
        Scene.Hold(scene.DownTime());
        if (isPaused)
        {
            scene.Cluster.Node(other).Pause(false);
        }
        else
        {
            scene.Cluster.Start(other);
        }

        starting.GetAwaiter().GetResult();
        CheckRepair(scene, damage);
    }

    /// <summary>An intact node starts late, so that the damaged one has a say in the first elections.</summary>
    private static void DamageOneOfAll(Scene scene, Action<Scene> stopAllNodes)
    {
        var id = ChooseVictim(scene);
        var late = scene.AnyOf([.. scene.Others(id)]);
        stopAllNodes(scene);
        var damage = NodeDamage.InflictEverywhere(scene, id);
        var starting = Task.WhenAll(scene.Others(late).Select(early => Task.Run(() => scene.Cluster.Start(early))));
        Scene.Hold(scene.Duration(0, MaxLateSeconds));
        scene.Cluster.Start(late);
        starting.GetAwaiter().GetResult();
        CheckRepair(scene, damage);
    }

    private static void CutPowerOfOneNode(Scene scene)
    {
        var id = ChooseVictim(scene);
        Kill(scene, id);
        scene.Cluster.PowerCutDisks![id - 1].Cut();
        scene.Cluster.Start(id);
    }

    private static void CutAllAndStart(Scene scene)
    {
        scene.Print(scene.Everybody);
        CutPowerOfAllNodes(scene);
        scene.Cluster.Start();
    }

    private static void CheckRepair(Scene scene, NodeDamage damage)
    {
        // First as the node comes back, which may be before it has noticed anything, and then when it is repaired.
        damage.LeadAndRead();
        damage.WaitUntilRepaired();
        scene.Cluster.WaitUntilAllInSync(scene.Topic);
        damage.LeadAndRead();
    }

    private static int ChooseVictim(Scene scene)
    {
        var (id, role) = scene.Random.Next(2) == 0 ? scene.SomeLeader() : (scene.AnyNode(), "chosen by chance");
        scene.Print($"node {id}, {role}");
        return id;
    }

    private static void Kill(Scene scene, int id) => scene.Cluster.Node(id).Kill();

    private static void KillAll(Scene scene) => Parallel.ForEach(scene.Cluster.Nodes, node => node.Kill());

    private static void StopAll(Scene scene) =>
        Parallel.ForEach(scene.Cluster.Ids, id => ProcessFaults.Stop(scene, id));

    private static void CutPowerOfAllNodes(Scene scene)
    {
        KillAll(scene);
        Parallel.ForEach(scene.Cluster.PowerCutDisks!, disk => disk.Cut());
    }
}
