using Milena.Client;
using Milena.RestProxy;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V2;

public sealed class CommitAfterRebalanceTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task After_a_rebalance_an_instance_commits_only_the_partitions_it_still_owns()
    {
        await using var rest =
            await RestInTest.StartAsync(milena.Broker, new RestOptions { Time = milena.Broker.Clock });
        var topic = await milena.Broker.NewTopicAsync(partitions: 2);
        var group = RestV2.NewName("group");
        for (var partition = 0; partition < 2; partition++)
        {
            (await rest.PostAsync(
                $"/topics/{topic}/partitions/{partition}",
                RestV2.Parse("""{"records":[{"value":1}]}"""),
                RestV2.Json)).Expect(200);
        }

        var first = await rest.SubscribeAsync(group, topic);
        await rest.ReadAsync(first, 2);
        var second = await rest.SubscribeAsync(group, topic);
        milena.Broker.Clock.Advance(TimeSpan.FromSeconds(6));
        await Wait.UntilAsync(
            async () => await CountAssignedPartitionsAsync(rest, first) == 1
                && await CountAssignedPartitionsAsync(rest, second) == 1,
            expected: "each instance has one of two partitions");
        (await rest.SendAsync(HttpMethod.Post, $"{first}/offsets")).Expect(200);
        var retainedPartition =
            (int)(await rest.GetAsync($"{first}/assignments")).Json["partitions"]![0]!["partition"]!;
        var committed = await milena.Broker.Client.Admin.ListGroupOffsetsAsync(group);
        Assert.Equal([(retainedPartition, 1L)], committed.Select(pair => (pair.Key.Partition, pair.Value.Offset)));
    }

    [Fact]
    public async Task Changing_the_subscription_discards_buffered_records_of_the_old_topic()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var old = await milena.Broker.NewTopicAsync();
        var next = await milena.Broker.NewTopicAsync();
        await rest.SendAsync(old, "1", "2", "3");
        await rest.SendAsync(next, "9");
        var instance = await rest.SubscribeAsync(RestV2.NewName("group"), old);
        Assert.Equal(["1"], (await rest.ReadAsync(instance, 1, query: "?max_bytes=1")).Values());
        (await rest.PostAsync($"{instance}/subscription", RestV2.Parse($$"""{"topics":["{{next}}"]}"""), RestV2.Plain))
            .Expect(204);
        Assert.Equal(["9"], (await rest.ReadAsync(instance, 1, query: "?timeout=1000")).Values());
    }

    private static async Task<int> CountAssignedPartitionsAsync(RestInTest rest, string instance) =>
        (await rest.GetAsync($"{instance}/assignments")).Json["partitions"]!.AsArray().Count;
}
