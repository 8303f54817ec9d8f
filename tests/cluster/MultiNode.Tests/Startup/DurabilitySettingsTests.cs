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
    [Fact]
    public async Task Durable_acks_apply_to_user_topics_and_internal_topics()
    {
        await using var cluster = await InProcessCluster.StartedAsync(
            NodeModules.All,
            1, "--set", "milena.durable-acks=true", "--set", "offsets.topic.num.partitions=1");
        await using var client = cluster[1].CreateClient();
        await client.SendAsync<string, string>("orders", null, "one");
        (await client.Admin.AlterGroupOffsetsAsync(
            "shop", new Dictionary<TopicPartition, long> { [new("orders", 0)] = 1 })).ThrowIfFailed();
        foreach (var topic in (string[])["orders", TopicNames.ConsumerOffsets])
        {
            var log = cluster[1].Replicas.Find(new TopicPartition(topic, 0))!.Log;
            Assert.Equal((1L, 1L), (log.LogEndOffset, log.FlushedOffset));
            Assert.Equal(
                "1", (await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic)))["flush.messages"].Value);
        }
    }

    [Theory]
    [InlineData("milena.durable-acks=true", "log.flush.interval.messages=100", "Remove one of the two settings")]
    [InlineData("milena.repair.accept-loss=orders", "milena.durable-acks=false", "partitions such as orders-0")]
    [InlineData("milena.repair.accept-loss=orders-0:7-5", "milena.durable-acks=false", "such as orders-0:5-7")]
    [InlineData("milena.repair.accept-loss=orders-0:", "milena.durable-acks=false", "such as orders-0:5-7")]
    public async Task Conflicting_or_invalid_settings_fail_startup(string first, string second, string message)
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var error = await Assert.ThrowsAsync<StartupException>(
            () => cluster.StartAsync(1, join: "", more: ["--set", first, "--set", second]));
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
            () => node.Replicas.Repairs.Damage.Any(damage => damage is { IsLost: true, Range: { From: 1, To: 2 } }),
            expected: "the damaged record is given up");
    }
}
