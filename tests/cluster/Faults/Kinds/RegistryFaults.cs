using Milena.Faults.Checking;
using Milena.Faults.Registries;
using Milena.Support;

namespace Milena.Faults.Kinds;

/// <summary>Nodes that are killed while clients register schemas through all of them.</summary>
internal static class RegistryFaults
{
    /// <summary>
    /// The maximum number of schemas registered before the kill, which can occur at any step of a registration.
    /// </summary>
    private const int MaxSchemasBeforeKill = 20;
    private const int MaxStepMs = 50;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);

    public static IReadOnlyList<FaultKind> All { get; } =
    [
        new(
            "registry-killed",
            "kill -9 of a node while clients register schemas through all nodes; it comes back after 3 to 8 s",
            null,
            Needs.Registries,
            scene => KillNodeDuringRegistration(scene, scene.AnyNode)),
        new(
            "schemas-killed",
            "kill -9 of the leader of the topic that holds the schemas, meanwhile",
            null,
            Needs.Registries,
            scene => KillNodeDuringRegistration(scene, () => scene.Cluster.Describe(RegistryLoad.Topic)[0].LeaderId)),
    ];

    private static void KillNodeDuringRegistration(Scene scene, Func<int> choose)
    {
        var registries = scene.Registries;
        registries.Begin();
        WaitForMore(scene, 1 + scene.Random.Next(MaxSchemasBeforeKill));
        var id = choose();
        var time = scene.DownTime();
        scene.Print($"node {id} for {time.TotalSeconds} s, after {registries.Registered} schemas");
        Scene.Hold(TimeSpan.FromMilliseconds(scene.Random.Next(MaxStepMs)));
        scene.Cluster.Node(id).Kill();
        Scene.Hold(time);
        WaitForMore(scene, 1);
        scene.Cluster.Start(id);
    }

    private static void WaitForMore(Scene scene, int count)
    {
        var goal = scene.Registries.Registered + count;
        if (!Wait.TryUntil(() => scene.Registries.Registered >= goal, Timeout))
        {
            scene.ReportViolation(
                ViolationKind.Unavailable, -1, $"no schema registry takes a schema within {Timeout.TotalSeconds} s");
        }
    }
}
