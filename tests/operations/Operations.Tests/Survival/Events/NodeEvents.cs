using Milena.Client;
using Milena.Model;
using Milena.Operations.Tests.Survival.Workloads;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Events;

/// <summary>The events that need no mirror, and leave the topics as they are.</summary>
internal static class NodeEvents
{
    public const string EarlierRelease = "0.5.0";

    private const int MaxOrdersDuringBackup = 6 * Order.Customers;

    /// <summary>Kills the node while orders are being booked. The clients keep running.</summary>
    public static async Task RestartAsync(Trial trial)
    {
        await trial.OpenAsync();
        trial.MarkSafe();
        await trial.PlaceAsync("just before the crash");
        await trial.First.KillAsync();
        trial.AllowRepeats();
        await trial.First.StartAsync();
    }

    /// <summary>Restores into a node whose services run. In the variant, the backup is incremental.</summary>
    public static async Task RestoreAsync(Trial trial)
    {
        var folder = Directory.CreateTempSubdirectory("milena-survival-");
        try
        {
            await trial.OpenAsync();
            trial.MarkSafe();
            if (trial.IsVariant)
            {
                await trial.RunCommandAsync(trial.First, "backup", folder.FullName);
            }

            var backup = trial.RunCommandAsync(trial.First, "backup", folder.FullName);
            await trial.ForEachAsync("book during the backup", cell => BookUntilAsync(cell, backup));
            await backup;
            await trial.BookAsync("after the backup");
            await trial.StopClientsAsync();
            await trial.First.KillAsync();

            await trial.Second.StartAsync();
            await trial.RunCommandAsync(trial.Second, "restore", folder.FullName);
            await trial.ContinueAtSecondSiteAsync();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Stops everything until a group that committed even later, in a deleted topic, has expired.</summary>
    public static async Task PauseAsync(Trial trial)
    {
        const string Witness = "witness";
        await trial.OpenAsync();
        await trial.StopAllAsync();
        await trial.PlaceAsync("during the pause");

        var admin = trial.First.Admin;
        await admin.CreateTopicAsync(Witness, partitions: 1);
        var offsets = new Dictionary<TopicPartition, long> { [new(Witness, 0)] = 0 };
        (await admin.AlterGroupOffsetsAsync(Witness, offsets)).ThrowIfFailed();
        await admin.DeleteTopicAsync(Witness);
        await Wait.UntilAsync(async () => (await admin.ListGroupsAsync()).All(group => group.Id != Witness));
        await trial.StartAllAsync();
    }

    /// <summary>Replaces the node's program. The clients have today's libraries throughout.</summary>
    public static async Task UpgradeAsync(Trial trial)
    {
        var folder = ReleaseCache.FindOrBuild(EarlierRelease)!;
        foreach (var plugin in trial.Cells.Select(cell => cell.Workload).OfType<PluginSource>())
        {
            plugin.ProgramFolder = folder;
        }

        var program = Path.Combine(folder, "milena");
        using (var node = await Task.Run(() => trial.First.StartProgram(program)))
        {
            await trial.CreateApplicationsAsync();
            await trial.StopClientsAsync();
            await trial.PlaceAsync("just before the upgrade");
            Assert.Equal(0, await Task.Run(node.Stop));
        }

        await trial.First.StartAsync();
        await trial.StartClientsAsync();
    }

    private static async Task BookUntilAsync(Cell cell, Task backup)
    {
        for (var placed = 1; placed <= MaxOrdersDuringBackup && !backup.IsCompleted; placed++)
        {
            await cell.PlaceAsync(1);
            if (placed % Order.Customers == 0)
            {
                await cell.VerifyAsync();
            }
        }
    }
}
