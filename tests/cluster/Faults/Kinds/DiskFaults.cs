using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Kinds;

/// <summary>A disk that is full, and files that are damaged while their node is down.</summary>
internal static class DiskFaults
{
    private const int DamagedBytes = 64 << 10;

    /// <summary>The free space left on the disk. It's small so that even a light load fills it quickly.</summary>
    private const int LeftKilobytes = 128;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan FullTime = TimeSpan.FromSeconds(10);

    public static IReadOnlyList<FaultKind> All { get; } =
    [
        new(
            "disk-full",
            "one of a node's two log directories is full for 10 s",
            Bar.OfEachPartition(5),
            Needs.Disks,
            FillDisk),
        new(
            "tail-cut",
            "a node is killed, and comes back when it is in no ISR and the last 64 KiB of a partition's active segment are cut off",
            Bar.Seconds(2, 5),
            Needs.Nothing,
            CutTail),
        new("tail-flipped", "the same, with the bits of the last 64 KiB flipped", Bar.Seconds(2, 5), Needs.Nothing, FlipTail),
    ];

    private static void FillDisk(Scene scene)
    {
        // Choose a node with a replica on its small disk. On any other node, the fault would have no effect.
        var id = scene.AnyOf([.. scene.Cluster.Ids.Where(item => HasReplicaOnSmallDisk(scene, item))]);
        var disk = scene.Cluster.Disks![id - 1];
        var node = scene.Cluster.Node(id);
        scene.Print($"node {id}");
        var earlierOutput = node.Output.Length;
        disk.Fill(LeftKilobytes);
        Wait.Until(
            () => node.Output.IndexOf("No space left", earlierOutput, StringComparison.Ordinal) >= 0,
            Timeout,
            () => $"node {id} notices that its disk is full");
        Scene.Hold(FullTime);
        disk.Free();
    }

    /// <summary>Checks for a replica on the small disk, ignoring moved replicas, whose folders have a suffix.</summary>
    private static bool HasReplicaOnSmallDisk(Scene scene, int id) =>
        Directory.EnumerateDirectories(scene.Cluster.LogDirectoriesOf(id).Last(), $"{scene.Topic}-*")
            .Any(folder => !Path.GetFileName(folder).Contains('.', StringComparison.Ordinal));

    private static void CutTail(Scene scene) =>
        DamageActiveSegment(scene, "cut", file => file.SetLength(Math.Max(0, file.Length - DamagedBytes)));

    private static void FlipTail(Scene scene) => DamageActiveSegment(scene, "flipped", file =>
    {
        var bytes = new byte[Math.Min(file.Length, DamagedBytes)];
        file.Seek(-bytes.Length, SeekOrigin.End);
        file.ReadExactly(bytes);
        file.Seek(-bytes.Length, SeekOrigin.End);
        file.Write([.. bytes.Select(value => (byte)~value)]);
    });

    private static void DamageActiveSegment(Scene scene, string what, Action<FileStream> damage)
    {
        var partition = scene.AnyPartition();
        var id = scene.AnyOf(scene.Replicas()[partition]);
        scene.Print($"node {id}, partition {partition}'s tail {what}");
        scene.Cluster.Node(id).Kill();
        Wait.Until(
            () => scene.Cluster.Describe(scene.Topic)
                .TrueForAll(responsePartition => !responsePartition.IsrNodes.Contains(id)),
            Timeout,
            () => $"no ISR has node {id}, which was killed");
        var active = Directory.GetFiles(scene.Cluster.FolderOf(id, scene.Topic, partition), "*.log")
            .Order(StringComparer.Ordinal)
            .Last();
        using (var file = new FileStream(active, FileMode.Open))
        {
            damage(file);
        }

        scene.Cluster.Start(id);
    }
}
