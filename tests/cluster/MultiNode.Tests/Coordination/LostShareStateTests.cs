using Milena.Client;
using Milena.Model;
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
