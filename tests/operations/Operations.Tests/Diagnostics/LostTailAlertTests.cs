using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class LostTailAlertTests : IDisposable
{
    private readonly DirectoryInfo _store = Directory.CreateTempSubdirectory("milena-tier-");

    [SkippableFact]
    public async Task A_partition_that_continues_after_tiered_storage_is_reported()
    {
        Skip.IfNot(TestProfile.IsNightly, "Starts a node twice: nightly.");
        string[] settings =
        [
            "--set", "remote.log.storage.system.enable=true", "--set", $"milena.tier.url=file://{_store.FullName}",
            "--set", "remote.log.manager.task.interval.ms=100", "--set", "log.retention.check.interval.ms=100",
        ];
        using var node = new NodeProcess();
        node.Start(settings);
        await using var client = MilenaClient.Connect(node.Address);
        var topic = new Dictionary<string, string> { ["remote.storage.enable"] = "true", ["local.retention.ms"] = "1" };
        await client.Admin.CreateTopicAsync("orders", 1, null, topic);
        await client.SendAsync<string, string>("orders", "a", "tiered");
        var folder = Path.Combine(node.Data, "orders-0");
        await Wait.UntilAsync(() => !File.Exists(Path.Combine(folder, $"{0:D20}.log")));
        node.Stop();

        // A new disk also lacks the checkpoints, which would tell where the log ended.
        Directory.Delete(folder, recursive: true);
        Array.ForEach(Directory.GetFiles(node.Data, "*-checkpoint"), File.Delete);
        node.Start(settings);

        await using var alerts = new AlertWatch(node.Address);
        await alerts.WaitForAlertAsync<LostRecords>("had read further to offset 1,");
    }

    public void Dispose() => _store.Delete(recursive: true);
}
