using Milena.Faults.Checking;
using Milena.Support;

namespace Milena.Faults.Kinds;

/// <summary>
/// Faults that change the cluster while a node starts: they recreate topics, move replicas, or terminate the node.
/// </summary>
internal static class RemadeFaults
{
    private const int MaxEndedStarts = 3;
    private const int MinStartMs = 500;
    private const int MaxStartMs = 6000;
    private const int MinLateSeconds = 5;
    private const int MaxLateSeconds = 15;

    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(30);

    public static IReadOnlyList<FaultKind> All { get; } =
    [
        new(
            "topics-remade",
            "topics deleted and made again under their names, one after another, while a node, or all, is killed or stopped and starts again",
            null,
            Needs.Nothing,
            RemakeTopics),
        new(
            "logs-moved",
            "all replicas moved to their nodes' other log directories, again and again, while a node is killed and starts again",
            null,
            Needs.Nothing,
            MoveLogs),
        new(
            "start-ended",
            "SIGTERM of a node, whose next starts are ended by SIGTERM or kill -9 after up to 6 s, before it starts for good",
            null,
            Needs.Nothing,
            InterruptStartups),
        new("waits-alone", "SIGTERM of all nodes; one time in two one starts, waits for the others and is stopped; all but one start, and have to serve everything before the last one comes", null, Needs.Nothing, WaitAlone),
    ];

    private static void RemakeTopics(Scene scene)
    {
        var topics = scene.Remade.Topics;
        var affectsAllNodes = scene.Random.Next(3) == 0;
        var isKilled = scene.Random.Next(3) > 0;
        var time = scene.DownTime();
        IReadOnlyList<int> ids = affectsAllNodes ? scene.Cluster.Ids : [scene.AnyNode()];
        scene.Print($"node {string.Join(", ", ids)} {(isKilled ? "killed" : "stopped")} for {time.TotalSeconds} s");
        var initialRounds = scene.Random.Next(1, 8);
        for (var made = 0; made < initialRounds; made++)
        {
            topics.RemakeNext();
        }

        // The topics have their own random generator: this thread and the other one do not share any.
        RepeatDuring(topics.RemakeNext, () =>
        {
            Parallel.ForEach(ids, id => KillOrStopNode(scene, id, isKilled));
            Scene.Hold(time);
            Parallel.ForEach(ids, scene.Cluster.Start);
        });
    }

    private static void MoveLogs(Scene scene)
    {
        // Reading the property creates the workload on first use.
        _ = scene.Remade;
        var (id, role) = scene.SomeLeader();
        var time = scene.DownTime();
        scene.Print($"node {id}, {role}, killed for {time.TotalSeconds} s");
        RepeatDuring(
            () =>
            {
                foreach (var nodeId in scene.Cluster.Ids)
                {
                    scene.Cluster.MoveLogs(nodeId);
                }
            },
            () =>
            {
                Scene.Hold(scene.Duration(0, 1));
                KillOrStopNode(scene, id, isKilled: true);
                Scene.Hold(time);
                scene.Cluster.Start(id);
                // The node regains its leaderships, which makes it load the group offsets.
                scene.Cluster.WaitUntilAllInSync(scene.Topic);
            });
    }

    private static void InterruptStartups(Scene scene)
    {
        _ = scene.Remade;
        var id = scene.AnyNode();
        var interruptions = Enumerable.Range(0, scene.Random.Next(1, MaxEndedStarts + 1))
            .Select(_ => (After: ChooseTimeDuringStartup(scene), InOrder: scene.Random.Next(2) == 0)).ToList();
        scene.Print(
            $"node {id}, {string.Join(", ", interruptions.Select(end => $"{(end.InOrder ? "stopped" : "killed")} {end.After.TotalSeconds:F1} s after its start"))}");
        KillOrStopNode(scene, id, isKilled: false);
        foreach (var (after, inOrder) in interruptions)
        {
            scene.Cluster.StartAndEnd(id, after, inOrder);
        }

        scene.Cluster.Start(id);
    }

    private static void WaitAlone(Scene scene)
    {
        var topics = scene.Remade.Topics;
        var early = scene.AnyNode();
        var late = scene.AnyOf([.. scene.Others(early)]);
        var timeAlone = scene.Random.Next(2) == 0 ? ChooseTimeDuringStartup(scene) : TimeSpan.Zero;
        var time = scene.Duration(MinLateSeconds, MaxLateSeconds);
        scene.Print(
            $"{scene.Everybody}; node {early} waits alone for {timeAlone.TotalSeconds:F1} s, and node {late} is late by {time.TotalSeconds} s");
        Parallel.ForEach(scene.Cluster.Ids, id => KillOrStopNode(scene, id, isKilled: false));
        if (timeAlone > TimeSpan.Zero)
        {
            scene.Cluster.StartAndEnd(early, timeAlone, inOrder: true);
        }

        Parallel.ForEach(scene.Others(late), scene.Cluster.Start);
        if (!Wait.TryUntil(() => scene.Leaders().All(leader => leader.Id > 0), LeaderTimeout))
        {
            foreach (var (partition, _) in scene.Leaders().Index().Where(leader => leader.Item.Id <= 0))
            {
                scene.ReportViolation(
                    ViolationKind.Unavailable,
                    partition,
                    $"it has no leader {LeaderTimeout.TotalSeconds} s after all nodes but {late} have started");
            }
        }

        topics.CheckReadable();
        Scene.Hold(time);
        scene.Cluster.Start(late);
    }

    private static TimeSpan ChooseTimeDuringStartup(Scene scene) =>
        TimeSpan.FromMilliseconds(scene.Random.Next(MinStartMs, MaxStartMs));

    private static void KillOrStopNode(Scene scene, int id, bool isKilled)
    {
        if (isKilled)
        {
            scene.Cluster.Node(id).Kill();
        }
        else
        {
            ProcessFaults.Stop(scene, id);
        }
    }

    /// <summary>Repeats an action until a fault, which runs on another thread, completes.</summary>
    private static void RepeatDuring(Action repeatedAction, Action fault)
    {
        var faultTask = Task.Run(fault);
        try
        {
            while (!faultTask.IsCompleted)
            {
                repeatedAction();
            }
        }
        finally
        {
            // Nothing may start a node after the campaign has ended.
            faultTask.GetAwaiter().GetResult();
        }
    }
}
