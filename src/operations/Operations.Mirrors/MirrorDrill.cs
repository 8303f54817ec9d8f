using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors.Groups;
using Milena.Operations.Mirrors.Positions;
using Milena.Operations.Mirrors.Services;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>Some offsets of a partition. Both bounds are inclusive.</summary>
public readonly record struct OffsetSpan(long First, long Last)
{
    /// <returns>Null if the span is empty, or a bound is not known.</returns>
    public static OffsetSpan? Of(long? first, long? end) => first < end ? new(first.Value, end.Value - 1) : null;
}

/// <summary>What a forced cutover would do to a reader's position in one partition.</summary>
/// <param name="Kind">"group", "share group", "connector" or "query".</param>
/// <param name="SourceOffset">Its offset at the source when that was last read; null if that is not known.</param>
/// <param name="ContinuesAt">Null if the partition has no leader that reports.</param>
/// <param name="Repeated">Records that it has processed at the source, and would get again.</param>
/// <param name="Lost">Records that it has processed at the source, and that this cluster lacks.</param>
public sealed record DrilledPosition(
    string Kind,
    string Name,
    TopicPartition Partition,
    long? SourceOffset,
    long? ContinuesAt,
    OffsetSpan? Repeated,
    OffsetSpan? Lost);

/// <summary>What a forced cutover of all topics that follow would lose or repeat now.</summary>
/// <param name="Notes">
/// What the copiers report about topics that are not mirrored, and about groups, connectors and queries.
/// </param>
/// <param name="Unknown">What the drill cannot know, in sentences.</param>
public sealed record MirrorDrill(
    IReadOnlyList<MirrorGap> Partitions,
    IReadOnlyList<DrilledPosition> Positions,
    IReadOnlyList<(string Kind, MirrorNote Note)> Notes,
    IReadOnlyList<string> Unknown)
{
    private const string QueryInfix = "query_";
    private const string Connectors = "connectors";
    private const string Statements = "statements";
    private const string Connector = "connector";
    private const string ShareGroup = "share group";

    /// <summary>How long a forced cutover waits for the offsets of groups, whose coordinators may be down.</summary>
    private static readonly TimeSpan GroupsTimeout = ResponseTimeout.FromSeconds(10);

    /// <summary>The rounds that copy positions, with the setting that starts each.</summary>
    private static readonly (string Kind, string Setting)[] PositionRounds =
        [("groups", "groups"), (Connectors, "connect.url"), (Statements, "sql.service.id")];

    /// <summary>
    /// What the operator has to do after a forced cutover, in sentences. The copiers' notes describe a planned one.
    /// </summary>
    public static IEnumerable<string> NextStepsOf(MirrorDescription mirror) =>
        PositionRounds.Where(round => IsSet(mirror, round.Setting))
            .Select(round => NextStepOf(round.Kind))
            .OfType<string>();

    /// <inheritdoc cref="NextStepsOf"/>
    public IReadOnlyList<string> NextSteps { get; init; } = [];

    /// <summary>Asks this cluster alone, and changes nothing.</summary>
    /// <exception cref="ClientException">There is no such mirror, or the cluster does not respond.</exception>
    public static async Task<MirrorDrill> RunAsync(
        MilenaClient own, string name, CancellationToken cancellation = default)
    {
        var mirror = (await own.Admin.DescribeMirrorsAsync(name, cancellation))[0];
        var topics = mirror.Topics.Where(topic => topic.State < MirrorState.Switched).ToList();
        var gaps = await own.Admin.FindMirrorGapsAsync(topics, cancellation);
        var starts = await PartitionOffsets.FindAsync(
            own, [.. gaps.Select(gap => gap.Partition)], OffsetSpec.Earliest, cancellation);
        var bounds = gaps.Where(gap => gap.EndOffset is not null && starts.ContainsKey(gap.Partition))
            .ToDictionary(
                gap => gap.Partition, gap => new PartitionBounds(starts[gap.Partition], gap.EndOffset!.Value));
        List<(string Kind, MirrorNote Note)> notes =
        [
            .. from round in mirror.Rounds
               from note in round.Notes
               where IsRelevantNote(round, note)
               select (round.Kind, note),
        ];
        var connectors = notes.Where(note => note.Kind == Connectors)
            .Select(note => GroupOutputs.SinkPrefix + note.Note.Subject)
            .ToHashSet();
        var errors = new Dictionary<string, ClientException>();
        var positions = new List<DrilledPosition>();
        foreach (var (chunk, areShare) in OffsetTransfer.ChunkGroupsByKind(
            await own.Admin.ListGroupsAsync(cancellation: cancellation)))
        {
            var groups =
                await LocalGroup.ReadAsync(own.Admin, chunk.Select(group => group.Id), areShare, errors, cancellation);
            positions.AddRange(
                groups.SelectMany(group => PredictPositions(group, connectors.Contains(group.Id), topics, bounds)));
        }

        // A reader's offset may be newer than the last end that the source has reported to the partition's leader.
        var readEnds = positions.ToLookup(position => position.Partition, position => position.Lost?.Last + 1);
        var provenGaps = gaps.Select(gap => gap with
        {
            Missing = readEnds[gap.Partition].Select(end => end - gap.EndOffset).Append(gap.Missing).Max(),
        });
        var sortedPositions = positions
            .OrderBy(position => position.Kind, StringComparer.Ordinal)
            .ThenBy(position => position.Name, StringComparer.Ordinal)
            .ThenBy(position => position.Partition.Topic, StringComparer.Ordinal)
            .ThenBy(position => position.Partition.Partition);
        var unknown = DescribeUnknownSourceState(mirror, topics)
            .Concat(DescribeUnknownPositions(positions))
            .Concat(errors.Select(error => $"The group {error.Key} cannot be read. {error.Value.Message}"));
        return new MirrorDrill([.. provenGaps], [.. sortedPositions], notes, [.. unknown])
        {
            NextSteps = [.. NextStepsOf(mirror)],
        };
    }

    /// <summary>
    /// What some topics lack, including the records that only the offsets of the source's groups prove.
    /// </summary>
    /// <param name="topics">As the brokers have described them just now.</param>
    /// <returns>The gaps, and a sentence if the offsets could not be read.</returns>
    public static async Task<(IReadOnlyList<MirrorGap> Gaps, string? Warning)> FindGapsAsync(
        MilenaClient own, string name, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation = default)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(GroupsTimeout);
        try
        {
            var gaps = (await RunAsync(own, name, limit.Token)).Partitions.ToLookup(gap => gap.Partition.Topic);
            return ([.. topics.SelectMany(topic => gaps[topic.Name])], null);
        }
        catch (Exception e)
            when (e is ClientException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            var reason = limit.IsCancellationRequested ? "Reading them took too long." : e.Message;
            return (await own.Admin.FindMirrorGapsAsync(topics, cancellation),
                $"The offsets of groups may show more missing records. {reason}");
        }
    }

    /// <returns>Null for a kind of round that leaves nothing to do.</returns>
    internal static string? NextStepOf(string kind) => kind switch
    {
        Connectors => "Copied connectors stay stopped until they are started, and may repeat records. If the source is lost, start each with: "
            + $"milena connect apply NAME --unset {ListedConnector.MarkSetting}; milena connect resume NAME",
        Statements =>
            "If the source is lost, copied queries stay paused until they are started. Start each with: RESUME ID;",
        _ => null,
    };

    private static bool IsRelevantNote(MirrorRound round, MirrorNote note)
    {
        if (round.Kind == RoundKinds.Topics)
        {
            return note.IsWarning;
        }

        return PositionRounds.Any(known => known.Kind == round.Kind);
    }

    /// <summary>Leaves out the positions of this cluster's own readers, unless the cutover would move them.</summary>
    private static IEnumerable<DrilledPosition> PredictPositions(
        LocalGroup group,
        bool isConnector,
        List<MirrorTopic> topics,
        Dictionary<TopicPartition, PartitionBounds> bounds)
    {
        var (kind, name) = ClassifyGroup(group, isConnector);
        var read = group.Offsets.Keys.ToLookup(partition => partition.Topic);
        foreach (var topic in topics.Where(topic => read.Contains(topic.Name)))
        {
            foreach (var partition in read[topic.Name].Concat(OffsetCut.FindUnread(topic, group, isForced: true)))
            {
                var here = group.Offsets.GetValueOrDefault(partition);
                long? next = bounds.TryGetValue(partition, out var known)
                    ? PositionRule.AtSwitch(here?.Offset, known)
                    : null;
                long? source = here?.SourceOffset >= 0 ? here.SourceOffset : null;
                // The mirror sets a sink's offsets through its worker, so they look like a client's.
                var isMirrored = isConnector || here is null || !OffsetChoice.HasMovedHere(here, long.MaxValue);
                var processed = isMirrored ? source : null;
                if (isMirrored || next < here!.Offset)
                {
                    OffsetSpan? repeated = null;
                    OffsetSpan? lost = null;
                    if (next is not null && processed is { } offset)
                    {
                        repeated = OffsetSpan.Of(next, Math.Min(offset, known.SharedEnd));
                        lost = OffsetSpan.Of(known.SharedEnd, offset);
                    }

                    yield return new(kind, name, partition, source, next, repeated, lost);
                }
            }
        }
    }

    private static (string Kind, string Name) ClassifyGroup(LocalGroup group, bool isConnector)
    {
        if (isConnector)
        {
            return (Connector, group.Id[GroupOutputs.SinkPrefix.Length..]);
        }

        var infixIndex = group.Id.IndexOf(QueryInfix, StringComparison.Ordinal);
        if (infixIndex >= 0 && group.Id.StartsWith(GroupOutputs.SqlPrefix, StringComparison.Ordinal))
        {
            return ("query", group.Id[(infixIndex + QueryInfix.Length)..]);
        }

        var kind = group.IsShare ? ShareGroup : "group";
        return (kind, group.Id);
    }

    /// <summary>A setting whose value is hidden has null.</summary>
    private static bool IsSet(MirrorDescription mirror, string setting) =>
        mirror.Settings.TryGetValue(setting, out var value) && value != "";

    private static IEnumerable<string> DescribeUnknownPositions(List<DrilledPosition> positions)
    {
        var sinks = positions.Where(position => position.Kind == Connector).GroupBy(position => position.Name)
            .Where(sink => sink.All(position => position.SourceOffset is null))
            .Select(sink => sink.Key)
            .Order(StringComparer.Ordinal)
            .ToList();
        if (sinks.Count > 0)
        {
            yield return $"What these sinks would lose or repeat is not known: {Diagnostics.Checks.Names(sinks)}. "
                + $"A sink's offsets at the source are read if --groups matches {GroupOutputs.SinkPrefix}NAME.";
        }

        if (positions.Exists(position => position.Kind == ShareGroup))
        {
            yield return "Share groups also get the records again that they have acknowledged above their start offset. These are not counted.";
        }
    }

    private static IEnumerable<string> DescribeUnknownSourceState(MirrorDescription mirror, List<MirrorTopic> topics)
    {
        var stale = topics
            .Where(topic => topic.IsPaused
                || topic.Partitions.Count(partition => MirrorTopicStatus.RecordsBehindOf(partition) is not null)
                    < topic.PartitionCount)
            .Select(topic => topic.Name).ToList();
        if (stale.Count > 0)
        {
            yield return $"The source's present end of {Diagnostics.Checks.Names(stale)} is not known, so more records may be missing.";
        }

        foreach (var (kind, setting) in PositionRounds)
        {
            var round = mirror.Rounds.FirstOrDefault(round => round.Kind == kind);
            if (!IsSet(mirror, setting))
            {
                yield return $"The source's {kind} are not mirrored: {setting} is not set.";
            }
            else if (mirror.IsPaused || round is not { Error: null, Age: not null })
            {
                var age = round?.Age is { } known ? $"{known.TotalSeconds:0} s ago" : "at an unknown time";
                var reason = mirror.IsPaused ? "The mirror is paused." : round?.Error ?? "No round is reported.";
                yield return $"The source's {kind} were last read {age}. What they have processed since is repeated too, and new ones are missing. "
                    + reason;
            }
        }
    }
}
