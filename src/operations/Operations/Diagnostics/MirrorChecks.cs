using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Wire;

namespace Milena.Operations.Diagnostics;

/// <summary>
/// Finds mirrors whose source is unreachable, stopped partitions, and topics that are further behind than the limits
/// allow.
/// </summary>
internal sealed class HeldUpMirrors : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) => facts.Mirrors.Items.SelectMany(mirror =>
        new[] { CheckStoppedPartitions(mirror), CheckLag(mirror, facts) }.OfType<Finding>()
            .Select(finding => WithMirrorSubject(mirror, finding)));

    /// <summary>The finding, with the mirror as its subject.</summary>
    internal static Finding WithMirrorSubject(MirrorStatus mirror, Finding finding) =>
        finding with { About = $"{mirror.Name} {finding.About}", Subject = new(SubjectKind.Mirror, mirror.Name) };

    internal static string FormatStatusCommand(MirrorStatus mirror) =>
        $"milena mirror status {Checks.QuoteForShell(mirror.Name)}";

    internal static bool HasStoppedEntirely(MirrorStatus mirror) =>
        GetFetchedTopics(mirror).Any()
        && GetFetchedTopics(mirror).All(topic => topic.Stopped().Count == topic.Description.PartitionCount);

    private static IEnumerable<MirrorTopicStatus> GetFetchedTopics(MirrorStatus mirror) => mirror.Topics
        .Where(topic => topic.IsFromSource() && !topic.Description.IsPaused)
        .OrderBy(topic => topic.Name, StringComparer.Ordinal);

    // Partial and total stops share one alert id, because partitions fail one by one when the source goes down.
    private static Finding? CheckStoppedPartitions(MirrorStatus mirror)
    {
        var stopped = GetFetchedTopics(mirror)
            .SelectMany(
                topic => topic.Stopped()
                    .Select(partition => (Name: new TopicPartition(topic.Name, partition.Partition), partition.Error)))
            .ToList();
        if (stopped.Count == 0)
        {
            return null;
        }

        var first = stopped[0].Name;
        var reason = Checks.EndSentence(stopped[0].Error!);
        string problem;
        string remedy;
        if (HasStoppedEntirely(mirror))
        {
            problem = $"The mirror {mirror.Name} gets no records from its source {mirror.Source}: {reason}";
            remedy = "If the source is away, bring it back, and the mirror continues by itself. If it is lost, cut over with --now. "
                + $"To see what is missing: {FormatStatusCommand(mirror)}";
        }
        else
        {
            var names = Checks.Names(stopped.ConvertAll(entry => $"{entry.Name.Topic}-{entry.Name.Partition}"));
            problem = $"These partitions of the mirror {mirror.Name} get no records: "
                + $"{names}. {first.Topic}-{first.Partition}: {reason}";
            remedy = $"Fix what the error names. To see the error of each: milena mirror status --partitions {Checks.QuoteForShell(mirror.Name)}";
        }

        return new Finding(Danger.Serious, problem, remedy) { About = "stopped" };
    }

    // The message omits the lag values, so that it does not change while the alert is active.
    private static Finding? CheckLag(MirrorStatus mirror, Facts facts)
    {
        var late = GetFetchedTopics(mirror)
            .Where(topic => topic.Stopped().Count == 0 && IsOverLagLimits(topic, facts))
            .Select(topic => topic.Name)
            .ToList();
        if (late.Count == 0)
        {
            return null;
        }

        return new Finding(
            Danger.Warning,
            $"The mirror {mirror.Name} lags far behind its source with these topics: {Checks.Names(late)}.",
            $"A first copy takes its time. If the mirror does not catch up, raise its --max-rate or the source's quota: {FormatStatusCommand(mirror)}")
        { About = "late" };
    }

    private static bool IsOverLagLimits(MirrorTopicStatus topic, Facts facts)
    {
        if (topic.RecordsBehind > facts.Limits.Records)
        {
            return true;
        }

        var timeLag = topic.SinceInStep();
        if (timeLag is null && topic.Health == MirrorHealth.Behind)
        {
            // During its initial copy, a topic has never been in sync.
            timeLag = facts.At - topic.Description.Since;
        }

        return timeLag > facts.Limits.Age;
    }
}

/// <summary>
/// Finds failures to mirror anything other than records, and warnings that need an operator, such as producers that
/// still write to the source.
/// </summary>
internal sealed class IncompleteMirrors : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from mirror in facts.Mirrors.Items
        where !mirror.Description.IsPaused
        from round in mirror.Rounds
        from finding in new[] { CheckRoundError(mirror, round), CheckRoundWarnings(mirror, round) }.OfType<Finding>()
        select HeldUpMirrors.WithMirrorSubject(mirror, finding);

    private static Finding? CheckRoundError(MirrorStatus mirror, MirrorRound round)
    {
        // Ignore errors caused by an unreachable source, which HeldUpMirrors reports. Also ignore them once all topics
        // are cut over, because the source may have been shut down on purpose.
        if (round.Error is not { } error || HeldUpMirrors.HasStoppedEntirely(mirror) || IsCutoverComplete(mirror))
        {
            return null;
        }

        return new Finding(
            Danger.Warning,
            $"The mirror {mirror.Name} fails in its work on {round.Kind}: {Checks.EndSentence(error)}",
            $"It tries again by itself. To see since when it fails: {HeldUpMirrors.FormatStatusCommand(mirror)}")
        { About = round.Kind };
    }

    private static bool IsCutoverComplete(MirrorStatus mirror) =>
        mirror.Topics.Count > 0 && mirror.Topics.All(topic => topic.State == MirrorState.Switched);

    private static Finding? CheckRoundWarnings(MirrorStatus mirror, MirrorRound round)
    {
        var warnings = round.Notes.Where(note => note.IsWarning)
            .OrderBy(note => note.Subject, StringComparer.Ordinal)
            .ToList();
        if (warnings is not [var first, .. var otherWarnings])
        {
            return null;
        }

        // A warning that makes a topic fail means that records do not arrive.
        var failsTopic = mirror.Topics.Any(
            topic => topic.Health == MirrorHealth.Failing && topic.Problem == first.Text);
        var danger = failsTopic ? Danger.Serious : Danger.Warning;
        var problem = $"The mirror {mirror.Name} warns of {first.Subject}: {Checks.EndSentence(first.Text)}";
        if (otherWarnings.Count > 0)
        {
            problem += $" It also warns of {Checks.Names(otherWarnings.ConvertAll(note => note.Subject))}.";
        }

        return new Finding(danger, problem, $"To see all of its notes: {HeldUpMirrors.FormatStatusCommand(mirror)}")
        {
            About = $"{round.Kind} notes",
        };
    }
}
