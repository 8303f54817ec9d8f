using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

public sealed class GlobalTableTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private readonly string _id = Guid.NewGuid().ToString("N")[..8];

    private MilenaClient Client => milena.Broker.Client;

    private string Prices => $"{_id}-prices";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_running_table_drops_the_rows_that_its_topic_has_lost(bool isForked)
    {
        (await Client.Admin.CreateTopicsAsync([new NewTopic(_id, 1), new NewTopic(Prices, 1)])).ThrowIfFailed();
        await Client.SendAsync(Prices, "lost", "1");
        await Client.SendAsync(Prices, "kept", "2");
        Recorded<string> joined = [];
        var builder = new StreamsBuilder();
        var prices = builder.GlobalTable<string, string>(Prices, store: "prices");
        builder.Stream<string, string>(_id).LeftJoin(prices, (key, _) => key, (_, price) => price ?? "none")
            .ForEach((_, price) => joined.Add(price));
        await using var app = builder.Start(Client, _id, new StreamsOptions { Time = new RunningClock(speed: 10) });
        await app.WhenAsync(() => ListKeys() == "kept lost");

        await (isForked ? ForkPricesAsync() : RecreatePricesAsync());

        await app.WhenAsync(() => ListKeys() == "kept");
        await Client.SendAsync(_id, "lost", "order");
        Assert.Equal("none", await joined.FirstAsync(_ => true));
        await Client.SendAsync(Prices, "new", "3");
        await app.WhenAsync(() => ListKeys() == "kept new");

        string ListKeys() => string.Join(' ', app.KeyValueStore<string, string>("prices").All().Select(row => row.Key));
    }

    private async Task ForkPricesAsync()
    {
        var firstKept = new Dictionary<TopicPartition, long?> { [new(Prices, 0)] = 1 };
        (await Client.Admin.DeleteRecordsAsync(firstKept)).ThrowIfFailed();
        await Client.Admin.AlterConfigAsync(ConfigResource.Topic(Prices), "milena.forks", "1700000000:2");
    }

    private async Task RecreatePricesAsync()
    {
        (await Client.Admin.DeleteTopicsAsync([Prices])).ThrowIfFailed();
        await milena.Broker.WaitForMetadataAsync();

        // A new client knows nothing of the deleted topic, and its first record creates the new one.
        await using var client = milena.Broker.CreateClient();
        await client.SendAsync(Prices, "kept", "2");
    }
}
