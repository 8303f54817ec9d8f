using System.Text;
using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.RestProxy;
using Milena.Schemas;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V3;

[Trait("Set", "Full")]
public sealed class RecordStreamTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task A_stream_starts_at_the_end_of_the_topic_by_default()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        await SendAsync(cluster, topic, 0, "old");
        await using var events = await EventsInTest.OpenAsync(cluster, $"/topics/{topic}/records");
        await cluster.Rest.Client.SendAsync(
            topic,
            "alice",
            "new",
            headers: [new("h", "hi"u8.ToArray())],
            timestamp: DateTimeOffset.UnixEpoch.AddYears(50));
        var (kind, data) = (await events.NextAsync())!.Value;
        Assert.Equal(("message", "0:2"), (kind, events.LastId));
        Assert.Equal(
            """{"partition_id":0,"offset":1,"timestamp":"2020-01-01T00:00:00.000Z","headers":[{"name":"h","value":"aGk="}],"key":{"type":"STRING","data":"alice"},"value":{"type":"STRING","data":"new"}}""",
            data.ToJsonString());
    }

    [Fact]
    public async Task A_reconnecting_client_resumes_all_partitions_without_loss_or_duplicates()
    {
        const int count = 300;
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync(partitions: 3);
        for (var i = 0; i < count; i++)
        {
            await cluster.Rest.Client.PostAsync(topic, $"{i}", $"{i}");
        }

        await cluster.Rest.Client.Producer.FlushAsync();
        var seen = new List<string>();
        string? id = null;
        foreach (var recordsToRead in new[] { 1, 50, 3, 146, 100 })
        {
            await using var events =
                await EventsInTest.OpenAsync(cluster, $"/topics/{topic}/records?from=beginning", id);
            seen.AddRange(await events.ValuesAsync(recordsToRead));
            id = events.LastId;
        }

        Assert.Equal(Enumerable.Range(0, count), seen.Select(int.Parse).Order());
        await using var last = await EventsInTest.OpenAsync(cluster, $"/topics/{topic}/records", id);
        await SendAsync(cluster, topic, 2, "next");
        Assert.Equal(["next"], await last.ValuesAsync(1));
    }

    [Fact]
    public async Task A_client_that_reconnects_before_its_first_record_does_not_miss_it()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync(partitions: 2);
        await SendAsync(cluster, topic, 1, "old");
        string id;
        using (var request = await RawRequest.OpenAsync(
            cluster.Rest, $"{cluster.Path}/topics/{topic}/records", "GET", "Accept: text/event-stream\r\n"))
        {
            id = (await request.ReadLineAsync(line => line.StartsWith("id: ")))["id: ".Length..];
        }

        Assert.Equal("0:0,1:1", id);
        await SendAsync(cluster, topic, 0, "missed");
        await using var events = await EventsInTest.OpenAsync(cluster, $"/topics/{topic}/records", id);
        Assert.Equal(["missed"], await events.ValuesAsync(1));
    }

    [Fact]
    public async Task Reading_begins_at_offsets_or_at_a_time_and_ends_after_a_limit()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync(partitions: 2);
        for (var i = 0; i < 5; i++)
        {
            await cluster.Rest.Client.SendAsync(
                topic, "", $"{i}", partition: 1, timestamp: DateTimeOffset.UnixEpoch.AddYears(50).AddHours(i));
        }

        foreach (var (from, expected)
            in new[]
            {
                ("1:3", "34"),
                ("2020-01-01T02:00:00Z", "23"),
                ("2020-01-01T03:30:00+01:00", "34"),
                ("beginning&partition=1", "01"),
            })
        {
            await using var events =
                await EventsInTest.OpenAsync(cluster, $"/topics/{topic}/records?limit=2&from={from}");
            Assert.Equal(expected, string.Concat(await events.ValuesAsync(2)));
            Assert.Equal("end", (await events.NextAsync())?.Kind);
            Assert.Null(await events.NextAsync());
        }
    }

    [Fact]
    public async Task The_value_format_is_detected_unless_it_is_specified()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var schema = await cluster.Rest.Schemas.RegisterAsync(
            "s",
            new SchemaDefinition(
                SchemaFormat.Avro, """{"type":"record","name":"R","fields":[{"name":"id","type":"int"}]}"""));
        (byte[]? Value, string Shown)[] cases =
        [
            ([0, 0, 0, 0, (byte)schema.Id, 6], $$$"""{"type":"AVRO","schema_id":{{{schema.Id}}},"data":{"id":3}}"""),
            ([0, 0, 0, 0, 99, 6], """{"type":"BINARY","data":"AAAAAGMG"}"""),
            ([0, 0, 0, 0, (byte)schema.Id], """{"type":"BINARY","data":"AAAAAAE=","message":"""),
            ("{\n \"a\": [1, \"b c\"]\r\n}"u8.ToArray(), """{"type":"JSON","data":{"a":[1,"b c"]}}"""),
            ("two\nlines ü"u8.ToArray(), """{"type":"STRING","data":"two\nlines ü"}"""),
            ([], """{"type":"STRING","data":""}"""),
            ([0xFF, 0x00], """{"type":"BINARY","data":"/wA="}"""),
            ([0, 0, 0, 7], """{"type":"BINARY","data":"AAAABw=="}"""),
            (null, "null"),
        ];
        foreach (var (value, _) in cases)
        {
            await cluster.Rest.Client.SendAsync<byte[], byte[]>(topic, null, value);
        }

        await using var events = await EventsInTest.OpenAsync(cluster, $"/topics/{topic}/records?from=beginning");
        foreach (var (_, shown) in cases)
        {
            Assert.StartsWith(
                shown,
                (await events.NextAsync())!.Value.Data["value"]
                    ?.ToJsonString(
                        new() { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping })
                    ?? "null");
        }

        await using var texts =
            await EventsInTest.OpenAsync(cluster, $"/topics/{topic}/records?from=0:3&value_format=string");
        Assert.Equal("{\n \"a\": [1, \"b c\"]\r\n}", Assert.Single(await texts.ValuesAsync(1)));
        await using var avro =
            await EventsInTest.OpenAsync(cluster, $"/topics/{topic}/records?from=0:3&value_format=avro");
        Assert.Equal("BINARY", (string?)(await avro.NextAsync())!.Value.Data["value"]!["type"]);
    }

    [Fact]
    public async Task A_group_stream_joins_the_group_and_leaves_it_on_disconnect()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync(partitions: 2);
        await SendAsync(cluster, topic, 0, "a");
        await SendAsync(cluster, topic, 1, "b");
        var path = $"/topics/{topic}/records?group=g-{topic}&from=beginning";
        string id;
        await using (var events = await EventsInTest.OpenAsync(cluster, path))
        {
            Assert.Equal(["a", "b"], (await events.ValuesAsync(2)).Order());
            Assert.Single((await cluster.Rest.Client.Admin.DescribeGroupAsync($"g-{topic}")).Members);
            id = events.LastId;
        }

        await Wait.WhenAsync(
            milena.Broker.NextChangeAsync,
            async () => (await cluster.Rest.Client.Admin.DescribeGroupAsync($"g-{topic}")).Members.Count == 0);

        // The group redelivers uncommitted records, except to a client that reconnects with its last event ID.
        await SendAsync(cluster, topic, 1, "c");
        await using (var reconnected = await EventsInTest.OpenAsync(cluster, path, id))
        {
            Assert.Equal(["c"], await reconnected.ValuesAsync(1));
        }

        await using var whole = await EventsInTest.OpenAsync(cluster, $"{path}&limit=3");
        Assert.Equal(["a", "b", "c"], (await whole.ValuesAsync(3)).Order());
        Assert.Equal("end", (await whole.NextAsync())?.Kind);
        Assert.Equal(
            3,
            (await cluster.Rest.Client.Admin.ListGroupOffsetsAsync($"g-{topic}")).Values.Sum(offset => offset.Offset));
    }

    [Fact]
    public async Task A_stalled_client_does_not_block_other_clients()
    {
        // 40 MB in total, which exceeds the buffers between the proxy and the client.
        const int count = 4_000;
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        await using var slow = await EventsInTest.OpenAsync(cluster, $"/topics/{topic}/records");
        var value = new string('x', 10_000);
        for (var i = 0; i < count; i++)
        {
            await cluster.Rest.Client.PostAsync(topic, "", $"{i} {value}");
        }

        await cluster.Rest.Client.Producer.FlushAsync();
        await using (var fast = await EventsInTest.OpenAsync(cluster, $"/topics/{topic}/records?from=0:{count - 1}"))
        {
            Assert.StartsWith($"{count - 1} ", Assert.Single(await fast.ValuesAsync(1)));
        }

        Assert.Equal(
            Enumerable.Range(0, count), (await slow.ValuesAsync(count)).Select(text => int.Parse(text.Split(' ')[0])));
    }

    [Fact]
    public async Task An_idle_stream_sends_keep_alive_comments()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        await using var cluster = await ClusterInTest.StartAsync(broker, new RestOptions { Time = broker.Clock });
        var topic = await cluster.CreateTopicAsync();
        using var request = await RawRequest.OpenAsync(
            cluster.Rest, $"{cluster.Path}/topics/{topic}/records", "GET", "Accept: text/event-stream\r\n");
        for (var i = 0; i < 3; i++)
        {
            await request.ReadLineAsync(line => line == ":");
            broker.Clock.Advance(TimeSpan.FromSeconds(15));
        }
    }

    [Fact]
    public async Task A_stream_ends_gracefully_when_the_proxy_stops()
    {
        var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        using var request = await RawRequest.OpenAsync(
            cluster.Rest, $"{cluster.Path}/topics/{topic}/records", "GET", "Accept: text/event-stream\r\n");
        await request.ReadLineAsync(line => line.StartsWith("id: "));
        await cluster.DisposeAsync();
        // The last chunk of a complete response.
        await request.ReadLineAsync(line => line == "0");
    }

    [Fact]
    public async Task The_first_json_read_of_a_new_group_waits_for_the_initial_rebalance()
    {
        await using var broker = await MilenaTestBroker.StartAsync(
            new TestBrokerOptions
            {
                Settings = new Dictionary<string, string> { ["group.initial.rebalance.delay.ms"] = "30000" },
            });
        // This clock stands still, so the request waits for its record without a timeout.
        var time = new FakeTimeProvider();
        await using var cluster = await ClusterInTest.StartAsync(broker, new RestOptions { Time = time });
        var topic = await cluster.CreateTopicAsync();
        await SendAsync(cluster, topic, 0, "a");
        var reading = cluster.GetAsync($"/topics/{topic}/records?group=g&from=beginning&limit=1");
        await WaitForAsync("PreparingRebalance");
        // Exceed the time that a JSON read normally waits for records.
        time.Advance(TimeSpan.FromSeconds(2));
        await WaitForAsync("PreparingRebalance");
        broker.Clock.Advance(TimeSpan.FromSeconds(30));
        Assert.Single((await reading).Expect(200).AsArray());

        Task WaitForAsync(string state) =>
            Wait.WhenAsync(
                broker.NextChangeAsync,
                async () => (await cluster.Rest.Client.Admin.ListGroupsAsync()).Any(group => group.State == state),
                expected: $"the group is {state}");
    }

    [Fact]
    public async Task A_json_read_returns_the_available_records_and_a_link_to_the_next_page()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        for (var i = 0; i < 5; i++)
        {
            await SendAsync(cluster, topic, 0, $"v{i}");
        }

        var url = $"{cluster.Rest.Url}{cluster.Path}/topics/{topic}/records?from=beginning&limit=3&value_format=string";
        Assert.Equal("v0v1v2", await ReadAsync(60_000));
        // On a slow machine a read may time out empty, so repeat it.
        var rest = "";
        await Wait.UntilAsync(async () => (rest += await ReadAsync(500)).Length >= "v3v4".Length, expected: "the rest");
        Assert.Equal("v3v4", rest);
        Assert.Equal("", await ReadAsync(1));

        async Task<string> ReadAsync(int timeout)
        {
            using var response = await cluster.Rest.Http.GetAsync(new Uri($"{url}&timeout={timeout}"));
            var records = System.Text.Json.Nodes.JsonNode.Parse(await response.Content.ReadAsStringAsync())!.AsArray();
            url = response.Headers.GetValues("Link").Single().Split('<', '>')[1].Replace($"&timeout={timeout}", "");
            return string.Concat(records.Select(record => (string?)record!["value"]!["data"]));
        }
    }

    [Theory]
    [InlineData("from=yesterday", 400)]
    [InlineData("from=0:", 400)]
    [InlineData("from=0:1,0:2", 400)]
    [InlineData("from=0:-1", 400)]
    [InlineData("from=7:1", 40402)]
    [InlineData("partition=7", 40402)]
    [InlineData("partition=a", 400)]
    [InlineData("partition=0&group=g", 400)]
    [InlineData("from=0:1&group=g", 400)]
    [InlineData("limit=-1", 400)]
    [InlineData("timeout=3600000", 400)]
    [InlineData("value_format=xml", 400)]
    [InlineData("form=beginning", 400)]
    public async Task A_bad_parameter_is_refused_with_the_cause(string query, int code)
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        foreach (var accept in new[] { "application/json", "text/event-stream" })
        {
            var response = await cluster.Rest.GetAsync($"{cluster.Path}/topics/{topic}/records?{query}", accept);
            Assert.NotEqual("", response.AssertError(code));
            Assert.Equal("application/json", response.MediaType);
        }

        (await cluster.GetAsync($"/topics/none/records?{query}")).AssertError(code == 40402 ? 40403 : code);
    }

    private static async Task SendAsync(ClusterInTest cluster, string topic, int partition, string value) =>
        await cluster.Rest.Client.SendAsync(
            topic, Encoding.UTF8.GetBytes("k"), Encoding.UTF8.GetBytes(value), partition: partition);
}
