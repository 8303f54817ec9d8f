using Milena.Client;
using Milena.RestProxy;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V2;

/// <summary>Consumer instances are free of the problems that are known from other REST proxies.</summary>
[Trait("Set", "Full")]
public sealed class ConsumerInstanceTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    public async Task A_record_larger_than_max_bytes_is_still_returned(int maxBytes)
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        await rest.SendAsync(topic, $"\"{new string('a', 50)}\"", "1", $"\"{new string('b', 50)}\"");
        var instance = await rest.SubscribeAsync(RestV2.NewName("group"), topic);
        var first = await rest.GetAsync($"{instance}/records?max_bytes={maxBytes}", RestV2.Json);
        Assert.Equal([0], first.Expect(200).AsArray().Select(record => (int)record!["offset"]!));
        Assert.Equal(
            [1, 2],
            (await rest.ReadAsync(instance, 2, query: $"?max_bytes={maxBytes}"))
                .Select(record => (int)record["offset"]!));
    }

    [Fact]
    public async Task An_invalid_json_record_is_reported_and_skipped()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        foreach (var value in new[] { "1", "d5f8eacd-01dc", "2" })
        {
            await milena.Broker.Client.SendAsync<string, string>(topic, null, value);
        }

        var instance = await rest.SubscribeAsync(RestV2.NewName("group"), topic);
        Assert.Equal(["1"], (await rest.ReadAsync(instance, 1)).Values());
        Assert.Contains(
            $"{topic}-0, offset 1",
            (await rest.GetAsync($"{instance}/records", RestV2.Json)).AssertError(40801),
            StringComparison.Ordinal);
        Assert.Equal(["2"], (await rest.ReadAsync(instance, 1)).Values());
    }

    [Fact]
    public async Task A_poll_honors_its_timeout_when_the_instance_has_no_partition()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        var group = RestV2.NewName("group");
        await rest.SendAsync(topic, "1");
        await rest.ReadAsync(await rest.SubscribeAsync(group, topic), 1);
        var second = await rest.SubscribeAsync(group, topic);
        using var abort = new CancellationTokenSource(Wait.Timeout);
        Assert.Equal(
            "[]", await rest.Http.GetStringAsync(new Uri($"{rest.Url}{second}/records?timeout=100"), abort.Token));
    }

    [Fact]
    public async Task An_idle_instance_does_not_block_a_rebalance()
    {
        await using var rest =
            await RestInTest.StartAsync(milena.Broker, new RestOptions { Time = milena.Broker.Clock });
        var topic = await milena.Broker.NewTopicAsync(partitions: 2);
        var group = RestV2.NewName("group");
        var idle = await rest.SubscribeAsync(group, topic);
        await Wait.UntilAsync(
            async () => (await rest.GetAsync($"{idle}/records?timeout=100")).Status == 200
                && (await rest.GetAsync($"{idle}/assignments")).Json["partitions"]!.AsArray().Count == 2,
            expected: "the first instance has all partitions");
        var busy = await rest.SubscribeAsync(group, topic);
        milena.Broker.Clock.Advance(TimeSpan.FromSeconds(6));
        await Wait.UntilAsync(
            async () => (await rest.GetAsync($"{busy}/assignments")).Json["partitions"]!.AsArray().Count == 1,
            expected: "the second instance has one of two partitions");
        // Each member receives its assignment independently.
        await Wait.UntilAsync(
            async () => (await rest.GetAsync($"{idle}/assignments")).Json["partitions"]!.AsArray().Count == 1,
            expected: "the first instance has the other one");
    }

    [Fact]
    public async Task A_rebalance_repeats_and_loses_nothing()
    {
        await using var rest =
            await RestInTest.StartAsync(milena.Broker, new RestOptions { Time = milena.Broker.Clock });
        var topic = await milena.Broker.NewTopicAsync();
        var group = RestV2.NewName("group");
        await rest.SendAsync(topic, "0", "1", "2", "3");
        var instance = await rest.SubscribeAsync(
            group, topic, """{"format":"json","auto.offset.reset":"earliest","auto.commit.enable":false}""");
        Assert.Equal(["0", "1"], (await rest.ReadAsync(instance, 2, query: "?max_bytes=2")).Values());
        var other = await rest.SubscribeAsync(group, RestV2.NewName("other"));
        milena.Broker.Clock.Advance(TimeSpan.FromSeconds(6));
        await Wait.WhenAsync(
            milena.Broker.NextChangeAsync,
            async () =>
                (await milena.Broker.Client.Admin.DescribeGroupAsync(group)) is { Members.Count: 2, State: "Stable" },
            expected: "both instances are in the group");
        Assert.Equal(["2", "3"], (await rest.ReadAsync(instance, 2)).Values());
        (await rest.DeleteAsync(other)).Expect(204);
    }

    [Fact]
    public async Task An_idle_instance_expires_and_leaves_its_group()
    {
        var options = new RestOptions { Time = milena.Broker.Clock, InstanceTimeout = TimeSpan.FromSeconds(20) };
        await using var rest = await RestInTest.StartAsync(milena.Broker, options);
        var topic = await milena.Broker.NewTopicAsync();
        var group = RestV2.NewName("group");
        await rest.SendAsync(topic, "0");
        var instance = await rest.SubscribeAsync(group, topic);
        await rest.ReadAsync(instance, 1);
        // This is less than the session timeout of 45 s, so the group empties only if the instance leaves explicitly.
        milena.Broker.Clock.Advance(options.InstanceTimeout);
        await Wait.WhenAsync(
            milena.Broker.NextChangeAsync,
            async () => (await milena.Broker.Client.Admin.DescribeGroupAsync(group)).Members.Count == 0,
            expected: "the instance has left its group");
        (await rest.GetAsync($"{instance}/records")).AssertError(40403);
        // The record is redelivered: the first client never polled again, so it may not have processed the record.
        Assert.Equal(["0"], (await rest.ReadAsync(await rest.SubscribeAsync(group, topic), 1)).Values());
    }

    [Fact]
    public async Task Concurrent_polls_of_one_instance_return_each_record_once()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        await rest.SendAsync(topic, [.. Enumerable.Range(0, 200).Select(number => $"{number}")]);
        var instance = await rest.SubscribeAsync(RestV2.NewName("group"), topic);
        var responses =
            await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => rest.ReadAsync(instance, 1, query: "?max_bytes=40")));
        var records = responses.SelectMany(response => response).ToList();
        records.AddRange(await rest.ReadAsync(instance, 200 - records.Count));
        Assert.Equal(Enumerable.Range(0, 200), records.Select(record => (int)record["offset"]!).Order());
    }

    [Fact]
    public async Task Deleting_an_instance_completes_its_pending_poll()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var instance = await rest.SubscribeAsync(
            RestV2.NewName("group"),
            await milena.Broker.NewTopicAsync(),
            """{"format":"json","consumer.request.timeout.ms":600000}""");
        await rest.GetAsync($"{instance}/records?timeout=1");
        var waiting = rest.GetAsync($"{instance}/records");
        (await rest.DeleteAsync(instance)).Expect(204);
        Assert.Contains((await waiting.InTime()).Status, new[] { 200, 404 });
    }

    [Fact]
    public async Task A_client_that_disconnects_during_a_poll_loses_no_records()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        var instance = await rest.SubscribeAsync(
            RestV2.NewName("group"),
            topic,
            """{"format":"json","auto.offset.reset":"earliest","fetch.min.bytes":1000,"consumer.request.timeout.ms":600000}""");
        await rest.GetAsync($"{instance}/records?timeout=1");
        using (var hangUp = new CancellationTokenSource())
        {
            var lost = rest.Http.GetAsync(new Uri($"{rest.Url}{instance}/records"), hangUp.Token);
            await rest.SendAsync(topic, "1", "2");
            await hangUp.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => lost);
        }

        Assert.Equal(["1", "2"], (await rest.ReadAsync(instance, 2, query: "?timeout=500")).Values());
    }

    [Fact]
    public async Task A_poll_returns_as_soon_as_records_are_available()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        var instance = await rest.SubscribeAsync(
            RestV2.NewName("group"),
            topic,
            """{"format":"json","auto.offset.reset":"earliest","consumer.request.timeout.ms":600000}""");
        await rest.SendAsync(topic, "1");
        Assert.Single((await rest.GetAsync($"{instance}/records").InTime()).Expect(200).AsArray());
    }

    [Fact]
    public async Task Large_responses_are_not_truncated()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        var value = new string('x', 100_000);
        await rest.SendAsync(topic, [.. Enumerable.Range(0, 50).Select(_ => $"\"{value}\"")]);
        var instance = await rest.SubscribeAsync(RestV2.NewName("group"), topic);
        var records = await rest.ReadAsync(instance, 50);
        Assert.All(records, record => Assert.Equal(value, (string)record["value"]!));
    }
}
