using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Commands;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Events;

/// <summary>The events that move the applications to the second site and back.</summary>
internal static partial class FailbackEvents
{
    public static async Task FailBackAsync(Trial trial)
    {
        await SiteEvents.CutOverAsync(trial);
        await trial.RunMirrorCommandAsync("back", "--all");
        await trial.BookAsync("at the second site");
        await StopWithBacklogAsync(trial);
        await FinishFailbackAsync(trial, ["--all"]);
    }

    public static async Task FailBackAfterLossAsync(Trial trial)
    {
        await SiteEvents.FailOverAsync(trial);
        await trial.BookAsync("at the second site");
        await trial.First.StartAsync();
        await trial.BookAsync("while both sites run", rounds: 1);
        await StopSourceConnectorsAtFirstSiteAsync(trial);
        var copyCommands = await SetLostRecordsAsideAsync(trial);
        await StopWithBacklogAsync(trial);
        foreach (var line in copyCommands.SelectMany(commands => commands.Value.Split("; ")))
        {
            var command = line.Replace("THIS_CLUSTER", trial.Second.Address, StringComparison.Ordinal);
            trial.Note($"{command}\n{await trial.First.RunLineAsync(command)}");
            if (command.Split(' ') is [_, "mirror", "start", var mirror, ..])
            {
                await trial.First.RunRoundAsync(mirror);
            }
        }

        var copied = copyCommands.Select(commands => commands.Groups["topic"].Value);
        var topics = await trial.Mirror.DescribeTopicsAsync();
        await FinishFailbackAsync(trial, topics.Select(topic => topic.Name).Except(copied));
    }

    /// <summary>They only wait there, but must be stopped to get the offsets of their copies.</summary>
    private static async Task StopSourceConnectorsAtFirstSiteAsync(Trial trial)
    {
        foreach (var cell in trial.Cells.Where(cell => cell.Row.Result == ResultKind.Imported))
        {
            await trial.RunCommandAsync(trial.First, "connect", "stop", cell.Workload.Topic);
        }
    }

    /// <returns>The commands that it has named for topics whose lost records are compacted.</returns>
    private static async Task<List<Match>> SetLostRecordsAsideAsync(Trial trial)
    {
        // Members that died with the site stay in their groups until their sessions expire.
        await Wait.UntilAsync(
            () => trial.First.Admin.ListGroupsAsync(),
            groups => groups.All(group => group.State == "Empty" || !IsOfApplication(group)),
            groups => string.Join(", ", groups));

        try
        {
            await trial.RunMirrorCommandAsync("back", ["--all", "--set-aside", "--yes", .. SiteEvents.WaitOption]);
            return [];
        }
        catch (CommandException e) when (CopyCommands().IsMatch(e.Message))
        {
            trial.Note(e.Message);
            return [.. CopyCommands().Matches(e.Message).AsEnumerable()];
        }
    }

    private static bool IsOfApplication(GroupListing group) =>
        group.Id.Contains("shop", StringComparison.OrdinalIgnoreCase);

    private static async Task StopWithBacklogAsync(Trial trial)
    {
        await trial.StopAllAsync();
        await trial.PlaceAsync("that wait for the first site", rounds: 1);
    }

    private static async Task FinishFailbackAsync(Trial trial, IEnumerable<string> topics)
    {
        await trial.RunMirrorCommandAsync("back", [.. topics, "--finish", .. SiteEvents.WaitOption]);
        trial.Deployment.Active = trial.First;
        await trial.StartAllAsync();
        await trial.ForEachAsync("verify at the first site", cell => cell.VerifyAsync());
    }

    [GeneratedRegex(@"milena topic delete (?<topic>\S+); .*?(?=\. )")]
    private static partial Regex CopyCommands();
}
