using Milena.Client;

namespace Milena.Operations.Tests.Survival.Events;

/// <summary>The events that change each application's topic.</summary>
internal static class TopicEvents
{
    /// <summary>In the variant, the applications keep running.</summary>
    public static async Task RecreateAsync(Trial trial)
    {
        await trial.OpenAsync();
        if (trial.IsVariant)
        {
            await trial.ForEachAsync("create the topic again", RecreateTopicAsync);
            return;
        }

        await trial.StopAllAsync();
        await trial.ForEachAsync("create the topic again", RecreateTopicAsync);
        await trial.PlaceAsync("beyond the old end", rounds: 3);
        await trial.StartAllAsync();
    }

    public static async Task AddPartitionsAsync(Trial trial)
    {
        await OpenAndStopAsync(trial);
        await trial.ForEachAsync("add a partition", cell =>
        {
            var adding = trial.Deployment.Active.Admin.CreatePartitionsAsync(cell.Workload.Topic, total: 3);
            return cell.Row.RefusesPartitions ? Assert.ThrowsAnyAsync<ClientException>(() => adding) : adding;
        });
        await trial.PlaceAsync("in all partitions");
        await trial.StartAllAsync();
    }

    /// <summary>Moves the log's start beyond unread orders, as retention does.</summary>
    public static async Task OvertakeAsync(Trial trial)
    {
        await OpenAndStopAsync(trial);
        await trial.PlaceAsync("that are never read", rounds: 1);
        await trial.ForEachAsync("delete the orders", async cell =>
        {
            await trial.RunCommandAsync(trial.Deployment.Active, "topic", "empty", cell.Workload.Topic, "--yes");
            cell.Ledger.AcceptDeletion();
        });
        await trial.PlaceAsync("that remain");
        await trial.StartAllAsync();
    }

    /// <summary>In the variant, the applications have come by a mirror.</summary>
    private static async Task OpenAndStopAsync(Trial trial)
    {
        if (trial.IsVariant)
        {
            await SiteEvents.CutOverAsync(trial);
            await trial.BookAsync("after the cutover", rounds: 1);
        }
        else
        {
            await trial.OpenAsync();
        }

        await trial.StopAllAsync();
    }

    private static async Task RecreateTopicAsync(Cell cell)
    {
        await cell.Workload.RecreateTopicAsync();
        cell.Ledger.AcceptDeletion();
    }
}
