using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>The health of a mirror or mirrored topic, ordered from best to worst.</summary>
public enum MirrorHealth
{
    /// <summary>In sync: caught up with the source within the last few seconds.</summary>
    InStep,
    Switched,
    Returning,
    Switching,
    Behind,
    Paused,

    /// <summary>
    /// A broker is not reporting or has had no recent response from the source, or the mirror has no topics.
    /// </summary>
    Unknown,

    /// <summary>Something is not copied until the cause is removed.</summary>
    Failing,
}

/// <param name="RecordsBehind">The lag in offsets; null if unknown, or if the topic does not follow the source.</param>
/// <param name="TimeBehind">
/// The time since the topic was last caught up; null if unknown, or if the topic does not follow the source.
/// </param>
/// <param name="Problem">A message for the operator, if any.</param>
public sealed record MirrorTopicStatus(
    string Name,
    MirrorState State,
    MirrorHealth Health,
    long? RecordsBehind,
    TimeSpan? TimeBehind,
    string? Problem,
    MirrorTopic Description)
{
    /// <summary>The age after which the source's last response is too stale to compute a lag from.</summary>
    private static readonly TimeSpan MaxResponseAge = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MaxInSyncLag = TimeSpan.FromSeconds(5);

    /// <summary>How far a partition is behind; null if that is not known.</summary>
    public static long? RecordsBehindOf(MirrorPartition partition)
    {
        if (partition is { Error: null, SourceEndOffset: { } end } && partition.HeardAgo < MaxResponseAge)
        {
            return Math.Max(0, end - partition.EndOffset);
        }

        return null;
    }

    /// <param name="warning">What a copier has found wrong with the topic.</param>
    internal static MirrorTopicStatus Of(MirrorTopic topic, string? warning)
    {
        var status = topic switch
        {
            { State: MirrorState.Switched } => CreateWithoutLag(topic, MirrorHealth.Switched, topic.Note),
            { State: MirrorState.Sealing } => CreateWithoutLag(topic, MirrorHealth.Switching, topic.Note),
            { IsPaused: true } => CreateWithoutLag(topic, MirrorHealth.Paused, topic.Note),
            { State: MirrorState.Returning or MirrorState.HandingBack } =>
                CreateWithoutLag(topic, MirrorHealth.Returning, topic.Note),
            _ => AssessPartitions(topic),
        };
        if (warning is null)
        {
            return status;
        }

        return status with
        {
            Health = MirrorHealth.Failing,
            RecordsBehind = null,
            TimeBehind = null,
            Problem = warning,
        };
    }

    private static MirrorTopicStatus AssessPartitions(MirrorTopic topic)
    {
        if (topic.Partitions.FirstOrDefault(partition => partition.Error is not null) is { } failing)
        {
            return CreateWithoutLag(topic, MirrorHealth.Failing, $"Partition {failing.Partition}: {failing.Error}");
        }

        if (topic.Partitions.Count < topic.PartitionCount)
        {
            var unreported = topic.PartitionCount - topic.Partitions.Count;
            return CreateWithoutLag(
                topic,
                MirrorHealth.Unknown,
                $"No leader reports on {unreported} of {topic.PartitionCount} partitions.");
        }

        if (topic.Partitions.FirstOrDefault(partition => RecordsBehindOf(partition) is null) is { } silent)
        {
            var duration = silent.HeardAgo is { } ago ? $"for {ago.TotalSeconds:0} s." : "yet.";
            return CreateWithoutLag(
                topic,
                MirrorHealth.Unknown,
                $"The source has not responded for partition {silent.Partition} {duration}");
        }

        return MeasureLag(topic);
    }

    private static MirrorTopicStatus MeasureLag(MirrorTopic topic)
    {
        var times = topic.Partitions.Select(
            partition => RecordsBehindOf(partition) == 0 ? TimeSpan.Zero : partition.CaughtUpAgo).ToList();
        var timeBehind = times.Contains(null) ? null : times.Max();
        var health = timeBehind <= MaxInSyncLag ? MirrorHealth.InStep : MirrorHealth.Behind;
        if (topic.State == MirrorState.CatchingUp)
        {
            health = MirrorHealth.Switching;
        }

        var notice = topic.Partitions.Where(partition => partition.Notice is not null)
            .Select(partition => $"Partition {partition.Partition}: {partition.Notice}")
            .FirstOrDefault();
        var recordsBehind = topic.Partitions.Sum(RecordsBehindOf);
        return new(topic.Name, topic.State, health, recordsBehind, timeBehind, topic.Note ?? notice, topic);
    }

    private static MirrorTopicStatus CreateWithoutLag(MirrorTopic topic, MirrorHealth health, string? problem) =>
        new(topic.Name, topic.State, health, RecordsBehind: null, TimeBehind: null, problem, topic);
}

/// <summary>The health of a mirror. An unknown or stale state never counts as in sync.</summary>
/// <param name="Source">The bootstrap servers of the source cluster.</param>
/// <param name="Summary">A message that explains the health.</param>
public sealed record MirrorStatus(
    string Name,
    string Source,
    MirrorHealth Health,
    string Summary,
    IReadOnlyList<MirrorTopicStatus> Topics,
    IReadOnlyList<MirrorRound> Rounds,
    MirrorDescription Description)
{
    /// <summary>A copier counts as stuck if its last successful pass (round) is older than this.</summary>
    private static readonly TimeSpan MaxRoundAge = TimeSpan.FromMinutes(5);

    public static MirrorStatus Of(MirrorDescription mirror)
    {
        var warnings = CollectTopicWarnings(mirror);
        var topics = new List<MirrorTopicStatus>();
        foreach (var topic in mirror.Topics)
        {
            // The warnings that remain are reported on their own below.
            warnings.Remove(topic.Name, out var topicWarning);
            topics.Add(MirrorTopicStatus.Of(topic, topicWarning));
        }

        var isCutoverComplete = topics.Count > 0 && topics.TrueForAll(topic => topic.State == MirrorState.Switched);
        List<(MirrorHealth Health, string Text)> findings =
        [
            .. topics.Where(topic => topic.Health >= MirrorHealth.Unknown)
                .Select(topic => (topic.Health, $"{topic.Name}: {topic.Problem}")),
            .. warnings.Select(warning => (MirrorHealth.Failing, $"{warning.Key}: {warning.Value}")),
            AssessRounds(mirror, isCutoverComplete),
            SummarizeTopics(topics, isCutoverComplete),
        ];
        var (health, summary) = findings.Where(finding => finding.Text.Length > 0).MaxBy(finding => finding.Health);
        return new MirrorStatus(
            mirror.Name, mirror.Settings.GetValueOrDefault("bootstrap.servers") ?? "", health, summary, topics,
            mirror.Rounds, mirror);
    }

    /// <summary>Returns the name that a health state has in JSON and metrics, such as "in step".</summary>
    public static string WordsOf(MirrorHealth health) =>
        health == MirrorHealth.InStep ? "in step" : health.ToString().ToLowerInvariant();

    /// <summary>Returns the display text of a health state, such as "in sync".</summary>
    internal static string Describe(MirrorHealth health) => health == MirrorHealth.InStep ? "in sync" : WordsOf(health);

    /// <summary>Marks the status as unknown, because without a quorum a former leader may still be reporting.</summary>
    internal MirrorStatus WithoutQuorum()
    {
        var status = this with { Topics = [.. Topics.Select(MarkUnknownUnlessFailing)] };
        if (Health == MirrorHealth.Failing)
        {
            return status;
        }

        return status with { Health = MirrorHealth.Unknown, Summary = "The metadata quorum has no leader." };
    }

    private static MirrorTopicStatus MarkUnknownUnlessFailing(MirrorTopicStatus topic)
    {
        if (topic.Health == MirrorHealth.Failing)
        {
            return topic;
        }

        return topic with { Health = MirrorHealth.Unknown, RecordsBehind = null, TimeBehind = null };
    }

    private static Dictionary<string, string> CollectTopicWarnings(MirrorDescription mirror)
    {
        var switched = mirror.Topics.Where(topic => topic.State >= MirrorState.Switched)
            .Select(topic => topic.Name)
            .ToHashSet();
        return mirror.Rounds
            .SelectMany(
                round => round.Notes.Where(note => note.IsWarning && IsAboutMissingRecords(round, note.Subject)))
            .DistinctBy(note => note.Subject)
            .ToDictionary(note => note.Subject, note => note.Text);

        // Warnings about a source's topic no longer count after its cutover.
        bool IsAboutMissingRecords(MirrorRound round, string topic) =>
            round.Kind == RoundKinds.Back || (round.Kind == RoundKinds.Topics && !switched.Contains(topic));
    }

    private static (MirrorHealth Health, string Text) AssessRounds(MirrorDescription mirror, bool isCutoverComplete)
    {
        if (mirror.IsPaused)
        {
            return (MirrorHealth.Paused, "Nothing is copied while the mirror is paused.");
        }

        if (mirror.Rounds.FirstOrDefault(round => round.Error is not null) is { } failed)
        {
            var failure = $"The last round for {failed.Kind} has failed: {failed.Error}";
            if (isCutoverComplete)
            {
                return (MirrorHealth.Switched, $"All topics are switched. {failure}");
            }

            return (MirrorHealth.Failing, failure);
        }

        if (mirror.Rounds is [])
        {
            return (MirrorHealth.Unknown, "The node that copies topics and groups does not report.");
        }

        if (mirror.Rounds.FirstOrDefault(round => round.Age is null || round.Age >= MaxRoundAge) is { } late)
        {
            var duration = late.Age is null ? "yet" : "for minutes";
            return (MirrorHealth.Unknown, $"No round for {late.Kind} has ended {duration}.");
        }

        return (MirrorHealth.InStep, "");
    }

    private static (MirrorHealth Health, string Text) SummarizeTopics(
        List<MirrorTopicStatus> topics, bool isCutoverComplete)
    {
        if (topics.Count == 0)
        {
            return (MirrorHealth.Unknown, "No topic of the source is mirrored.");
        }

        var worst = topics.Select(topic => topic.Health)
            .Where(health => isCutoverComplete || health != MirrorHealth.Switched)
            .Max();
        var counts = topics.CountBy(topic => topic.Health)
            .OrderBy(pair => pair.Key)
            .Select(pair => $"{pair.Value} {Describe(pair.Key)}");
        return (worst, $"Topics: {string.Join(", ", counts)}.");
    }
}

public static class MirrorStatuses
{
    extension(AdminClient admin)
    {
        /// <param name="name">Null for all mirrors.</param>
        /// <exception cref="ClientException">There is no such mirror, or the cluster has no mirrors at all.</exception>
        public async Task<IReadOnlyList<MirrorStatus>> MirrorStatusAsync(
            string? name = null, CancellationToken cancellation = default)
        {
            var mirrors = (await admin.DescribeMirrorsAsync(name, cancellation)).Select(MirrorStatus.Of).ToList();
            if (mirrors.Count > 0 && await new HealthReader(admin).LacksQuorumAsync(cancellation))
            {
                return mirrors.ConvertAll(mirror => mirror.WithoutQuorum());
            }

            return mirrors;
        }
    }
}
