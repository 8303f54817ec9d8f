using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>Topics that get more partitions while an application reads them.</summary>
[Trait("Set", "Full")]
public sealed class AddedPartitionTests(BrokerFixture milena) : IClassFixture<BrokerFixture>, IAsyncLifetime
{
    private readonly CancellationToken _deadline = Wait.Token();
    private readonly string _id = Guid.NewGuid().ToString("N")[..8];

    /// <summary>Refreshes its metadata often, so it soon sees new partitions.</summary>
    private MilenaClient _client = null!;

    public Task InitializeAsync()
    {
        _client = milena.Broker.CreateClient(
            new ClientOptions { Time = milena.Broker.Clock, MetadataMaxAge = TimeSpan.FromMilliseconds(200) });
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await _client.DisposeAsync();

    [Fact]
    public async Task An_application_with_state_keyed_by_its_input_fails_when_partitions_are_added()
    {
        await _client.Admin.CreateTopicAsync(UniqueName("words"), 2);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("words")).GroupByKey().Count("counts");
        await using var app = builder.Start(_client, UniqueName("app"), ShortIntervals);
        await SendAsync("words", 40);
        await app.WhenAsync(() => SumCounts(app) == 40);
        await _client.Admin.CreatePartitionsAsync(UniqueName("words"), 3, _deadline);
        await AssertFailsAsync(app);
        // A new instance fails too, because the state of the earlier run still has two partitions.
        await using var next = builder.Start(_client, UniqueName("app"), ShortIntervals);
        await AssertFailsAsync(next);
        Assert.Equal(
            2, (await _client.Admin.DescribeTopicAsync($"{UniqueName("app")}-counts-changelog")).Partitions.Count);

        async Task AssertFailsAsync(StreamsApplication application)
        {
            var failure = await Assert.ThrowsAsync<StreamsException>(() => application.Completion.WaitAsync(_deadline));
            Assert.StartsWith(
                $"The topic {UniqueName("words")} has 3 partitions, and the application {UniqueName("app")} has state for 2.",
                failure.Message,
                StringComparison.Ordinal);
            Assert.Equal(StreamsState.Failed, application.State);
        }
    }

    [Fact]
    public async Task An_application_that_repartitions_continues_with_the_added_partitions()
    {
        await _client.Admin.CreateTopicAsync(UniqueName("orders"), 1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("orders")).GroupBy((_, product) => product).Count("counts");
        await using (var app = builder.Start(_client, UniqueName("app"), ShortIntervals))
        {
            await SendAsync("orders", 40);
            await app.WhenAsync(() => SumCounts(app) == 40);
            await _client.Admin.CreatePartitionsAsync(UniqueName("orders"), 4, _deadline);
            // Four input partitions, plus one of the repartition topic.
            await milena.Broker.WhenAsync(
                async () =>
                    (await _client.Admin.DescribeGroupAsync(UniqueName("app"))).Members is [{ Partitions.Count: 5 }]);
            await SendAsync("orders", 40);
            await app.WhenAsync(() => SumCounts(app) == 80);
        }

        await using var next = builder.Start(_client, UniqueName("app"), ShortIntervals);
        await SendAsync("orders", 40);
        await next.WhenAsync(() => SumCounts(next) == 120);
    }

    [Fact]
    public async Task The_changelog_grows_when_a_pattern_matches_a_new_topic_with_more_partitions()
    {
        await _client.Admin.CreateTopicAsync(UniqueName("words-small"), 1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(new Regex($"^{UniqueName("words")}")).GroupByKey().Count("counts");
        await using var app = builder.Start(_client, UniqueName("app"), ShortIntervals);
        await SendAsync("words-small", 40);
        await app.WhenAsync(() => SumCounts(app) == 40);
        await milena.Broker.WhenCommittedAsync(UniqueName("app"), atLeast: 1);
        await _client.Admin.CreateTopicAsync(UniqueName("words-large"), 3);
        await SendAsync("words-large", 40);
        await app.WhenAsync(() => SumCounts(app) == 80);
        Assert.Equal(
            3, (await _client.Admin.DescribeTopicAsync($"{UniqueName("app")}-counts-changelog")).Partitions.Count);
    }

    [Fact]
    public async Task A_global_table_reads_added_partitions()
    {
        await _client.Admin.CreateTopicAsync(UniqueName("products"), 1);
        await _client.Admin.CreateTopicAsync(UniqueName("orders"), 1);
        var builder = new StreamsBuilder();
        builder.GlobalTable<string, string>(
            UniqueName("products"), store: new Materialized<string, string> { Name = "products" });
        builder.Stream<string, string>(UniqueName("orders")).Peek((_, _) => { });
        await using var app = builder.Start(_client, UniqueName("app"), ShortIntervals);
        await app.WhenRunningAsync(_deadline);
        await _client.Admin.CreatePartitionsAsync(UniqueName("products"), 3, _deadline);
        // A new client has no stale metadata of the topic.
        await using var sender = milena.Broker.CreateClient();
        for (var partition = 0; partition < 3; partition++)
        {
            await sender.SendAsync(
                UniqueName("products"), $"key-{partition}", "tea", partition: partition, cancellation: _deadline);
        }

        await app.WhenAsync(() => app.KeyValueStore<string, string>("products").Count == 3);
    }

    private static StreamsOptions ShortIntervals => new()
    {
        CommitInterval = TimeSpan.FromMilliseconds(200),
        Consumer = new ConsumerOptions { HeartbeatInterval = TimeSpan.FromMilliseconds(100) },
    };

    private static long SumCounts(StreamsApplication app) =>
        app.KeyValueStore<string, long>("counts").All().Sum(entry => entry.Value);

    private string UniqueName(string name) => $"{_id}-{name}";

    private async Task SendAsync(string topic, int count)
    {
        for (var i = 0; i < count; i++)
        {
            await _client.PostAsync(UniqueName(topic), $"key-{i}", $"value-{i % 10}", _deadline);
        }

        await _client.Producer.FlushAsync(_deadline);
    }
}
