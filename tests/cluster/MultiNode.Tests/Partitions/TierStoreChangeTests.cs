using Milena.Client;
using Milena.Host;
using Milena.Host.Services;
using Milena.Model;
using Milena.Node;
using Milena.Operations.Modules.Monitoring;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>Tests changing the tiered storage URL after records were uploaded to the previous store.</summary>
[Trait("Set", "Full")]
public sealed class TierStoreChangeTests : IDisposable
{
    private const string Topic = "orders";

    private static readonly TopicPartition Partition = new(Topic, 0);

    private readonly DirectoryInfo _oldStore = Directory.CreateTempSubdirectory("milena-old-store-");
    private readonly DirectoryInfo _newStore = Directory.CreateTempSubdirectory("milena-new-store-");

    public void Dispose()
    {
        _oldStore.Delete(recursive: true);
        _newStore.Delete(recursive: true);
    }

    [Fact]
    public async Task A_node_warns_until_the_old_records_are_in_the_new_store_and_can_be_read_again()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await StartAsync(cluster, _oldStore);
        await using (var client = node.CreateClient())
        {
            await client.Admin.CreateTopicAsync(
                Topic,
                configs: new Dictionary<string, string>
                {
                    ["remote.storage.enable"] = "true",
                    ["local.retention.ms"] = "1",
                });
            await SendAsync(cluster, client, 0);
            await SendAsync(cluster, client, 1);
        }

        await cluster.StopAsync(1);
        using var logs = new CapturedLogs();
        node = await StartAsync(cluster, _newStore, logs);
        var old = new Uri(_oldStore.FullName).AbsoluteUri;
        Assert.Single(logs.Messages, line => line.Contains(old, StringComparison.Ordinal));
        Assert.Contains(old, Assert.Single(await GetLeftRecordsAlertsAsync(node)), StringComparison.Ordinal);
        await using (var client = node.CreateClient())
        {
            var broker = ConfigResource.Broker(1);
            Assert.Equal(
                old,
                (await client.Admin.DescribeConfigsAsync([broker], [LeftTierStore.Setting]))
                    .Values[broker][LeftTierStore.Setting].Value);
            await SendAsync(cluster, client, 2);
        }

        // Copy the old store's files to the new store, and delete the file that records the previous store.
        await cluster.StopAsync(1);
        foreach (var file in _oldStore.EnumerateFiles("*", SearchOption.AllDirectories))
        {
            var path = Path.Combine(_newStore.FullName, Path.GetRelativePath(_oldStore.FullName, file.FullName));
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            file.CopyTo(path);
        }

        File.Delete(Path.Combine(cluster.FolderOf(1), TierStoreService.FileName));
        node = await StartAsync(cluster, _newStore);
        Assert.Empty(await GetLeftRecordsAlertsAsync(node));
        await using (var client = node.CreateClient())
        {
            using var timeout = new CancellationTokenSource(Wait.Timeout);
            var read = new List<int>();
            await foreach (var record in client.ConsumeAsync<string, int>(
                Topic, group: "all", cancellation: timeout.Token))
            {
                read.Add(record.Value);
                if (record.Value == 2)
                {
                    break;
                }
            }

            Assert.Equal([0, 1, 2], read);
        }
    }

    [Fact]
    public async Task Switching_back_warns_about_the_new_store_and_an_unreadable_state_file_does_not_prevent_startup()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await StartAsync(cluster, _oldStore);
        await using (var client = node.CreateClient())
        {
            await client.Admin.CreateTopicAsync(
                Topic, configs: new Dictionary<string, string> { ["remote.storage.enable"] = "true" });
        }

        await cluster.StopAsync(1);
        await StartAsync(cluster, _newStore);
        await cluster.StopAsync(1);
        node = await StartAsync(cluster, _oldStore);
        Assert.Contains(
            new Uri(_newStore.FullName).AbsoluteUri,
            Assert.Single(await GetLeftRecordsAlertsAsync(node)),
            StringComparison.Ordinal);
        await cluster.StopAsync(1);

        // Replace the state file with a non-empty directory, so that it can be neither read nor overwritten.
        var stateFile = Path.Combine(cluster.FolderOf(1), TierStoreService.FileName);
        File.Delete(stateFile);
        Directory.CreateDirectory(Path.Combine(stateFile, "full"));
        using var logs = new CapturedLogs();
        await StartAsync(cluster, _oldStore, logs);
        Assert.Single(
            logs.Messages,
            line => line.Contains(stateFile, StringComparison.Ordinal)
                && line.Contains("does not warn", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_topic_that_is_deleted_while_the_store_fails_loses_its_objects_after_a_restart()
    {
        await using var cluster = new InProcessCluster(1);
        var node = await StartAsync(cluster, _oldStore);
        var storePath = _oldStore.FullName;
        var unmountedPath = Path.Combine(_newStore.FullName, "unmounted");
        await using (var client = node.CreateClient())
        {
            var configs = new Dictionary<string, string>
            {
                ["remote.storage.enable"] = "true",
                ["local.retention.ms"] = "1",
            };
            await client.Admin.CreateTopicAsync(Topic, configs: configs);
            await SendAsync(cluster, client, 0);
            Directory.Move(storePath, unmountedPath);
            await client.Admin.DeleteTopicAsync(Topic);
        }

        await cluster.StopAsync(1);
        Directory.Move(unmountedPath, storePath);
        Assert.NotEmpty(Directory.GetDirectories(storePath));

        await StartAsync(cluster, _oldStore);

        await Wait.UntilAsync(
            () => Directory.GetDirectories(storePath).Length == 0,
            () => string.Join('\n', Directory.GetFileSystemEntries(storePath, "*", SearchOption.AllDirectories)));
    }

    private static Task<MilenaNode> StartAsync(InProcessCluster cluster, DirectoryInfo store, CapturedLogs? logs = null)
    {
        string[] settings =
        [
            "--set", "remote.log.storage.system.enable=true",
            "--set", $"milena.tier.url={new Uri(store.FullName).AbsoluteUri}",
            "--set", "remote.log.manager.task.interval.ms=50",
            "--set", "log.retention.check.interval.ms=50",
            "--set", "milena.disk.reserve.bytes=0",
            "--set", "group.initial.rebalance.delay.ms=0",
            "--set", "offsets.topic.num.partitions=1",
        ];
        return logs is null
            ? cluster.StartAsync(1, join: "", more: settings)
            : cluster.StartAsync(1, logs, join: "", more: settings);
    }

    /// <summary>Sends a record, and waits until it is uploaded and deleted from the local disk.</summary>
    private static async Task SendAsync(InProcessCluster cluster, MilenaClient client, int value)
    {
        await client.SendAsync(Topic, "key", value);
        var log = cluster[1].Replicas.Find(Partition)!.Log;
        await Wait.UntilAsync(() => log.LogStartOffset == value + 1, () => "the record has left the disk");
    }

    private static async Task<IEnumerable<string>> GetLeftRecordsAlertsAsync(MilenaNode node) =>
        (await node.Context.Get<AlertsService>().GetHealthAsync(Wait.Timeout, CancellationToken.None)).Alerts
            .Where(alert => alert.Id.StartsWith("LeftRecords", StringComparison.Ordinal))
            .Select(alert => alert.Finding.Problem);
}
