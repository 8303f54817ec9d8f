using Milena.Client;
using Milena.Model;
using Milena.Storage;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Coordination;

/// <summary>
/// A share group and its state are stored in two logs, which can lose different writes in a power failure.
/// </summary>
public sealed class LostShareStateTests
{
    private const string Jobs = "jobs";

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_share_group_reads_the_records_that_reuse_the_offsets_of_lost_ones()
    {
        string[] settings =
            ["--set", "offsets.topic.num.partitions=1", "--set", "share.coordinator.state.topic.num.partitions=1"];
        await using var cluster = await InProcessCluster.StartedAsync(1, settings);
        cluster.CreateTopic(1, Jobs, 1);
        await RunJobsAsync(firstOffset: 0, "kept");
        await cluster.StopAsync(1);
        var folder = cluster.FolderOf(1);
        var syncedFiles = Directory.GetFiles(Path.Combine(folder, $"{Jobs}-0"), "*.log")
            .Append(Path.Combine(folder, OffsetCheckpoint.RecoveryPoints))
            .Append(Path.Combine(folder, OffsetCheckpoint.HighWatermarks))
            .ToDictionary(path => path, File.ReadAllBytes);
        await cluster.StartAsync(1, more: settings);
        await RunJobsAsync(firstOffset: 1, "lost");

        await cluster.StopAsync(1);
        cluster.ForgetCleanStop(1);
        foreach (var (path, bytes) in syncedFiles)
        {
            await File.WriteAllBytesAsync(path, bytes);
        }

        await cluster.StartAsync(1, more: settings);
        await RunJobsAsync(firstOffset: 1, "at the reused offset", "beyond it");

        async Task RunJobsAsync(long firstOffset, params string[] jobs)
        {
            var timeout = Wait.Token();
            await using var client = cluster[1].CreateClient();
            await client.Admin.AlterConfigAsync(
                ConfigResource.Group(Jobs), "share.auto.offset.reset", "earliest", timeout);
            foreach (var job in jobs)
            {
                await client.SendAsync(Jobs, "key", job, cancellation: timeout);
            }

            await using var consumer = client.CreateShareConsumer<string, string>([Jobs], Jobs);
            var first = await consumer.NextAsync(timeout);
            Assert.Equal((firstOffset, jobs[0]), (first.Offset, first.Value));
            await consumer.CommitAsync(timeout);
        }
    }

    [Fact]
    public async Task A_share_group_that_lost_its_state_falls_back_to_its_offset_reset_setting()
    {
        string[] settings =
            ["--set", "offsets.topic.num.partitions=1", "--set", "share.coordinator.state.topic.num.partitions=1"];
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        await using var cluster = await InProcessCluster.StartedAsync(1, settings);
        cluster.CreateTopic(1, Jobs, 1);
        await using (var client = cluster[1].CreateClient())
        {
            await client.Admin.AlterConfigAsync(
                ConfigResource.Group(Jobs), "share.auto.offset.reset", "earliest", timeout.Token);
            await client.SendAsync(Jobs, "key", "job", cancellation: timeout.Token);
            Assert.Equal("job", await NextAsync(client));
        }

        await cluster.StopAsync(1);
        cluster.ForgetCleanStop(1);
        var states = Path.Combine(cluster.FolderOf(1), $"{TopicNames.ShareGroupState}-0");
        Array.ForEach(Directory.GetFiles(states, "*.log"), file => File.WriteAllBytes(file, []));
        await cluster.StartAsync(1, more: settings);
        await using var restarted = cluster[1].CreateClient();
        Assert.Equal("job", await NextAsync(restarted));

        async Task<string?> NextAsync(MilenaClient client)
        {
            await using var consumer = client.CreateShareConsumer<string, string>([Jobs], Jobs);
            return (await consumer.NextAsync(timeout.Token)).Value;
        }
    }
}
