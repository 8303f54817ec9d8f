namespace Milena.Operations.Diagnostics;

/// <summary>The severity of a finding.</summary>
public enum Danger
{
    /// <summary>The problem costs time, or may become dangerous.</summary>
    Notice,

    /// <summary>The problem becomes serious with the next failure, or within days.</summary>
    Warning,

    /// <summary>
    /// Records are lost, exposed to unauthorized clients, or cannot be written or read: now or within a day.
    /// </summary>
    Serious,
}

public enum SubjectKind
{
    Broker,
    Topic,
    Group,
    Connector,
    Query,
    Mirror,
}

/// <summary>A part of a cluster that has a name, and a page in the console.</summary>
public sealed record Subject(SubjectKind Kind, string Name)
{
    internal static Subject Broker(int id) => new(SubjectKind.Broker, $"{id}");
}

/// <param name="Problem">A sentence that describes the problem.</param>
/// <param name="Remedy">A sentence that tells the operator how to fix the problem.</param>
public sealed record Finding(Danger Danger, string Problem, string Remedy)
{
    /// <summary>
    /// The broker, connector or other subject of the finding, if a check can find several. Unlike
    /// <see cref="Problem"/>, it stays the same while the problem lasts.
    /// </summary>
    public string About { get; init; } = "";

    /// <summary>The affected resource; null if the finding concerns the whole cluster or a machine.</summary>
    public Subject? Subject { get; init; }

    /// <summary>When the problem began, if known.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>The brokers, log directories and partitions that are not healthy because of it.</summary>
    internal IReadOnlyList<Symptom> Symptoms { get; init; } = [];

    /// <summary>Set on the few findings of <see cref="Checks.States"/> that change no state.</summary>
    internal bool LeavesClusterHealthy { get; init; }

    /// <summary>The danger as a word: <c>serious</c>, <c>warning</c> or <c>notice</c>.</summary>
    public string DangerName => Danger.ToString().ToLowerInvariant();

    /// <summary>The finding in one line.</summary>
    public override string ToString() => $"{DangerName}: {Problem} {Remedy}";
}

/// <summary>A diagnostic check of a cluster or a machine.</summary>
public interface ICheck
{
    /// <returns>Empty if all is well, or if the facts are not sufficient.</returns>
    IEnumerable<Finding> Check(Facts facts);
}

/// <summary>All checks.</summary>
public static class Checks
{
    /// <summary>
    /// The subset of <see cref="Health"/> whose findings carry symptoms, from which <see cref="ClusterHealth"/> is
    /// built.
    /// </summary>
    internal static IReadOnlyList<ICheck> States { get; } =
    [
        new QuorumWithoutLeader(),
        new LostVoters(),
        new SecondClusters(),
        new LeaderlessPartitions(),
        new MissingReplicas(),
        new SilentBrokers(),
        new FailedDirectories(),
        new DamagedRecords(),
        new LostRecords(),
        new RefusedRecords(),
    ];

    /// <summary>
    /// The checks for runtime problems. Their findings appear in commands, console pages, alerts and metrics.
    /// </summary>
    /// <remarks>
    /// A check's class name starts the id of its alerts, which users match in metrics and webhooks. Do not rename one.
    /// </remarks>
    internal static IReadOnlyList<ICheck> Health { get; } =
    [
        .. States,
        new UnsafeRestarts(),
        new UnstableNodes(),
        new SilentCluster(),
        new SilentCoordinators(),
        new SilentTier(),
        new FullDisks(),
        new FailedConnectors(),
        new FailedQueries(),
        new StalledQueries(),
        new LeftoverRows(),
        new DroppedRecords(),
        new LossyConnectors(),
        new LostLogEntries(),
        new HeldStatements(),
        new ServiceWarnings(),
        new HeldUpMirrors(),
        new IncompleteMirrors(),
        new SilentServices(),
        new FailedChildProcesses(),
        new ExpiringCertificates(),
        new UnusableCertificates(),
        new UnreadableLdapGroups(),
        new DriftingClocks(),
        new LateGroups(),
        new UnwrittenDeadLetters(),
        new OverdueSchedules(),
    ];

    /// <summary>
    /// The configuration checks that only <c>milena doctor</c> runs. They raise no alerts, because the configuration
    /// may be intentional.
    /// </summary>
    internal static IReadOnlyList<ICheck> Setup { get; } =
    [
        new OpenListeners(),
        new SecuritySetup(),
        new FileSystems(),
        new UnfinishedAuthorityChange(),
        new UnfinishedPasswordChange(),
        new OpenFiles(),
        new FewVoters(),
        new SingleCopies(),
        new NoBrokerToSpare(),
        new UncleanElections(),
        new UnlimitedLossAcceptance(),
        new ExpiringKeyHistories(),
        new MixedVersions(),
        new FreeMemory(),
        new SharedProcesses(),
        new ServiceNotices(),
        new MissingReports(),
        new AbandonedGroups(),
        new AutomaticTopics(),
        new HugePages(),
    ];

    /// <summary>Runs all checks and returns their findings, most severe first.</summary>
    public static IReadOnlyList<Finding> Check(Facts facts) =>
        [.. Health.Concat(Setup).SelectMany(check => check.Check(facts)).OrderByDescending(finding => finding.Danger)];

    /// <summary>
    /// Quotes a name as a single shell argument, so that a suggested command can be pasted safely.
    /// </summary>
    internal static string QuoteForShell(string name)
    {
        var isShellSafe = name.Length > 0
            && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.');
        var word = isShellSafe ? name : $"'{name.Replace("'", @"'\''", StringComparison.Ordinal)}'";
        return name.StartsWith('-') ? $"-- {word}" : word;
    }

    /// <summary>Appends a period unless the message already ends a sentence.</summary>
    internal static string EndSentence(string message)
    {
        var trimmed = message.TrimEnd();
        return trimmed is [.., '.' or '!' or '?' or '…'] ? trimmed : $"{trimmed}.";
    }

    /// <summary>Lists the first names and the number of the remaining ones.</summary>
    public static string Names(IReadOnlyCollection<string> names)
    {
        const int maxNames = 5;
        var firstNames = string.Join(", ", names.Take(maxNames));
        return names.Count > maxNames ? $"{firstNames} and {names.Count - maxNames} more" : firstNames;
    }
}
