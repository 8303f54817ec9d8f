using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

[Trait("Set", "Full")]
[Collection(NodeFixture.Collection)]
public sealed class RecreatedTopicTests(NodeFixture node) : ConsumerTest(node)
{
    [Theory]
    [InlineData(ApiKey.OffsetFetch)]
    [InlineData(ApiKey.ListOffsets)]
    public async Task An_offset_that_was_looked_up_in_the_deleted_topic_skips_no_new_record(ApiKey lookup)
    {
        var topic = $"replaced-after-{lookup}";
        CreateTopic(topic, 1);
        await SendAsync(topic, 0, 0, 3);
        if (lookup == ApiKey.OffsetFetch)
        {
            var offsets = new Dictionary<TopicPartition, CommittedOffset> { [new(topic, 0)] = new(3) };
            (await Client.Admin.AlterGroupOffsetsAsync(topic, offsets)).ThrowIfFailed();
        }

        var lookedUp = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var replaced = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var transport = new WatchedTransport
        {
            Responded = (key, _) => key == lookup && lookedUp.TrySetResult() ? replaced.Task : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, Address);
        var options = new ConsumerOptions { OffsetReset = OffsetReset.Latest };
        await using var consumer = client.CreateConsumer<string, int>(topic, options);
        consumer.Assign(new TopicPartition(topic, 0));
        var reading = ReadAsync(consumer, 1);

        await lookedUp.Task.WaitAsync(Deadline);
        await client.Admin.DeleteTopicAsync(topic, Deadline);
        CreateTopic(topic, 1);
        for (var value = 10; value < 15; value++)
        {
            await client.SendAsync(topic, "key", value, cancellation: Deadline);
        }

        replaced.SetResult();
        Assert.Equal([10], await reading);
    }
}
