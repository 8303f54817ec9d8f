namespace Milena.Operations.Diagnostics;

/// <summary>How bad it is when a finding is left as it is.</summary>
public enum Danger
{
    /// <summary>It costs time, or can become a danger.</summary>
    Notice,

    /// <summary>The next failure, or some days, make it serious.</summary>
    Warning,

    /// <summary>Records are lost, exposed to unauthorized clients, or cannot be written or read: now or within a day.</summary>
    Serious,
}

/// <param name="Problem">What is the case, as a sentence.</param>
/// <param name="Remedy">What to do, as a sentence.</param>
public sealed record Finding(Danger Danger, string Problem, string Remedy)
{
    /// <summary>
    /// The broker, connector or other subject of the finding, if a check can find several. Unlike <see cref="Problem"/>, it stays the
    /// same while the problem lasts.
    /// </summary>
    public string About { get; init; } = "";
}

/// <summary>One rule for a cluster or a machine.</summary>
public interface ICheck
{
    /// <returns>Empty if all is well, or if the facts are not sufficient.</returns>
    IEnumerable<Finding> Look(Facts facts);
}

/// <summary>All checks.</summary>
public static class Checks
{
    public static IReadOnlyList<ICheck> All { get; } =
    [
        new LeaderlessPartitions(),
        new MissingReplicas(),
        new SilentBrokers(),
        new SilentCluster(),
        new SilentCoordinators(),
        new FailedDirectories(),
        new QuorumWithoutLeader(),
        new SilentTier(),
        new LeftRecords(),
        new OpenListeners(),
        new RefusedRecords(),
        new FullDisks(),
        new FileSystems(),
        new OpenFiles(),
        new SingleCopies(),
        new NoBrokerToSpare(),
        new UncleanElections(),
        new FailedConnectors(),
        new FailedQueries(),
        new ExpiringCertificates(),
        new LateGroups(),
        new AbandonedGroups(),
        new MixedVersions(),
        new FreeMemory(),
        new AutomaticTopics(),
        new HugePages(),
    ];

    /// <summary>The checks for problems that come and go while a cluster runs. The other checks are about its setup.</summary>
    internal static IReadOnlyList<ICheck> Watched { get; } =
    [
        .. All.Where(check =>
            check is LeaderlessPartitions or MissingReplicas or SilentBrokers or SilentCluster or SilentCoordinators or FailedDirectories
                or QuorumWithoutLeader or SilentTier
            or RefusedRecords or FullDisks or FailedConnectors or FailedQueries or ExpiringCertificates or LateGroups),
    ];

    /// <summary>What is wrong, the greatest danger first.</summary>
    public static IReadOnlyList<Finding> Look(Facts facts) =>
        [.. All.SelectMany(check => check.Look(facts)).OrderByDescending(finding => finding.Danger)];

    /// <summary>Lists the first names and the number of the remaining ones.</summary>
    internal static string Names(IReadOnlyCollection<string> names)
    {
        const int shown = 5;
        return $"{string.Join(", ", names.Take(shown))}{(names.Count > shown ? $" and {names.Count - shown} more" : "")}";
    }
}
