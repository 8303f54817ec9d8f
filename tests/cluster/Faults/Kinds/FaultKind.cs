namespace Milena.Faults.Kinds;

/// <summary>The limits on the time without acknowledgements that a fault may cause. Null means no limit.</summary>
/// <param name="OfEach">The maximum holds for the worst single partition, too.</param>
public sealed record Bar(TimeSpan? Median, TimeSpan Max, bool OfEach = false)
{
    public static Bar Seconds(double median, double max) =>
        new(TimeSpan.FromSeconds(median), TimeSpan.FromSeconds(max));

    public static Bar OfEachPartition(double max) => new(null, TimeSpan.FromSeconds(max), OfEach: true);

    public static Bar OnlyMax(double max) => new(null, TimeSpan.FromSeconds(max));
}

/// <summary>What a kind of fault needs of the machine.</summary>
public enum Needs
{
    Nothing,
    Network,
    Disks,
    Clocks,
    AnotherBuild,
    SpareNodes,
    Registries,
    PowerCuts,
}

/// <summary>One kind of fault.</summary>
/// <param name="Name">The name used on the command line and in reports.</param>
/// <param name="Says">The description in the help text.</param>
/// <param name="Inflict">Announces the fault to the scene, injects it, and then repairs it.</param>
public sealed record FaultKind(string Name, string Says, Bar? Bar, Needs Needs, Action<Scene> Inflict)
{
    public static IReadOnlyList<FaultKind> All { get; } =
    [
        .. ProcessFaults.All, .. NetworkFaults.All, .. DiskFaults.All, .. ClockFaults.All, .. Reassignments.All,
        .. RemadeFaults.All,
        .. RegistryFaults.All, .. DamageFaults.All, CopyFaults.Kind, Untouched.Kind, Untouched.WithTopics
    ];
}
