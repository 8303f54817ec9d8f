using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Wire;

namespace Milena.Operations.Diagnostics;

/// <summary>Finds mirrors whose source is away, partitions that have stopped, and topics that are further behind than the limits allow.</summary>
internal sealed class HeldUpMirrors : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) => facts.Mirrors.Items.SelectMany(mirror =>
        new[] { Stopped(mirror), Late(mirror, facts) }.OfType<Finding>().Select(finding => Of(mirror, finding)));

    /// <summary>The finding, with the mirror as its subject.</summary>
    internal static Finding Of(MirrorStatus mirror, Finding finding) =>
        finding with { About = $"{mirror.Name} {finding.About}", Subject = new(SubjectKind.Mirror, mirror.Name) };

    internal static string StatusOf(MirrorStatus mirror) => $"milena mirror status {Checks.Word(mirror.Name)}";

    internal static bool GetsNothing(MirrorStatus mirror) =>
        Fetched(mirror).Any() && Fetched(mirror).All(topic => topic.Stopped().Count == topic.Description.PartitionCount);

    private static IEnumerable<MirrorTopicStatus> Fetched(MirrorStatus mirror) => mirror.Topics
        .Where(topic => topic.IsFromSource() && !topic.Description.IsPaused)
        .OrderBy(topic => topic.Name, StringComparer.Ordinal);

    // One id for both sentences: when a source goes away, its partitions fail one after the other.
    private static Finding? Stopped(MirrorStatus mirror)
    {
        var stopped = Fetched(mirror)
            .SelectMany(topic => topic.Stopped().Select(partition => (Name: new TopicPartition(topic.Name, partition.Partition), partition.Error)))
            .ToList();
        if (stopped.Count == 0)
        {
            return null;
        }

        var first = stopped[0].Name;
        var why = Checks.Sentence(stopped[0].Error!);
        var finding = GetsNothing(mirror)
            ? new Finding(
                Danger.Serious,
                $"The mirror {mirror.Name} gets no records from its source {mirror.Source}: {why}",
                "If the source is away, bring it back, and the mirror continues by itself. If it is lost, cut over with --now. "
                    + $"To see what is missing: {StatusOf(mirror)}")
            : new Finding(
                Danger.Serious,
                $"These partitions of the mirror {mirror.Name} get no records: "
                    + $"{Checks.Names(stopped.ConvertAll(entry => $"{entry.Name.Topic}-{entry.Name.Partition}"))}. {first.Topic}-{first.Partition}: {why}",
                $"Fix what the error names. To see the error of each: milena mirror status --partitions {Checks.Word(mirror.Name)}");
        return finding with { About = "stopped" };
    }

    // The figures stay out of the sentence, so that it stays the same while the problem lasts.
    private static Finding? Late(MirrorStatus mirror, Facts facts)
    {
        // In its first copy, a topic has never had all records.
        TimeSpan? TimeOf(MirrorTopicStatus topic) =>
            topic.SinceInStep() ?? (topic.Health == MirrorHealth.Behind ? facts.At - topic.Description.Since : null);
        var late = Fetched(mirror)
            .Where(topic => topic.Stopped().Count == 0 && (topic.RecordsBehind > facts.Limits.Records || TimeOf(topic) > facts.Limits.Age))
            .Select(topic => topic.Name)
            .ToList();
        return late.Count == 0 ? null : new Finding(
            Danger.Warning,
            $"The mirror {mirror.Name} lags far behind its source with these topics: {Checks.Names(late)}.",
            $"A first copy takes its time. If the mirror does not catch up, raise its --max-rate or the source's quota: {StatusOf(mirror)}")
        { About = "late" };
    }
}

/// <summary>Finds what a mirror fails to copy beside records, and its notes that need a person, such as writers left on the source.</summary>
internal sealed class IncompleteMirrors : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from mirror in facts.Mirrors.Items
        where !mirror.Description.IsPaused
        from round in mirror.Rounds
        from finding in new[] { Failed(mirror, round), Noted(mirror, round) }.OfType<Finding>()
        select HeldUpMirrors.Of(mirror, finding);

    // A source that is away fails every round, and has one finding of its own. After the last switch it may be gone on purpose.
    private static Finding? Failed(MirrorStatus mirror, MirrorRound round) =>
        round.Error is not { } error || HeldUpMirrors.GetsNothing(mirror) || IsOver(mirror) ? null : new Finding(
            Danger.Warning,
            $"The mirror {mirror.Name} fails in its work on {round.Kind}: {Checks.Sentence(error)}",
            $"It tries again by itself. To see since when it fails: {HeldUpMirrors.StatusOf(mirror)}")
        { About = round.Kind };

    private static bool IsOver(MirrorStatus mirror) => mirror.Topics.Count > 0 && mirror.Topics.All(topic => topic.State == MirrorState.Switched);

    // A warning that makes a topic fail means that records do not arrive.
    private static Finding? Noted(MirrorStatus mirror, MirrorRound round) =>
        round.Notes.Where(note => note.IsWarning).OrderBy(note => note.Subject, StringComparer.Ordinal).ToList() is [var first, .. var more]
            ? new Finding(
                mirror.Topics.Any(topic => topic.Health == MirrorHealth.Failing && topic.Problem == first.Text) ? Danger.Serious : Danger.Warning,
                $"The mirror {mirror.Name} warns of {first.Subject}: {Checks.Sentence(first.Text)}"
                    + (more.Count == 0 ? "" : $" It also warns of {Checks.Names(more.ConvertAll(note => note.Subject))}."),
                $"To see all of its notes: {HeldUpMirrors.StatusOf(mirror)}")
            { About = $"{round.Kind} notes" }
            : null;
}
