using Milena.Faults.Checking;
using Milena.Faults.Copying;
using Milena.Support;

namespace Milena.Faults.Kinds;

/// <summary>Processes of a stream application that are killed, and nodes with them.</summary>
internal static class CopyFaults
{
    /// <summary>
    /// The maximum number of records copied before the kill. A random count lets the kill occur during a rebalance,
    /// before a commit, or after one.
    /// </summary>
    private const int MaxRecordsBeforeKill = 5000;

    /// <summary>The application's session, a node's start and all that waits meanwhile.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    public static FaultKind Kind { get; } = new(
        "copy-killed",
        "kill -9 of a process of an application that copies the load, one time in two with a node, for 3 to 8 s; only where it is asked for",
        null,
        Needs.Nothing,
        Kill);

    private static void Kill(Scene scene)
    {
        scene.Copying.Begin();
        WaitForMore(scene, 1 + scene.Random.Next(MaxRecordsBeforeKill));
        var instance = scene.Random.Next(CopyLoad.Instances);
        var downtime = scene.DownTime();
        var node = scene.Random.Next(2) == 0 ? default : scene.SomeLeader();
        scene.Print(
            $"process {instance + 1} {(node.Role is null ? "" : $"and node {node.Id}, {node.Role}, ")}for {downtime.TotalSeconds} s, after {scene.Copying.Count} copied records");
        scene.Copying.Kill(instance);
        if (node.Role is not null)
        {
            scene.Cluster.Node(node.Id).Kill();
        }

        Scene.Hold(downtime);
        scene.Copying.Start(instance);
        if (node.Role is not null)
        {
            scene.Cluster.Start(node.Id);
        }

        WaitForMore(scene, 1);
    }

    private static void WaitForMore(Scene scene, int count)
    {
        var goal = scene.Copying.Count + count;
        if (!Wait.TryUntil(() => scene.Copying.Count >= goal, Timeout))
        {
            scene.ReportViolation(
                ViolationKind.Unavailable, -1, $"the application copies nothing within {Timeout.TotalSeconds} s");
        }
    }
}
