using Milena.Client;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Services;
using Milena.Model;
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
    public async Task A_node_starts_with_another_store_only_when_that_has_the_old_records()
    {
        await using var cluster = new InProcessCluster(1);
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
        var error = await Assert.ThrowsAsync<StartupException>(() => StartAsync(cluster, _newStore));
        Assert.Contains("lacks records of orders-0 below offset 2", error.Message, StringComparison.Ordinal);
        Assert.Contains(new Uri(_oldStore.FullName).AbsoluteUri, error.Message, StringComparison.Ordinal);

        foreach (var file in _oldStore.EnumerateFiles("*", SearchOption.AllDirectories))
        {
            var path = Path.Combine(_newStore.FullName, Path.GetRelativePath(_oldStore.FullName, file.FullName));
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            file.CopyTo(path);
        }

        node = await StartAsync(cluster, _newStore);
        await using (var client = node.CreateClient())
        {
            await SendAsync(cluster, client, 2);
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

        // The old store lacks the newest record, until the operator gives that up.
        await cluster.StopAsync(1);
        await Assert.ThrowsAsync<StartupException>(() => StartAsync(cluster, _oldStore));
        File.Delete(Path.Combine(cluster.FolderOf(1), TierStoreService.FileName));
        await StartAsync(cluster, _oldStore);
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

    private static Task<MilenaNode> StartAsync(InProcessCluster cluster, DirectoryInfo store)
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
        return cluster.StartAsync(1, join: "", more: settings);
    }

    /// <summary>Sends a record, and waits until it is uploaded and deleted from the local disk.</summary>
    private static async Task SendAsync(InProcessCluster cluster, MilenaClient client, int value)
    {
        await client.SendAsync(Topic, "key", value);
        var log = cluster[1].Replicas.Find(Partition)!.Log;
        await Wait.UntilAsync(() => log.LogStartOffset == value + 1, () => "the record has left the disk");
    }
}
