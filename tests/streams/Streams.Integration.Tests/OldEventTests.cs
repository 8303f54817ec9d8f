using System.Threading.Channels;
using Milena.Client;
using Milena.Model;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

public sealed class EagerBroker() : MilenaFixture(new TestBrokerOptions
{
    Settings = new Dictionary<string, string> { ["log.retention.check.interval.ms"] = "100" },
});

/// <summary>Tests windows whose event times are older than a time-based changelog retention would allow.</summary>
public sealed class OldEventTests(EagerBroker milena) : IClassFixture<EagerBroker>
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);
    private static readonly DateTimeOffset LongAgo = new(DateTime.UtcNow.Date.AddDays(-20));

    /// <summary>The changelog settings that earlier versions and Kafka Streams use for one-day windows.</summary>
    private static readonly Dictionary<string, string> TimeBasedRetention = new()
    {
        ["cleanup.policy"] = "compact,delete",
        ["retention.ms"] = "172800000",
        ["milena.retention.by.timestamp"] = "true",
    };

    private static readonly Dictionary<string, string> UnlimitedRetention = new() { ["retention.ms"] = "-1" };

    private readonly CancellationToken _deadline = Wait.Token();
    private readonly string _id = Guid.NewGuid().ToString("N")[..8];
    private readonly Channel<long> _counts = Channel.CreateUnbounded<long>();

    private MilenaClient Client => milena.Broker.Client;

    private TopicPartition Changelog => new($"{_id}-days-changelog", 0);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Counts_of_old_windows_survive_retention_and_a_restart(bool changelogIsThere)
    {
        await Client.Admin.CreateTopicAsync(_id, 1, configs: UnlimitedRetention);
        if (changelogIsThere)
        {
            await Client.Admin.CreateTopicAsync(Changelog.Topic, 1, configs: TimeBasedRetention);
        }

        await using (Start())
        {
            Assert.Equal(3, await CountAsync(LongAgo, LongAgo, LongAgo));
        }

        // Two successive deletions in another topic prove that a full retention pass has covered the changelog.
        var witness = new TopicPartition($"{_id}-witness", 0);
        await Client.Admin.CreateTopicAsync(witness.Topic, 1, configs: TimeBasedRetention);
        for (var deleted = 1; deleted <= 2; deleted++)
        {
            await Client.SendAsync(witness.Topic, "key", "x", timestamp: LongAgo);
            await UntilDeletedAsync(witness, deleted);
        }

        await using (Start())
        {
            Assert.Equal(4, await CountAsync(LongAgo));
        }
    }

    [Fact]
    public async Task The_application_purges_changelog_records_of_expired_windows()
    {
        await Client.Admin.CreateTopicAsync(_id, 1, configs: UnlimitedRetention);
        await using (Start())
        {
            await CountAsync(LongAgo, LongAgo + Day, LongAgo + (5 * Day), LongAgo + (5 * Day));
            await UntilDeletedAsync(Changelog, 2);
        }

        await using (Start())
        {
            Assert.Equal(3, await CountAsync(LongAgo + (5 * Day)));
        }
    }

    private StreamsApplication Start()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(_id)
            .GroupByKey()
            .WindowedBy(TimeWindows.Tumbling(Day, TimeSpan.Zero))
            .Count("days")
            .ToStream().ForEach((_, count) => _counts.Writer.TryWrite(count));
        return builder.Start(
            Client,
            _id,
            new StreamsOptions { CommitInterval = TimeSpan.FromMilliseconds(50), PurgeInterval = TimeSpan.Zero });
    }

    /// <returns>The count that follows from the last event.</returns>
    private async Task<long> CountAsync(params DateTimeOffset[] events)
    {
        foreach (var time in events)
        {
            await Client.SendAsync(_id, "key", "x", timestamp: time);
        }

        return await _counts.Reader.ReadAllAsync().Take(events.Length).LastAsync(_deadline);
    }

    private Task UntilDeletedAsync(TopicPartition partition, long records) =>
        Wait.UntilAsync(
            async () =>
                (await Client.Admin.ListOffsetsAsync(partition.Topic, OffsetSpec.Earliest))[0].Offset >= records);
}
