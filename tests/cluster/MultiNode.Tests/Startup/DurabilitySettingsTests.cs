using Milena.Client;
using Milena.Host.Configuration;
using Milena.Model;
using Milena.Node;
using Milena.Operations.Modules.Monitoring;
using Milena.Storage;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

public sealed class DurabilitySettingsTests
{
    [Theory]
    [InlineData("milena.durable-acks=true", 1)]
    [InlineData("milena.acceptable.loss.ms=0", 1)]
    [InlineData("milena.acceptable.loss.ms=3600000", 0)]
    public async Task Only_an_acceptable_loss_leaves_records_unsynced_and_never_offsets(string setting, long flushed)
    {
        await using var cluster = await InProcessCluster.StartedAsync(
            NodeModules.All, 1, "--set", setting, "--set", "offsets.topic.num.partitions=1");
        await using var client = cluster[1].CreateClient();
        await client.SendAsync<string, string>("orders", null, "one");
        (await client.Admin.AlterGroupOffsetsAsync(
            "shop", new Dictionary<TopicPartition, long> { [new("orders", 0)] = 1 })).ThrowIfFailed();

        var orders = cluster[1].Replicas.Find(new TopicPartition("orders", 0))!.Log;
        var offsets = cluster[1].Replicas.Find(new TopicPartition(TopicNames.ConsumerOffsets, 0))!.Log;
        Assert.Equal((1L, flushed), (orders.LogEndOffset, orders.FlushedOffset));
        Assert.Equal((1L, 1L), (offsets.LogEndOffset, offsets.FlushedOffset));
    }

    [Theory]
    [InlineData("milena.durable-acks=false", "milena.acceptable.loss.ms=1000")]
    [InlineData("milena.repair.accept-loss=orders", "partitions such as orders-0")]
    [InlineData("milena.repair.accept-loss=orders-0:7-5", "such as orders-0:5-7")]
    [InlineData("milena.repair.accept-loss=orders-0:", "such as orders-0:5-7")]
    public async Task Invalid_settings_fail_startup(string setting, string message)
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var error = await Assert.ThrowsAsync<StartupException>(
            () => cluster.StartAsync(1, join: "", more: ["--set", setting]));
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_scrubber_of_a_single_node_raises_an_alert_with_the_partition_offsets_and_remedy()
    {
        await using var cluster =
            await InProcessCluster.StartedAsync(NodeModules.All, 1, "--set", "milena.scrub.interval-ms=10");
        await using var client = cluster[1].CreateClient();
        foreach (var value in (string[])["first", "second", "third"])
        {
            await client.SendAsync<string, string>("orders", null, value);
        }

        // Corrupt one byte of the second record on disk.
        var segment = LogFiles.Path(
            cluster[1].Replicas.Find(new TopicPartition("orders", 0))!.Log.Folder, 0, LogFiles.LogSuffix);
        using (var file = PhysicalDisk.Instance.Open(segment, FileOpenMode.Existing))
        {
            file.Write(PhysicalDisk.Instance.ReadAll(segment).AsSpan().IndexOf("second"u8), "S"u8);
        }

        var alerts = "";
        await Wait.UntilAsync(
            async () =>
            {
                var status =
                    await cluster[1].Context.Get<AlertsService>().GetHealthAsync(Wait.Timeout, CancellationToken.None);
                alerts = string.Join('\n', status.Alerts.Select(alert => alert.Finding));
                return alerts.Contains("orders-0", StringComparison.Ordinal);
            },
            () => $"an alert about orders-0: {alerts}");
        Assert.Contains(
            "serious: Broker 1 cannot read the records of orders-0 at offsets 1 to 1",
            alerts,
            StringComparison.Ordinal);
        const string acceptLoss = "milena.repair.accept-loss=orders-0:1-1";
        Assert.Contains(acceptLoss, alerts, StringComparison.Ordinal);

        await cluster.StopAsync(1);
        var node = await cluster.StartAsync(1, more: ["--set", "milena.scrub.interval-ms=10", "--set", acceptLoss]);
        await Wait.UntilAsync(
            () => node.Metadata.Current.ListLosses().Any(loss => loss is { FirstOffset: 1, EndOffset: 2 }),
            expected: "the damaged record is given up");
    }
}
