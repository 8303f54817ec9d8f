namespace Milena.Operations.Diagnostics;

/// <summary>How bad it is when a finding is left as it is.</summary>
public enum Danger
{
    /// <summary>It costs time, or can become a danger.</summary>
    Notice,

    /// <summary>The next failure, or some days, make it serious.</summary>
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

/// <param name="Problem">What is the case, as a sentence.</param>
/// <param name="Remedy">What to do, as a sentence.</param>
public sealed record Finding(Danger Danger, string Problem, string Remedy)
{
    /// <summary>
    /// The broker, connector or other subject of the finding, if a check can find several. Unlike
    /// <see cref="Problem"/>, it stays the same while the problem lasts.
    /// </summary>
    public string About { get; init; } = "";

    /// <summary>What to look at first; null where the finding is about the whole cluster or a machine.</summary>
    public Subject? Subject { get; init; }

    /// <summary>When the problem began, where the facts tell that.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>The brokers, log directories and partitions that are not healthy because of it.</summary>
    internal IReadOnlyList<Symptom> Symptoms { get; init; } = [];

    /// <summary>The danger as a word: <c>serious</c>, <c>warning</c> or <c>notice</c>.</summary>
    public string DangerName => Danger.ToString().ToLowerInvariant();

    /// <summary>The finding in one line.</summary>
    public override string ToString() => $"{DangerName}: {Problem} {Remedy}";
}

/// <summary>One rule for a cluster or a machine.</summary>
public interface ICheck
{
    /// <returns>Empty if all is well, or if the facts are not sufficient.</returns>
    IEnumerable<Finding> Check(Facts facts);
}

/// <summary>All checks.</summary>
public static class Checks
{
    /// <summary>
    /// The checks of <see cref="Health"/> behind <see cref="ClusterHealth"/>. Their findings have symptoms.
    /// </summary>
    internal static IReadOnlyList<ICheck> States { get; } =
    [
        new QuorumWithoutLeader(),
        new LeaderlessPartitions(),
        new MissingReplicas(),
        new SilentBrokers(),
        new FailedDirectories(),
        new DamagedRecords(),
        new RefusedRecords(),
    ];

    /// <summary>
    /// What comes and goes while a cluster runs. These checks are the result that commands, pages, alerts and metrics
    /// show.
    /// </summary>
    /// <remarks>
    /// A check's class name starts the id of its alerts, which users match in metrics and webhooks. Do not rename one.
    /// </remarks>
    internal static IReadOnlyList<ICheck> Health { get; } =
    [
        .. States,
        new SilentCluster(),
        new SilentCoordinators(),
        new SilentTier(),
        new LeftRecords(),
        new FullDisks(),
        new FailedConnectors(),
        new FailedQueries(),
        new StalledQueries(),
        new DroppedRecords(),
        new HeldUpMirrors(),
        new IncompleteMirrors(),
        new SilentServices(),
        new ExpiringCertificates(),
        new LateGroups(),
        new OverdueSchedules(),
    ];

    /// <summary>
    /// What <c>milena doctor</c> adds: how a cluster and its machine are set up. That may be meant so, and raises no
    /// alert.
    /// </summary>
    internal static IReadOnlyList<ICheck> Setup { get; } =
    [
        new OpenListeners(),
        new FileSystems(),
        new OpenFiles(),
        new SingleCopies(),
        new NoBrokerToSpare(),
        new UncleanElections(),
        new MixedVersions(),
        new FreeMemory(),
        new MissingReports(),
        new AbandonedGroups(),
        new AutomaticTopics(),
        new HugePages(),
    ];

    /// <summary>What is wrong, the greatest danger first.</summary>
    public static IReadOnlyList<Finding> Check(Facts facts) =>
        [.. Health.Concat(Setup).SelectMany(check => check.Check(facts)).OrderByDescending(finding => finding.Danger)];

    /// <summary>
    /// A name as one word of a shell's command, so that a remedy can be pasted whatever the name holds.
    /// </summary>
    internal static string QuoteForShell(string name)
    {
        var isShellSafe = name.Length > 0
            && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.');
        var word = isShellSafe ? name : $"'{name.Replace("'", @"'\''", StringComparison.Ordinal)}'";
        return name.StartsWith('-') ? $"-- {word}" : word;
    }

    /// <summary>Another program's message, ended so that a sentence can follow it.</summary>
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
