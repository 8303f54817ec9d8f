using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors.Groups;
using Milena.Operations.Mirrors.Positions;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>A range of offsets in a partition. Both bounds are inclusive.</summary>
public readonly record struct OffsetSpan(long First, long Last)
{
    /// <returns>Null if the span is empty, or a bound is not known.</returns>
    public static OffsetSpan? Of(long? first, long? end) => first < end ? new(first.Value, end.Value - 1) : null;
}

/// <summary>What a forced cutover would do to a reader's position in one partition.</summary>
/// <param name="Kind">"group", "share group", "connector" or "query".</param>
/// <param name="SourceOffset">The reader's last known offset in the source; null if unknown.</param>
/// <param name="ContinuesAt">The offset at which the reader would resume; null if no leader responds.</param>
/// <param name="Repeated">Records that the reader processed in the source and would receive again.</param>
/// <param name="Lost">Records that the reader processed in the source and that the local cluster lacks.</param>
public sealed record DrilledPosition(
    string Kind,
    string Name,
    TopicPartition Partition,
    long? SourceOffset,
    long? ContinuesAt,
    OffsetSpan? Repeated,
    OffsetSpan? Lost);

/// <summary>
/// A dry run that predicts which records a forced cutover of all following topics would lose or repeat.
/// </summary>
/// <param name="Notes">
/// What the copiers report about topics that are not mirrored, and about groups, connectors and queries.
/// </param>
/// <param name="Unknown">Messages about what the drill could not determine.</param>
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

    /// <summary>The kinds of copiers that copy reader positions, each with the setting that enables it.</summary>
    private static readonly (string Kind, string Setting)[] PositionRounds =
        [("groups", "groups"), (Connectors, "connect.url"), (Statements, "sql.service.id")];

    /// <summary>
    /// Returns the operator's next steps after a forced cutover. The copiers' notes cover only planned cutovers.
    /// </summary>
    public static IEnumerable<string> NextStepsOf(MirrorDescription mirror) =>
        PositionRounds.Where(round => IsSet(mirror, round.Setting))
            .Select(round => NextStepOf(round.Kind))
            .OfType<string>();

    /// <inheritdoc cref="NextStepsOf"/>
    public IReadOnlyList<string> NextSteps { get; init; } = [];

    /// <summary>Runs the drill. It queries only the local cluster and changes nothing.</summary>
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
    /// Finds the records missing from the given topics, including those known only from the source's group offsets.
    /// </summary>
    /// <param name="topics">A fresh description of the topics.</param>
    /// <returns>The missing ranges, and a warning if the group offsets could not be read.</returns>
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
        Connectors => "Copied connectors stay stopped until they are started, and may repeat records. "
            + "If the source is lost, start them with: milena mirror failover NAME",
        Statements => "Copied queries stay paused until they are started. "
            + "If the source is lost, start them with: milena mirror failover NAME",
        _ => null,
    };

    private static bool IsRelevantNote(MirrorRound round, MirrorNote note)
    {
        if (round.Kind == RoundKinds.Topics)
        {
            return note.IsWarning;
        }

        return round.Kind == Failover.SiteRoleCopier.Roles || PositionRounds.Any(known => known.Kind == round.Kind);
    }

    /// <summary>Leaves out the positions of this cluster's own readers, unless the cutover would move them.</summary>
    private static IEnumerable<DrilledPosition> PredictPositions(
        LocalGroup group,
        bool isConnector,
        List<MirrorTopic> topics,
        Dictionary<TopicPartition, PartitionBounds> bounds)
    {
        var (kind, name) = ClassifyGroup(group, isConnector);
        var offsets = group.Offsets.Concat(group.PendingFirstCopies).ToDictionary();

        // A commit without an offset only stores metadata, such as the marks of dead letters.
        var read = offsets.Where(commit => commit.Value.Offset >= 0)
            .ToLookup(commit => commit.Key.Topic, commit => commit.Key);
        foreach (var topic in topics.Where(topic => read.Contains(topic.Name)))
        {
            foreach (var partition in read[topic.Name].Concat(OffsetCut.FindUnread(topic, group, isForced: true)))
            {
                var localOffset = offsets.GetValueOrDefault(partition);
                long? resumeOffset = bounds.TryGetValue(partition, out var partitionBounds)
                    ? PositionRule.AtSwitch(localOffset?.Offset, partitionBounds)
                    : null;
                long? source = localOffset?.SourceOffset >= 0 ? localOffset.SourceOffset : null;
                // The mirror sets a sink's offsets through the Connect worker, so they look like local client commits.
                var isMirrored = isConnector
                    || localOffset is null
                    || !OffsetChoice.HasMovedHere(localOffset, long.MaxValue);
                var processed = isMirrored ? source : null;
                if (isMirrored || resumeOffset < localOffset!.Offset)
                {
                    OffsetSpan? repeated = null;
                    OffsetSpan? lost = null;
                    if (resumeOffset is not null && processed is { } offset)
                    {
                        repeated = OffsetSpan.Of(resumeOffset, Math.Min(offset, partitionBounds.SharedEnd));
                        lost = OffsetSpan.Of(partitionBounds.SharedEnd, offset);
                    }

                    yield return new(kind, name, partition, source, resumeOffset, repeated, lost);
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

    /// <summary>
    /// Whether a setting is present and not empty. A null value is a hidden secret, and counts as set.
    /// </summary>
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
