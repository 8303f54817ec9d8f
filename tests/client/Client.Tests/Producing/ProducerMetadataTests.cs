using System.Collections.Concurrent;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Producing;

public sealed class ProducerMetadataTests(NodeFixture node) : IClassFixture<NodeFixture>
{
    [Fact]
    public async Task The_metadata_request_for_a_new_topic_omits_known_topics()
    {
        var requestedTopics = new ConcurrentQueue<string>();
        var transport = new WatchedTransport
        {
            Asking = (_, request) =>
            {
                if (request is MetadataRequest { Topics: { } topics })
                {
                    requestedTopics.Enqueue(string.Join('+', topics.Select(topic => topic.Name)));
                }
            },
        };
        await using var client = MilenaClient.Connect(transport, node.Address);
        foreach (var topic in new[] { "one", "two", "three" })
        {
            await client.SendAsync(topic, "key", 1);
        }

        Assert.All(
            ["one", "two", "three"],
            topic =>
                Assert.Equal(topic, requestedTopics.First(names => names.Contains(topic, StringComparison.Ordinal))));
        var positions = await Task.WhenAll(
            new[] { "one", "two", "three" }.Select(topic => client.SendAsync(topic, "key", 2).AsTask()));
        Assert.All(positions, position => Assert.Equal(1, position.Offset));
    }
}
