using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Events;

/// <summary>The events that move the applications between two sites, with the commands of the manual.</summary>
internal static class SiteEvents
{
    private static readonly string[] WaitOption = ["--wait", $"{Wait.Timeout.TotalSeconds * 0.8:F0}s"];

    public static async Task CutOverAsync(Trial trial)
    {
        await OpenWithMirrorAsync(trial);
        await trial.BookAsync("while the mirror follows", rounds: 1);
        await trial.StopAllAsync();
        await trial.PlaceAsync("that wait for the second site");
        await RunMirrorCommandAsync(trial, "switch", ["--all", .. WaitOption]);
        trial.Deployment.Active = trial.Second;
        await trial.StartClientsAsync();
        await trial.ForEachAsync("take jobs over", cell => cell.Workload.TakeJobOverAsync());
    }

    /// <summary>
    /// Some orders arrive without their results; in the variant, the results arrive without the orders. Of the last
    /// orders, nothing arrives.
    /// </summary>
    public static async Task FailOverAsync(Trial trial)
    {
        await OpenWithMirrorAsync(trial);
        trial.MarkSafe();
        var topics = (await trial.Deployment.ListTopicsAsync(trial.First)).ConvertAll(topic => topic.Name);
        var inputs = topics.Intersect(trial.Cells.Select(cell => cell.Workload.Topic));
        await HoldBackAsync(trial, trial.IsVariant ? inputs : topics.Except(inputs));
        await trial.BookAsync("while some topics lag", rounds: 1);
        await trial.Mirror.SyncAsync();
        await HoldBackAsync(trial, topics);
        await trial.BookAsync("while all topics lag");
        await trial.StopClientsAsync();
        await trial.First.KillAsync();

        await RunMirrorCommandAsync(trial, "failover");
        trial.Mirror.Link.Heal();
        await trial.ContinueAtSecondSiteAsync();
    }

    public static async Task FailBackAsync(Trial trial)
    {
        await CutOverAsync(trial);
        await RunMirrorCommandAsync(trial, "back", "--all");
        await trial.BookAsync("at the second site");
        await FinishFailbackAsync(trial);
    }

    public static async Task FailBackAfterLossAsync(Trial trial)
    {
        await FailOverAsync(trial);
        await trial.BookAsync("at the second site");
        await trial.First.StartAsync();
        await trial.BookAsync("while both sites run", rounds: 1);
        await RunMirrorCommandAsync(trial, "back", ["--all", "--set-aside", "--yes", .. WaitOption]);
        await FinishFailbackAsync(trial);
    }

    private static async Task FinishFailbackAsync(Trial trial)
    {
        await trial.StopAllAsync();
        await trial.PlaceAsync("that wait for the first site", rounds: 1);
        await RunMirrorCommandAsync(trial, "back", ["--all", "--finish", .. WaitOption]);
        trial.Deployment.Active = trial.First;
        await trial.StartAllAsync();
    }

    private static async Task OpenWithMirrorAsync(Trial trial)
    {
        await Task.WhenAll(trial.OpenAsync(), trial.Second.StartAsync());
        await RunMirrorCommandAsync(
            trial, "start", "--from", trial.Mirror.Link.Address, "--topics", "*", "--groups", "*", "--access",
            "--schemas", $"{trial.First.UrlOf(RegistryModule.Port)}",
            "--connectors", $"{trial.First.UrlOf(ConnectModule.Port)}",
            "--sql", trial.First.SqlServiceId);
        await trial.Mirror.SyncAsync();
    }

    private static Task HoldBackAsync(Trial trial, IEnumerable<string> topics) =>
        Task.WhenAll(topics.Select(topic => trial.Mirror.LagAsync(topic, offsets: 0)));

    private static Task RunMirrorCommandAsync(Trial trial, string command, params string[] options) =>
        trial.RunCommandAsync(trial.Second, ["mirror", command, Deployment.Mirror, .. options]);
}
