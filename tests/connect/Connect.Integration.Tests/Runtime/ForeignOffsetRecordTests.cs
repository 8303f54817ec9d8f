using Milena.Client;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class ForeignOffsetRecordTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    private const string Source = "Milena.Connect.Integration.Tests.Runtime.Plugins.CountingSource";

    [Theory]
    [InlineData("""["before"]""")]
    [InlineData("""["before",{"task":0,"task":1}]""")]
    public async Task A_malformed_key_in_the_offsets_topic_does_not_stop_connectors(string key)
    {
        var name = $"after-{key.Length}";
        await connect.CreateAsync(
            $"before-{key.Length}", ("connector.class", Source), ("topic", "before"), ("count", "3"));
        await connect.ReadAsync("before", 3);

        // A user might write such a tombstone by hand to reset a connector. Kafka's worker logs and skips it.
        await using (var producer = connect.Client.CreateProducer(new ProducerOptions()))
        {
            await producer.SendAsync("connect-offsets", System.Text.Encoding.UTF8.GetBytes(key), null);
        }

        await connect.CreateAsync(name, ("connector.class", Source), ("topic", name), ("count", "3"));
        Assert.Equal(["1", "2", "3"], (await connect.ReadAsync(name, 3)).Select(record => record.Value));
    }
}
