using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>
/// Tests <see cref="Lookahead"/>, which scans a lagging task's unprocessed records for their earliest timestamp.
/// </summary>
public sealed class LookaheadTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private const string Topic = "ahead";
    private const int Count = 50_000;
    private const int OutOfOrderOffset = 15_000;

    private static readonly long BeginMs = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();

    [Fact]
    public async Task A_task_that_is_far_behind_learns_the_earliest_time_of_its_unread_records()
    {
        await milena.Broker.Client.Admin.CreateTopicAsync(Topic, 1);
        for (var offset = 0; offset < Count; offset++)
        {
            var time = DateTimeOffset.FromUnixTimeMilliseconds(BeginMs + (offset == OutOfOrderOffset ? 7 : offset));
            await milena.Broker.Client.PostAsync(Topic, "key", "value", timestamp: time);
        }

        await milena.Broker.Client.Producer.FlushAsync();
        var watermark = new Watermark(new TimedTopic(0, Topic, null, []), new TopicPartition(Topic, 0));
        await using var lookahead = new Lookahead(milena.Broker.Client, new ConsumerOptions { ReadCommitted = true });
        async Task<long[]> EarliestAfterAsync(long doneOffset) =>
        [
            .. (await lookahead.FindEarliestAsync(
                [(new HeldWatermark(watermark, BeginMs + doneOffset, doneOffset), Count)], Wait.Token()))
                .Values.Select(timeMs => timeMs - BeginMs),
        ];

        Assert.Equal(7, Assert.Single(await EarliestAfterAsync(1000)));
        Assert.InRange(Assert.Single(await EarliestAfterAsync(25_000)), 23_000, 25_000);
        Assert.Empty(await EarliestAfterAsync(Count - 10));
        Assert.False(watermark.AwaitsLookahead);
    }
}
