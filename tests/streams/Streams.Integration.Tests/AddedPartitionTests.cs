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
    public async Task An_application_with_state_for_their_keys_stops_and_says_why()
    {
        await _client.Admin.CreateTopicAsync(Name("words"), 2);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(Name("words")).GroupByKey().Count("counts");
        await using var app = builder.Start(_client, Name("app"), ShortIntervals);
        await SendAsync("words", 40);
        await app.WhenAsync(() => SumCounts(app) == 40);
        await _client.Admin.CreatePartitionsAsync(Name("words"), 3, _deadline);
        await AssertFailsAsync(app);
        // A new instance fails too, because the state of the earlier run still has two partitions.
        await using var next = builder.Start(_client, Name("app"), ShortIntervals);
        await AssertFailsAsync(next);
        Assert.Equal(2, (await _client.Admin.DescribeTopicAsync($"{Name("app")}-counts-changelog")).Partitions.Count);

        async Task AssertFailsAsync(StreamsApplication application)
        {
            var failure = await Assert.ThrowsAsync<StreamsException>(() => application.Completion.WaitAsync(_deadline));
            Assert.StartsWith(
                $"The topic {Name("words")} has 3 partitions, and the application {Name("app")} has state for 2.",
                failure.Message,
                StringComparison.Ordinal);
            Assert.Equal(StreamsState.Failed, application.State);
        }
    }

    [Fact]
    public async Task An_application_that_groups_by_other_keys_goes_on_with_all_of_them()
    {
        await _client.Admin.CreateTopicAsync(Name("orders"), 1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(Name("orders")).GroupBy((_, product) => product).Count("counts");
        await using (var app = builder.Start(_client, Name("app"), ShortIntervals))
        {
            await SendAsync("orders", 40);
            await app.WhenAsync(() => SumCounts(app) == 40);
            await _client.Admin.CreatePartitionsAsync(Name("orders"), 4, _deadline);
            // Four input partitions, plus one of the repartition topic.
            await milena.Broker.WhenAsync(
                async () => (await _client.Admin.DescribeGroupAsync(Name("app"))).Members is [{ Partitions.Count: 5 }]);
            await SendAsync("orders", 40);
            await app.WhenAsync(() => SumCounts(app) == 80);
        }

        await using var next = builder.Start(_client, Name("app"), ShortIntervals);
        await SendAsync("orders", 40);
        await next.WhenAsync(() => SumCounts(next) == 120);
    }

    [Fact]
    public async Task State_gets_more_partitions_for_a_new_topic_that_has_more()
    {
        await _client.Admin.CreateTopicAsync(Name("words-small"), 1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(new Regex($"^{Name("words")}")).GroupByKey().Count("counts");
        await using var app = builder.Start(_client, Name("app"), ShortIntervals);
        await SendAsync("words-small", 40);
        await app.WhenAsync(() => SumCounts(app) == 40);
        await milena.Broker.WhenCommittedAsync(Name("app"), atLeast: 1);
        await _client.Admin.CreateTopicAsync(Name("words-large"), 3);
        await SendAsync("words-large", 40);
        await app.WhenAsync(() => SumCounts(app) == 80);
        Assert.Equal(3, (await _client.Admin.DescribeTopicAsync($"{Name("app")}-counts-changelog")).Partitions.Count);
    }

    [Fact]
    public async Task A_global_table_has_what_lies_in_new_partitions()
    {
        await _client.Admin.CreateTopicAsync(Name("products"), 1);
        await _client.Admin.CreateTopicAsync(Name("orders"), 1);
        var builder = new StreamsBuilder();
        builder.GlobalTable<string, string>(
            Name("products"), store: new Materialized<string, string> { Name = "products" });
        builder.Stream<string, string>(Name("orders")).Peek((_, _) => { });
        await using var app = builder.Start(_client, Name("app"), ShortIntervals);
        await app.WhenRunningAsync(_deadline);
        await _client.Admin.CreatePartitionsAsync(Name("products"), 3, _deadline);
        // A new client has no stale metadata of the topic.
        await using var sender = milena.Broker.CreateClient();
        for (var partition = 0; partition < 3; partition++)
        {
            await sender.SendAsync(
                Name("products"), $"key-{partition}", "tea", partition: partition, cancellation: _deadline);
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

    private string Name(string name) => $"{_id}-{name}";

    private async Task SendAsync(string topic, int count)
    {
        for (var i = 0; i < count; i++)
        {
            await _client.PostAsync(Name(topic), $"key-{i}", $"value-{i % 10}", _deadline);
        }

        await _client.Producer.FlushAsync(_deadline);
    }
}
