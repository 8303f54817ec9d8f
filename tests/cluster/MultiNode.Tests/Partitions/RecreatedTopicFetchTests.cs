using Milena.Client;
using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>
/// A topic is deleted and recreated between two fetches. The new topic already has more records than the consumer had
/// read, so the old position is still in range.
/// </summary>
public sealed class RecreatedTopicFetchTests
{
    private static readonly TopicPartition Orders = new("orders", 0);

    [Fact]
    public async Task The_consumer_reads_the_new_topic_from_its_first_record()
    {
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        await using var cluster = await InProcessCluster.StartedAsync(1, "--set", "auto.create.topics.enable=false");
        await using var reader = cluster[1].CreateClient();
        await FillAsync("old", 2);
        await using var consumer = reader.CreateConsumer<string, string>([Orders.Topic], group: null);
        await consumer.NextAsync(timeout.Token);
        Assert.Equal("old 1", (await consumer.NextAsync(timeout.Token)).Value);

        consumer.Pause(Orders);
        await reader.Admin.DeleteTopicAsync(Orders.Topic, timeout.Token);
        await FillAsync("new", 5);
        consumer.Resume(Orders);

        Assert.Equal("new 0", (await consumer.NextAsync(timeout.Token)).Value);

        async Task FillAsync(string name, int records)
        {
            cluster.CreateTopic(1, Orders.Topic, 1);
            await using var writer = cluster[1].CreateClient();
            for (var number = 0; number < records; number++)
            {
                await writer.SendAsync(Orders.Topic, "key", $"{name} {number}", cancellation: timeout.Token);
            }
        }
    }
}
