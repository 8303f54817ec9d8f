using System.CommandLine;
using System.Globalization;
using Milena.Cli.Partitions;
using Milena.Operations.Groups;

namespace Milena.Cli.Groups;

/// <summary>
/// <c>milena group reset</c>: changes a group's offsets, so that it reads records again or skips them.
/// </summary>
internal static class GroupReset
{
    public static ClusterCommand Create()
    {
        var name = new Argument<string>("GROUP").Completing(ClusterNames.Groups);
        var to = new Option<string>("--to")
        {
            HelpName = "PLACE",
            Required = true,
            Description =
                "earliest, latest, an offset, +N or -N records from where it is, a time such as 2026-12-24T18:00Z, or how long ago: 90s, 30m, 2h, 7d",
        };
        to.CompletionSources.Add("earliest", "latest");
        var scopes = new Option<string[]>("--topic")
        {
            HelpName = "TOPIC[:N,...]",
            Description = "only these partitions; may be repeated  (default: all that the group has read)",
            DefaultValueFactory = _ => []
        }
            .Completing(ClusterNames.Topics);
        var dryRun = new Option<bool>("--dry-run") { Description = "show what would change, and change nothing" };
        var yes = Options.Yes();
        return new ClusterCommand("reset", "reset the offsets of a group", async session =>
        {
            var target = ParseTarget(session.Get(to)!, DateTimeOffset.UtcNow);
            ResetScope[] selectedScopes = [.. session.Get(scopes)!.Select(PartitionText.Parse)];
            var scopeFilter = selectedScopes.Length > 0 ? selectedScopes : null;
            var plan =
                await session.Client.PlanResetAsync(session.Get(name), target, scopeFilter).ConfigureAwait(false);
            session.Output.WriteRows(
                plan.Steps,
                "",
                new("topic", step => step.Partition.Topic),
                new("partition", step => step.Partition.Partition),
                new("from", step => step.From),
                new("to", step => step.To),
                new("read again", step => step.ReadAgain),
                new("left out", step => step.PassedOver));
            if (session.Get(dryRun))
            {
                return;
            }

            if (plan.Members > 0)
            {
                throw new CommandException(
                    $"The group '{plan.Group}' has {ErrorText.Count(plan.Members, "member")}, and members do not notice. Stop its consumers first.",
                    ExitCodes.Failure);
            }

            session.Output.Flush();
            session.Confirm(
                yes,
                $"The group '{plan.Group}' will read {ErrorText.Count(plan.ReadAgain, "record")} again, and leave {plan.PassedOver} out.");
            (await session.Client.ResetAsync(plan).ConfigureAwait(false)).ThrowIfFailed();
            if (!session.Output.IsJson)
            {
                session.Output.WriteResult($"The offsets of the group '{plan.Group}' are reset.");
            }
        }, "Shows first what will be read again. The group must have no members.") { name, to, scopes, dryRun, yes };
    }

    /// <exception cref="CommandException">The text is not a valid position.</exception>
    internal static ResetTarget ParseTarget(string text, DateTimeOffset now)
    {
        if (text is "earliest")
        {
            return ResetTarget.Earliest;
        }

        if (text is "latest")
        {
            return ResetTarget.Latest;
        }

        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            return text[0] is '+' or '-' ? ResetTarget.By(number) : ResetTarget.To(number);
        }

        if (!TimeText.TryParse(text, now, out var time))
        {
            throw new CommandException(
                $"'{text}' is no place to read from. --to takes earliest, latest, an offset, +N, -N, a time such as 2026-12-24T18:00Z, "
                    + $"or how long ago, such as 2h.{Hints.For(text, "earliest", "latest")}");
        }

        return ResetTarget.At(time);
    }
}
