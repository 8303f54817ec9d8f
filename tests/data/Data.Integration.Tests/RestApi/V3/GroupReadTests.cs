using System.Text.Json.Nodes;
using Milena.Client;
using Milena.RestProxy;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V3;

public sealed class GroupReadTests
{
    [Fact]
    public async Task Records_buffered_for_an_aborted_response_are_redelivered_to_the_group()
    {
        const int count = 40;
        await using var broker = await MilenaTestBroker.StartAsync();
        await using var cluster = await ClusterInTest.StartAsync(broker, new RestOptions { Time = broker.Clock });
        var topic = await cluster.CreateTopicAsync();
        var group = $"g-{topic}";
        var admin = cluster.Rest.Client.Admin;
        var url = new Uri(
            $"{cluster.Rest.Url}{cluster.Path}/topics/{topic}/records?group={group}&from=beginning&limit={count}&timeout=300000");
        using var disconnect = new CancellationTokenSource();
        await cluster.Rest.Client.SendAsync(topic, "k", "0");
        var reading = cluster.Rest.Http.GetAsync(url, disconnect.Token);
        await Wait.WhenAsync(
            broker.NextChangeAsync,
            async () => (await admin.DescribeGroupsAsync([group])).Values.GetValueOrDefault(group)
                is { State: "Stable", Members.Count: 1 },
            expected: "the request is a member of the group");
        // Stay one record below the limit, so that the response is never sent.
        for (var i = 1; i < count - 1; i++)
        {
            if (i % 8 == 0)
            {
                // Trigger the periodic commit. The total stays below the session timeout, because a heartbeat may be
                // late.
                broker.Clock.Advance(TimeSpan.FromSeconds(6));
            }

            await cluster.Rest.Client.SendAsync(topic, "k", $"{i}");
            for (var roundTrip = 0; roundTrip < 10; roundTrip++)
            {
                // These calls only give the proxy time to add the record to its pending response.
                await admin.ListGroupOffsetsAsync(group);
            }
        }

        await disconnect.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
        await Wait.WhenAsync(
            broker.NextChangeAsync, async () => (await admin.DescribeGroupAsync(group)).Members.Count == 0);
        await cluster.Rest.Client.SendAsync(topic, "k", $"{count - 1}");
        var records = JsonNode.Parse(
            await cluster.Rest.Http.GetStringAsync(
                new Uri($"{url}".Replace($"limit={count}", "limit=1", StringComparison.Ordinal))))!.AsArray();
        Assert.Equal([0], records.Select(record => (int)record!["offset"]!));
    }
}
