using System.CommandLine;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Operations.Mirrors;
using Milena.Wire;

namespace Milena.Cli.Mirrors;

/// <summary>The commands that show mirrors.</summary>
internal static class MirrorReports
{
    private const string NoMirrorsMessage = "There are no mirrors. 'milena mirror start' makes one.";

    private static readonly Column<MirrorGap>[] GapColumns =
    [
        new("topic", gap => gap.Partition.Topic),
        new("partition", gap => gap.Partition.Partition),
        new("ends at", gap => gap.EndOffset),
        new("known to be missing", gap => gap.Missing),
        new("missing from", gap => gap.MissingOffsets?.First),
        new("missing to", gap => gap.MissingOffsets?.Last),
        new("aborted from", gap => gap.AbortedFrom),
        new("may miss records since", gap => gap.Since),
    ];

    public static ClusterCommand CreateListCommand() =>
        new("list", "list the mirrors", async session => session.Output.WriteRows(
            await session.Admin.MirrorStatusAsync().ConfigureAwait(false),
            NoMirrorsMessage,
            new("mirror", mirror => mirror.Name),
            new("source", mirror => mirror.Source),
            new("topics", mirror => mirror.Topics.Count),
            new(GetHealthFieldName(session), mirror => FormatHealth(session, mirror.Health)),
            new("summary", mirror => FormatSummary(session, mirror))));

    public static ClusterCommand CreateStatusCommand()
    {
        var name = new Argument<string?>("NAME") { Arity = ArgumentArity.ZeroOrOne }
            .Completing(MirrorCommands.CompleteMirrorNames);
        var partitions = new Option<bool>("--partitions") { Description = "also show each partition" };
        var settings = new Option<bool>("--settings")
        {
            Description = "also show the mirror's settings, without secrets",
        };
        return new ClusterCommand("status", "show each topic's lag, and what is not copied", async session =>
        {
            var mirrors = await session.Admin.MirrorStatusAsync(session.Get(name)).ConfigureAwait(false);
            if (mirrors.Count == 0)
            {
                session.Output.WriteRows(mirrors, NoMirrorsMessage);
            }

            foreach (var mirror in mirrors)
            {
                PrintStatus(session, mirror, session.Get(partitions), session.Get(settings));
            }

            return mirrors.Any(mirror => mirror.Health >= MirrorHealth.Unknown) ? ExitCodes.Failure : ExitCodes.Success;
        }, "A '-' stands for a number that is not known. Ends with 1 if a mirror's health is 'unknown' or 'failing'.")
        {
            name,
            partitions,
            settings,
        };
    }

    public static ClusterCommand CreateDrillCommand()
    {
        var name = new Argument<string>("NAME").Completing(MirrorCommands.CompleteMirrorNames);
        return new ClusterCommand(
            "drill", "show what a cutover with --now would lose or repeat; changes nothing", async session =>
            {
                var drill = await MirrorDrill.RunAsync(session.Client, session.Get(name), session.Stopped)
                    .ConfigureAwait(false);
                if (drill.Partitions.Count == 0)
                {
                    // Fail instead of printing totals of 0, which would look like a successful drill.
                    throw new CommandException(
                        $"No topic follows the source, so no cutover is left. See: milena mirror status {session.Get(name)}",
                        ExitCodes.Failure);
                }

                session.Output.WriteDetails(
                    ("mirror", session.Get(name)),
                    ("records known to be missing", drill.Partitions.Sum(gap => gap.Missing)),
                    ("records known to repeat",
                        drill.Positions.Sum(position => position.Repeated?.Last + 1 - position.Repeated?.First)),
                    ("partitions", new Table<MirrorGap>(drill.Partitions, GapColumns)),
                    ("positions", CreatePositionsTable(drill)),
                    ("notes", CreateNotesTable(drill.Notes)),
                    ("unknown", new Table<string>(drill.Unknown, new Column<string>("not known", text => text))),
                    ("next steps",
                        new Table<string>(drill.NextSteps, new Column<string>("after the cutover", text => text))));
            }, """
            It covers all topics that are not cut over, and ends with 1 if there are none. Ranges of offsets include both ends.
            Groups, sink connectors and queries have a row for each partition. Source connectors and queries with state have a note.
            """) { name };
    }

    public static void PrintGaps(Session session, IReadOnlyList<MirrorGap> gaps) =>
        session.Output.WriteRows(gaps, "", GapColumns);

    private static void PrintStatus(Session session, MirrorStatus mirror, bool withPartitions, bool withSettings)
    {
        List<(string, object?)> fields =
        [
            ("mirror", mirror.Name),
            ("source", mirror.Source),
            (GetHealthFieldName(session), FormatHealth(session, mirror.Health)),
            ("summary", FormatSummary(session, mirror)),
            ("topics", CreateTopicsTable(session, mirror)),
        ];
        if (withPartitions)
        {
            fields.Add(("partitions", CreatePartitionsTable(session, mirror)));
        }

        fields.Add(("copied", CreateRoundsTable(mirror)));
        fields.Add(("notes", CreateNotesTable(mirror)));
        if (withSettings)
        {
            fields.Add(("owner", mirror.Description.Owner));
            fields.Add(("settings", CreateSettingsTable(mirror)));
        }

        session.Output.WriteDetails([.. fields]);
    }

    private static Table<DrilledPosition> CreatePositionsTable(MirrorDrill drill) => new(
        drill.Positions,
        new("kind", position => position.Kind),
        new("name", position => position.Name),
        new("topic", position => position.Partition.Topic),
        new("partition", position => position.Partition.Partition),
        new("at source", position => position.SourceOffset),
        new("continues at", position => position.ContinuesAt),
        new("repeats from", position => position.Repeated?.First),
        new("repeats to", position => position.Repeated?.Last),
        new("lost from", position => position.Lost?.First),
        new("lost to", position => position.Lost?.Last));

    private static Table<MirrorTopicStatus> CreateTopicsTable(Session session, MirrorStatus mirror) => new(
        mirror.Topics,
        new("topic", topic => topic.Name),
        new("state", topic => FormatState(topic.State)),
        new(GetHealthFieldName(session), topic => FormatHealth(session, topic.Health)),
        new("records behind", topic => topic.RecordsBehind),
        new("seconds behind", topic => topic.TimeBehind?.TotalSeconds),
        new("note", topic => topic.Problem));

    private static Table<(string Topic, int Index, MirrorPartition? Known)> CreatePartitionsTable(
        Session session, MirrorStatus mirror) => new(
        from topic in mirror.Description.Topics
        where topic.State < MirrorState.Switched
        let known = topic.Partitions.ToDictionary(partition => partition.Partition)
        from index in Enumerable.Range(0, topic.PartitionCount)
        select (topic.Name, index, known.GetValueOrDefault(index)),
        new("topic", entry => entry.Topic),
        new("partition", entry => entry.Index),
        new("end", entry => entry.Known?.EndOffset),
        new("source end", entry => entry.Known?.SourceEndOffset),
        new(session.Output.TextOrJson("seconds since response", json: "seconds since answer"), entry =>
            entry.Known?.HeardAgo?.TotalSeconds),
        new("error", entry => entry.Known is null ? "No leader reports on it." : entry.Known.Error));

    /// <summary>Shows the last round, meaning the last periodic copy, of each kind of data.</summary>
    private static Table<MirrorRound> CreateRoundsTable(MirrorStatus mirror) => new(
        mirror.Rounds,
        new("copied", round => round.Kind),
        new("seconds ago", round => round.Age?.TotalSeconds),
        new("error", round => round.Error));

    private static Table<(string Kind, MirrorNote Note)> CreateNotesTable(MirrorStatus mirror) => CreateNotesTable(
        from round in mirror.Rounds
        from note in round.Notes
        where !mirror.Topics.Any(topic => topic.Name == note.Subject && topic.Problem == note.Text)
        select (round.Kind, note));

    private static Table<(string Kind, MirrorNote Note)> CreateNotesTable(
        IEnumerable<(string Kind, MirrorNote Note)> notes) => new(
        notes,
        new("kind", entry => entry.Kind),
        new("about", entry => entry.Note.Subject),
        new("needs action", entry => entry.Note.IsWarning),
        new("note", entry => entry.Note.Text));

    private static Table<KeyValuePair<string, string?>> CreateSettingsTable(MirrorStatus mirror) => new(
        mirror.Description.Settings, new("setting", pair => pair.Key), new("value", pair => pair.Value ?? "(hidden)"));

    /// <summary>JSON uses other names and values than tables do, because scripts depend on the JSON ones.</summary>
    private static string GetHealthFieldName(Session session) => session.Output.IsJson ? "verdict" : "health";

    /// <inheritdoc cref="GetHealthFieldName"/>
    private static string FormatHealth(Session session, MirrorHealth health) =>
        session.Output.IsJson ? MirrorStatus.WordsOf(health) : MirrorStatus.Describe(health);

    /// <inheritdoc cref="GetHealthFieldName"/>
    private static string FormatSummary(Session session, MirrorStatus mirror)
    {
        var countsTopics = mirror.Summary.StartsWith("Topics: ", StringComparison.Ordinal);
        if (!countsTopics)
        {
            return mirror.Summary;
        }

        var inSync = MirrorStatus.Describe(MirrorHealth.InStep);
        return mirror.Summary.Replace(inSync, FormatHealth(session, MirrorHealth.InStep), StringComparison.Ordinal);
    }

    private static string FormatState(MirrorState state) => state switch
    {
        MirrorState.CatchingUp => "catching up",
        MirrorState.HandingBack => "handing back",
        _ => state.ToString().ToLowerInvariant(),
    };
}
