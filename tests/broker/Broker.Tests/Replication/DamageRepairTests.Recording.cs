using Milena.Model;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Broker.Tests.Replication;

/// <content>The way of a loss from the broker that finds it into the metadata.</content>
public sealed partial class DamageRepairTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_loss_survives_power_cuts_until_the_last_broker_is_upgraded(int powerCuts)
    {
        await using var cluster = Start(NoScrubbing);
        await CrashWithBadBatchAsync(cluster, badBatch: 28);
        var node = await StartSoleReplicaAsync(cluster);
        for (var cut = 0; cut < powerCuts; cut++)
        {
            await cluster.CrashAsync(1, losesPower: true);
            cluster.Controller.Fence(1);
            node = await StartSoleReplicaAsync(cluster);
        }

        Assert.Equal(28, Assert.Single(node.Host.Repairs.Damage).Range.From);
        Assert.Empty(cluster.Controller.Image.Losses.All);

        cluster.Controller.FinishUpgrade();

        var loss = Assert.Single(await WhenLossesAreRecordedAsync(cluster, node));
        Assert.Equal((LossKind.LogEnd, 28L, 1), (loss.Kind, loss.FirstOffset, loss.BrokerId));
        await cluster.CrashAsync(1, losesPower: true);
        cluster.Controller.Fence(1);
        cluster.Network.Isolate(1, [TestNetwork.Controller]);
        Assert.Empty(cluster.StartNode(1).Host.Repairs.Damage);
    }

    [Fact]
    public async Task A_cut_is_reported_although_the_start_that_made_it_never_led()
    {
        await using var cluster = Start(NoScrubbing);
        await CrashWithBadBatchAsync(cluster, badBatch: 28);
        var disk = cluster.DiskOf(1);
        var folder = Path.GetDirectoryName(GetLastSegmentPath(cluster, 1, Unreplicated))!;
        using var directories = new LogDirectories();
        var environment = new LogEnvironment(disk, TimeProvider.System, cluster.Random, directories);
        var recovery = new LogRecovery(CleanShutdown: false, RecoveryPoint: 0, LogStartOffset: 0) { IsReplica = true };
        using (var log = Log.Open(folder, new LogSettings(), environment, recovery))
        {
            Assert.Equal(28, log.LogEndOffset);
        }

        disk.Crash(cluster.Random);
        cluster.Controller.FinishUpgrade();
        var node = await StartSoleReplicaAsync(cluster);

        Assert.Equal(28, Assert.Single(await WhenLossesAreRecordedAsync(cluster, node)).FirstOffset);
    }

    /// <returns>The losses in the metadata, once the node has none left to report.</returns>
    private static async Task<List<PartitionLoss>> WhenLossesAreRecordedAsync(TestCluster cluster, TestNode node)
    {
        await cluster.WhenAsync("the losses are recorded", () => !node.Host.Losses.Unrecorded.Any());
        return [.. cluster.Controller.Image.Losses.All.Select(recorded => recorded.Loss)];
    }
}
