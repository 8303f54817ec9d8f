using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Kinds;

/// <summary>Processes that are killed, paused and restarted.</summary>
internal static class ProcessFaults
{
    /// <summary>
    /// The number of records that a leader acknowledges with paused followers before it's paused too. It's large
    /// because fetch responses already in flight carry the first records to the followers.
    /// </summary>
    private const int RecordsAhead = 200;
    private const int MinPauseSeconds = 5;
    private const int MaxPauseSeconds = 20;

    private static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    public static IReadOnlyList<FaultKind> All { get; } =
    [
        new("leader-killed", "kill -9 of a partition's leader, which comes back after 3 to 8 s", Bar.Seconds(2, 5), Needs.Nothing, KillLeader),
        new(
            "controller-killed",
            "kill -9 of the node that leads the metadata quorum, which comes back after 3 to 8 s",
            Bar.Seconds(2, 5),
            Needs.Nothing,
            KillController),
        new("paused", "SIGSTOP of a partition's leader or the controller, and SIGCONT after 5 to 20 s", Bar.Seconds(4, 8), Needs.Nothing, Pause),
        new(
            "paused-ahead",
            "followers stand still for a moment, then their leader, with what they have not got, for 10 to 20 s",
            Bar.Seconds(4, 8),
            Needs.Nothing,
            PauseAhead),
        new("restarted", "SIGTERM of a node, which is started again when it has ended", Bar.Seconds(2, 5), Needs.Nothing, Restart),
        new("upgraded", "SIGTERM of a node, which is started again as this build", Bar.Seconds(2, 5), Needs.AnotherBuild, Upgrade),
        new("all-killed", "kill -9 of all nodes at once, which are started at once", Bar.OnlyMax(8), Needs.Nothing, KillAll),
        new("all-restarted", "SIGTERM of all nodes at once, which are started when all have ended", null, Needs.Nothing, RestartAll),
        new(
            "majority-restarted",
            "SIGTERM of all nodes at once; all but one are started when all have ended, and that one 5 to 20 s later",
            null,
            Needs.Nothing,
            RestartMajority),
    ];

    private static void KillLeader(Scene scene)
    {
        var partition = scene.AnyPartition();
        KillAndRestartNode(scene, scene.LeaderOf(partition), $"leader of partition {partition}");
    }

    private static void KillController(Scene scene) =>
        KillAndRestartNode(scene, scene.Cluster.Controller(), "the controller");

    private static void KillAndRestartNode(Scene scene, int id, string role)
    {
        var downtime = scene.DownTime();
        scene.Print($"node {id}, {role}, for {downtime.TotalSeconds} s");
        scene.Cluster.Node(id).Kill();
        Scene.Hold(downtime);
        scene.Cluster.Start(id);
    }

    private static void Pause(Scene scene)
    {
        var (id, role) = scene.SomeLeader();
        var time = scene.Duration(MinPauseSeconds, MaxPauseSeconds);
        scene.Print($"node {id}, {role}, for {time.TotalSeconds} s");
        scene.Cluster.Node(id).Pause(true);
        Scene.Hold(time);
        scene.Cluster.Node(id).Pause(false);
    }

    private static void PauseAhead(Scene scene)
    {
        var partition = scene.AnyPartition();
        var id = scene.LeaderOf(partition);
        var time = scene.Duration(MaxPauseSeconds / 2, MaxPauseSeconds);
        scene.Print($"node {id}, leader of partition {partition}, for {time.TotalSeconds} s");
        var followers = scene.Others(id).Select(scene.Cluster.Node).ToList();
        followers.ForEach(node => node.Pause(true));
        // With acks=1, the leader acknowledges unreplicated records. With acks=all, it doesn't, and the wait times out.
        var goal = scene.Acknowledged + RecordsAhead;
        Wait.TryUntil(() => scene.Acknowledged >= goal, scene.LeadersAcknowledgeAlone ? Timeout : ShortWait);
        scene.Cluster.Node(id).Pause(true);
        followers.ForEach(node => node.Pause(false));
        Scene.Hold(time);
        if (scene.LeadersAcknowledgeAlone)
        {
            // The unreplicated records are lost only if the leader changes, so wait for that even on a slow machine.
            Wait.Until(
                () => scene.LeaderOf(partition) != id,
                Timeout,
                () => $"another node leads partition {partition} while node {id} stands still");
        }

        scene.Cluster.Node(id).Pause(false);
    }

    private static void Restart(Scene scene)
    {
        var id = scene.AnyNode();
        scene.Print($"node {id}");
        Restart(scene, id, () => { });
    }

    /// <param name="meanwhile">Done while the node is down.</param>
    private static void Restart(Scene scene, int id, Action meanwhile)
    {
        Stop(scene, id);
        meanwhile();
        scene.Cluster.Start(id);
    }

    public static void Stop(Scene scene, int id)
    {
        var code = scene.Cluster.Node(id).Stop();
        if (code is not 0)
        {
            throw new InvalidOperationException($"Node {id} ended with exit code {code} on SIGTERM.");
        }
    }

    /// <summary>Each node tries to hand over its leaderships, until no node is left.</summary>
    private static void RestartAll(Scene scene)
    {
        scene.Print(scene.Everybody);
        Parallel.ForEach(scene.Cluster.Ids, id => Stop(scene, id));
        scene.Cluster.Start();
    }

    private static void RestartMajority(Scene scene)
    {
        var late = scene.AnyNode();
        var time = scene.Duration(MinPauseSeconds, MaxPauseSeconds);
        scene.Print($"{scene.Everybody}, and node {late} is late by {time.TotalSeconds} s");
        Parallel.ForEach(scene.Cluster.Ids, id => Stop(scene, id));
        Parallel.ForEach(scene.Others(late), scene.Cluster.Start);
        Scene.Hold(time);
        scene.Cluster.Start(late);
    }

    /// <summary>Replaces the next node that runs the other build. After the last one, it restarts any node.</summary>
    private static void Upgrade(Scene scene)
    {
        var id = scene.Cluster.Ids.FirstOrDefault(
            id => scene.Cluster.Node(id).Executable != NodeProcess.Program, defaultValue: scene.AnyNode());
        scene.Print($"node {id}, which becomes {NodeProcess.Program}");
        Restart(scene, id, () => scene.Cluster.Node(id).Executable = NodeProcess.Program);
    }

    private static void KillAll(Scene scene)
    {
        scene.Print(scene.Everybody);
        Parallel.ForEach(scene.Cluster.Nodes, node => node.Kill());
        scene.Cluster.Start();
    }
}
