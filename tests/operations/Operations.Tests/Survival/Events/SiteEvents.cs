using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Tests.Survival.Workloads;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Events;

/// <summary>The events that move the applications to the second site, with the commands of the manual.</summary>
internal static class SiteEvents
{
    public static readonly string[] WaitOption = ["--wait", $"{Wait.Timeout.TotalSeconds * 0.8:F0}s"];

    public static async Task CutOverAsync(Trial trial)
    {
        await OpenWithMirrorAsync(trial);
        await trial.BookAsync("while the mirror follows", rounds: 1);
        await trial.StopAllAsync();
        await trial.PlaceAsync("that wait for the second site");
        await trial.RunMirrorCommandAsync("switch", ["--all", .. WaitOption]);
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

        await trial.RunMirrorCommandAsync("failover");
        trial.Mirror.Link.Heal();
        await trial.ContinueAtSecondSiteAsync();
    }

    public static Task RunMirrorCommandAsync(this Trial trial, string command, params string[] options) =>
        trial.RunCommandAsync(trial.Second, ["mirror", command, Deployment.Mirror, .. options]);

    private static async Task OpenWithMirrorAsync(Trial trial)
    {
        await Task.WhenAll(trial.OpenAsync(), trial.Second.StartAsync());
        string[] sqlOption =
            trial.Cells.Exists(cell => cell.Workload is SqlJob) ? ["--sql", trial.First.SqlServiceId] : [];
        string[] options =
        [
            "--from", trial.Mirror.Link.Address, "--topics", "*", "--groups", "*", "--access",
            "--schemas", $"{trial.First.UrlOf(RegistryModule.Port)}",
            "--connectors", $"{trial.First.UrlOf(ConnectModule.Port)}",
            .. sqlOption,
        ];
        await trial.RunMirrorCommandAsync("start", options);
        await trial.ForEachAsync("copy jobs", cell => cell.Workload.WhenCopiedAsync(trial.Second));
        await trial.Mirror.SyncAsync();
    }

    private static Task HoldBackAsync(Trial trial, IEnumerable<string> topics) =>
        Task.WhenAll(topics.Select(topic => trial.Mirror.LagAsync(topic, offsets: 0)));
}
