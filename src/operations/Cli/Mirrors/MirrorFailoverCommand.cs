using Milena.Client;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Failover;
using Milena.Wire;

namespace Milena.Cli.Mirrors;

/// <summary><c>milena mirror failover</c>: makes this cluster the active site of all that a mirror copies.</summary>
internal static class MirrorFailoverCommand
{
    private const string Details = """
        All topics are cut over with the records that are here. Open transactions are aborted, and records that have not
        arrived are lost: 'milena mirror drill' shows which. Then the copied connectors and queries are started.
        It ends with 1 if something could not be started, and can be repeated. The cluster continues if it is ended.
        """;

    public static ClusterCommand Create()
    {
        var name = MirrorCommands.CreateNameArgument();
        var dryRun = Options.DryRun();
        return new ClusterCommand(
            "failover",
            "the source is lost: take over its topics, connectors and queries",
            session => RunAsync(session, session.Get(name), session.Get(dryRun)),
            Details) { name, dryRun };
    }

    private static async Task RunAsync(Session session, string name, bool isDryRun)
    {
        var mirror = (await session.Admin.DescribeMirrorsAsync(name).ConfigureAwait(false))[0];

        // Topics that flow back already take writes, and a forced cutover would end their flow.
        var topics = MirrorCommands.SelectAllTopics(session, mirror, topic => topic.State != MirrorState.Returning);
        await MirrorCommands.PrintGapsAsync(
            session, name, [.. mirror.Topics.Where(topic => topic.State < MirrorState.Switched)]).ConfigureAwait(false);
        if (isDryRun)
        {
            session.Output.WriteResult(
                $"Would cut over {string.Join(", ", topics)}, and start the copied connectors and queries.",
                ("topics", topics), ("dry run", true));
            return;
        }

        try
        {
            var (switched, notes) =
                await MirrorFailover.RunAsync(session.Admin, name, topics, session.Stopped).ConfigureAwait(false);
            MirrorCommands.PrintCutover(session, switched);
            MirrorCommands.PrintWarnings(session, ForcedCutoverWarnings.Find(mirror));
            ReportNotes(session, notes);
        }
        catch (MirrorRejectedException e)
        {
            throw new CommandException(e.Message, ExitCodes.Failure);
        }
        catch (OperationCanceledException)
        {
            throw new CommandException(
                "The failover continues in the cluster. To wait again, repeat the command.", ExitCodes.Failure);
        }
    }

    private static void ReportNotes(Session session, IReadOnlyList<MirrorNote> notes)
    {
        foreach (var note in notes)
        {
            session.Output.WriteResult(
                $"{note.Subject}: {note.Text}",
                ("subject", note.Subject), ("note", note.Text), ("warning", note.IsWarning));
        }

        var failed = notes.Where(note => note.IsWarning).Select(note => note.Subject).ToList();
        if (failed.Count > 0)
        {
            throw new CommandException(
                $"The topics take writes, but the failover is incomplete for: {string.Join(", ", failed)}. "
                + "Remove the causes, and repeat the command.",
                ExitCodes.Failure);
        }
    }
}
