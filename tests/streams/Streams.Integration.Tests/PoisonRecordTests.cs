using System.Collections.Concurrent;
using Milena.Client;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

[Trait("Set", "Full")]
public sealed class PoisonRecordTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_failing_cached_update_does_not_repeat_earlier_updates_on_every_retry()
    {
        await milena.Broker.Client.Admin.CreateTopicAsync("words", 1);
        foreach (var word in new[] { "one", "two", "bad", "three" })
        {
            await milena.Broker.Client.SendAsync("words", word, word);
        }

        var emitted = new ConcurrentQueue<string>();
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("words").GroupByKey().Count("counts").ToStream()
            .Peek((word, _) =>
            {
                if (word == "bad")
                {
                    throw new InvalidOperationException("The word is bad.");
                }

                emitted.Enqueue(word);
            });
        var failures = 0;
        var failedOften = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var options = new StreamsOptions
        {
            EmitsEagerly = false,
            CommitInterval = TimeSpan.FromSeconds(1),
            Time = new RunningClock(speed: 10),
            OnFailure = _ =>
            {
                failures++;
                return failures == 5 && failedOften.TrySetResult() ? FailureResponse.Stop : FailureResponse.Restart;
            },
        };

        await using (builder.Start(milena.Broker.Client, "failing", options))
        {
            await failedOften.Task.InTime();
        }

        Assert.Equal(["one", "two"], emitted.Distinct());
        Assert.All(emitted.CountBy(word => word), word => Assert.InRange(word.Value, 1, 3));
    }

    [Fact]
    public async Task A_record_for_which_the_partitioner_chooses_a_missing_partition_can_be_skipped()
    {
        var client = milena.Broker.Client;
        await client.Admin.CreateTopicAsync("routed", 1);
        await client.Admin.CreateTopicAsync("routes", 1);
        await client.SendAsync("routed", "key", "bad");
        await client.SendAsync("routed", "key", "good");
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("routed")
            .To("routes", partitioner: (_, _, word, count) => word == "bad" ? count : 0);

        await using var application = builder.Start(
            client, "routing", new StreamsOptions { OnUnprocessed = _ => ErrorResponse.Continue });

        await using var consumer = client.CreateConsumer<string, string>(["routes"], group: null);
        Assert.Equal("good", (await consumer.NextAsync(Wait.Token())).Value);
    }
}
