using System.CommandLine;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Cli.Losses;

/// <summary><c>milena loss</c>: shows the losses in the metadata, and acknowledges them.</summary>
internal static class LossCommands
{
    public static Command Create() => new("loss") { CreateListCommand(), CreateAcknowledgeCommand() };

    private static ClusterCommand CreateListCommand()
    {
        var topics = CreateTopicsArgument();
        return new ClusterCommand("list", "list the losses that no operator has acknowledged", async session =>
        {
            var losses = await FindLossesAsync(session, session.Get(topics) ?? []).ConfigureAwait(false);
            session.Output.WriteRows(
                losses,
                "There are no such losses.",
                new("topic", lost => lost.Partition.Topic),
                new("partition", lost => lost.Partition.Partition),
                new("kind", lost => FormatKind(lost.Loss.Kind)),
                new("first offset", lost => NullIfUnknown(lost.Loss.FirstOffset)),
                new("last offset", lost => NullIfUnknown(lost.Loss.EndOffset) - 1),
                new("broker", lost => lost.Loss.BrokerId),
                new("found", lost => DateTimeOffset.FromUnixTimeMilliseconds(lost.Loss.FoundAtMs)),
                new("reason", lost => lost.Loss.Reason));
        }, "'milena doctor' says what to do about them.") { topics };
    }

    private static ClusterCommand CreateAcknowledgeCommand()
    {
        var topics = CreateTopicsArgument();
        var all = new Option<bool>("--all") { Description = "the losses of all topics" };
        var yes = Options.Yes();
        return new ClusterCommand("acknowledge", "remove losses that you have dealt with", async session =>
        {
            var names = session.Get(topics) ?? [];
            var hasTopics = names.Length > 0;
            if (hasTopics == session.Get(all))
            {
                throw new CommandException("Name either topics or --all.");
            }

            var losses = await FindLossesAsync(session, names).ConfigureAwait(false);
            if (losses.Count == 0)
            {
                session.Output.WriteResult("There are no such losses.", ("acknowledged", 0));
                return;
            }

            var partitions = Checks.Names([.. losses.Select(lost => $"{lost.Partition}").Distinct()]);
            session.Confirm(yes, $"This makes the cluster forget the losses of {partitions}.");
            // By id, so that a loss that is found meanwhile stays.
            await session.Admin.AcknowledgeLossesAsync(losses.ConvertAll(lost => lost.Id)).ConfigureAwait(false);
            session.Output.WriteResult($"Acknowledged the losses of {partitions}.", ("acknowledged", losses.Count));
        }, "Their alerts end. The files named *.log.damaged stay. Needs Describe and Alter on the cluster.")
        { topics, all, yes };
    }

    /// <param name="topics">Empty for all.</param>
    private static async Task<List<LossDescription>> FindLossesAsync(Session session, string[] topics)
    {
        var losses = await session.Admin.DescribeLossesAsync().ConfigureAwait(false)
            ?? throw new CommandException("This broker records no losses. That needs Milena 0.6.0.", ExitCodes.Failure);
        return [.. losses.Where(lost => topics.Length == 0 || topics.Contains(lost.Partition.Topic))];
    }

    private static Argument<string[]> CreateTopicsArgument() =>
        new Argument<string[]>("TOPIC") { Arity = ArgumentArity.ZeroOrMore }.Completing(ClusterNames.Topics);

    private static long? NullIfUnknown(long offset) => offset == PartitionLoss.UnknownOffset ? null : offset;

    /// <summary>Scripts match these labels, so they must not change.</summary>
    private static string FormatKind(LossKind kind) => kind switch
    {
        LossKind.Records => "records",
        LossKind.LogEnd => "log-end",
        LossKind.TransactionMarker => "transaction-marker",
        LossKind.CutByFollower => "cut-by-follower",
        LossKind.SkippedByMirror => "skipped-by-mirror",
        LossKind.UncleanElection => "unclean-election",
        LossKind.Several => "several",
        _ => "unknown",
    };
}
