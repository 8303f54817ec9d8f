using Milena.Client;
using Milena.Model;
using Milena.Support;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

[Collection(SharedBroker.Name)]
public sealed class TopicCreationTests(MilenaFixture milena)
{
    private readonly string _topic = Application.NewTopic();

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task Both_topics_are_created_before_any_actor_starts()
    {
        await using var app = await Application.StartAsync(Client, _topic);

        var topics = await WhenCreatedAsync(_topic, $"{_topic}-state");

        Assert.Equal(3, topics[_topic].Partitions.Count);
    }

    [Fact]
    public async Task An_empty_topic_that_cannot_get_the_index_is_replaced_once_it_is_deleted()
    {
        await Client.Admin.CreateTopicAsync(_topic, partitions: 4);
        await using var app = await Application.StartAsync(Client, _topic);

        var error = await Assert.ThrowsAsync<ClientException>(() => app.RecoverAsync("a"));

        Assert.Contains($"milena topic delete {_topic}", error.Message, StringComparison.Ordinal);
        await Client.Admin.DeleteTopicAsync(_topic);
        await milena.Broker.WaitForMetadataAsync();
        await app.WriteAsync("a", new Booked(1));
    }

    [Fact]
    public async Task Journals_adopt_the_empty_topic_of_a_consumer_that_started_first()
    {
        await using var consumer = Client.CreateConsumer<string, string>([_topic], group: null);
        var reading = consumer.NextAsync(Wait.Token());
        await WhenCreatedAsync(_topic);

        var starting = Application.StartAsync(Client, _topic);
        await using var second = await Application.StartAsync(Client, _topic);
        await using var first = await starting;
        await first.WriteAsync("a", new Booked(1));

        Assert.Equal([new Booked(1)], (await second.RecoverAsync("a")).Replayed);
        Assert.Equal("""{"amount":1}""", (await reading).Value);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_topic_with_records_or_settings_is_left_as_it_is(bool hasRecords)
    {
        Dictionary<string, string> settings = hasRecords ? [] : new() { ["retention.ms"] = "3600000" };
        await Client.Admin.CreateTopicAsync(_topic, 1, configs: settings);
        if (hasRecords)
        {
            await Client.SendAsync(_topic, "a", "text");
        }

        await using var app = await Application.StartAsync(Client, _topic);

        var error = await Assert.ThrowsAsync<ClientException>(() => app.RecoverAsync("a"));
        Assert.Contains($"needs {KeyIndexes.Setting}=true", error.Message, StringComparison.Ordinal);
    }

    private Task<Results<string, TopicDescription>> WhenCreatedAsync(params string[] topics) => Wait.WhenAsync(
        milena.Broker.NextChangeAsync,
        () => Client.Admin.DescribeTopicsAsync(topics),
        found => found.Errors.Count == 0);
}
