using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.RestProxy;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V2;

public sealed class ConsumeTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task The_first_poll_after_subscribing_returns_records()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        await rest.SendAsync(topic, """{"foo":"bar"}""", "2");
        var instance = await rest.SubscribeAsync(RestV2.NewName("group"), topic);
        var response = await rest.GetAsync($"{instance}/records", RestV2.Json);
        Assert.Equal(RestV2.Json, response.MediaType);
        Assert.Equal(
            $$"""[{"topic":"{{topic}}","key":null,"value":{"foo":"bar"},"partition":0,"offset":0},{"topic":"{{topic}}","key":null,"value":2,"partition":0,"offset":1}]""",
            response.Text);
        Assert.Equal("[]", (await rest.GetAsync($"{instance}/records?timeout=10", RestV2.Json)).Text);
        Assert.Equal($$"""{"topics":["{{topic}}"]}""", (await rest.GetAsync($"{instance}/subscription")).Text);
        Assert.Equal(
            $$"""{"partitions":[{"topic":"{{topic}}","partition":0}]}""",
            (await rest.GetAsync($"{instance}/assignments")).Text);
        (await rest.DeleteAsync(instance)).Expect(204);
        (await rest.GetAsync($"{instance}/records")).AssertError(40403);
    }

    [Theory]
    [InlineData("binary", RestV2.Binary, "\"WyAxIF0=\"")]
    [InlineData("json", RestV2.Json, "[ 1 ]")]
    public async Task Records_come_in_the_format_of_the_instance(string format, string type, string value)
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        await milena.Broker.Client.SendAsync<string, string>(topic, null, "[ 1 ]");
        var instance = await rest.SubscribeAsync(
            RestV2.NewName("group"), topic, $$"""{"format":"{{format}}","auto.offset.reset":"earliest"}""");
        (await rest.GetAsync($"{instance}/records", RestV2.Avro)).AssertError(40601);
        var response = await rest.GetAsync($"{instance}/records");
        Assert.Equal(type, response.MediaType);
        Assert.Contains($"\"value\":{value},", response.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Avro_is_shown_as_json()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        var body = new JsonObject
        {
            ["key_schema"] = "\"string\"",
            ["value_schema"] = """["null","long"]""",
            ["records"] = RestV2.Parse("""[{"key":"k","value":{"long":5}},{"key":"k","value":null}]""")
        };
        (await rest.PostAsync($"/topics/{topic}", body, RestV2.Avro)).Expect(200);
        var instance = await rest.SubscribeAsync(
            RestV2.NewName("group"), topic, """{"format":"avro","auto.offset.reset":"earliest"}""");
        var records = await rest.ReadAsync(instance, 2, RestV2.Avro);
        Assert.Equal(["""{"long":5}""", "null"], records.Values());
        Assert.Equal("k", (string)records[1]["key"]!);
    }

    [Theory]
    [InlineData("jsonschema", """{"type":"object","properties":{"a":{"type":"integer"}}}""")]
    [InlineData("protobuf", """syntax = "proto3"; message Thing { int32 a = 1; }""")]
    public async Task Json_schema_and_protobuf_records_round_trip(string format, string schema)
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        var type = $"application/vnd.kafka.{format}.v2+json";
        var body = new JsonObject { ["value_schema"] = schema, ["records"] = RestV2.Parse("""[{"value":{"a":5}}]""") };
        Assert.Equal(1, (int)(await rest.PostAsync($"/topics/{topic}", body, type)).Expect(200)["value_schema_id"]!);
        body["records"] = RestV2.Parse("""[{"value":{"a":"five"}}]""");
        (await rest.PostAsync($"/topics/{topic}", body, type)).AssertError(400);
        var instance = await rest.SubscribeAsync(
            RestV2.NewName("group"), topic, $$"""{"format":"{{format}}","auto.offset.reset":"earliest"}""");
        Assert.Equal(["""{"a":5}"""], (await rest.ReadAsync(instance, 1, type)).Values());
    }

    [Fact]
    public async Task A_subscription_pattern_must_match_the_whole_topic_name()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        await milena.Broker.Client.Admin.CreateTopicAsync($"{topic}-more", 1);
        await rest.SendAsync(topic, "1");
        var instance = await rest.CreateInstanceAsync(RestV2.NewName("group"));
        (await rest.PostAsync($"{instance}/subscription", new JsonObject { ["topic_pattern"] = "(" }, RestV2.Plain))
            .AssertError(422);
        (await rest.PostAsync(
            $"{instance}/subscription",
            new JsonObject { ["topic_pattern"] = $"(?!_){topic[..^1]}." },
            RestV2.Plain)).Expect(204);
        Assert.Equal(["1"], (await rest.ReadAsync(instance, 1)).Values());
        Assert.Equal($$"""{"topics":["{{topic}}"]}""", (await rest.GetAsync($"{instance}/subscription")).Text);
        (await rest.PostAsync(
            $"{instance}/subscription",
            new JsonObject { ["topics"] = new JsonArray(topic) },
            RestV2.Plain)).AssertError(40903);
        (await rest.DeleteAsync($"{instance}/subscription")).Expect(204);
        Assert.Equal("""{"topics":[]}""", (await rest.GetAsync($"{instance}/subscription")).Text);
    }

    [Fact]
    public async Task Manually_assigned_partitions_support_seeking()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync(partitions: 2);
        (await rest.PostAsync(
            $"/topics/{topic}/partitions/1",
            RestV2.Parse("""{"records":[{"value":0},{"value":1},{"value":2}]}"""),
            RestV2.Json))
            .Expect(200);
        var instance = await rest.CreateInstanceAsync(RestV2.NewName("group"));
        var partitions = $$"""{"partitions":[{"topic":"{{topic}}","partition":1}]}""";
        (await rest.PostAsync($"{instance}/positions/end", RestV2.Parse(partitions), RestV2.Plain)).AssertError(40903);
        (await rest.PostAsync($"{instance}/assignments", RestV2.Parse(partitions), RestV2.Plain)).Expect(204);
        Assert.Equal(partitions, (await rest.GetAsync($"{instance}/assignments")).Text);
        Assert.Equal(["0", "1", "2"], (await rest.ReadAsync(instance, 3)).Values());
        (await rest.PostAsync(
            $"{instance}/positions",
            RestV2.Parse($$"""{"offsets":[{"topic":"{{topic}}","partition":1,"offset":2}]}"""),
            RestV2.Plain)).Expect(204);
        Assert.Equal(["2"], (await rest.ReadAsync(instance, 1)).Values());
        (await rest.PostAsync($"{instance}/positions/beginning", RestV2.Parse(partitions), RestV2.Plain)).Expect(204);
        Assert.Equal(["0", "1", "2"], (await rest.ReadAsync(instance, 3)).Values());
        (await rest.PostAsync(
            $"{instance}/positions",
            RestV2.Parse(
                $$"""{"timestamps":[{"topic":"{{topic}}","partition":1,"timestamp":"2001-01-01T00:00:00Z"}]}"""),
            RestV2.Plain)).Expect(204);
        Assert.Equal(["0", "1", "2"], (await rest.ReadAsync(instance, 3)).Values());
        (await rest.PostAsync($"{instance}/positions/end", RestV2.Parse(partitions), RestV2.Plain)).Expect(204);
        Assert.Equal("[]", (await rest.GetAsync($"{instance}/records?timeout=200")).Text);
        (await rest.PostAsync(
            $"{instance}/subscription",
            new JsonObject { ["topics"] = new JsonArray(topic) },
            RestV2.Plain)).AssertError(40903);
    }

    [Fact]
    public async Task Offsets_are_committed_only_on_request_when_auto_commit_is_off()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        var group = RestV2.NewName("group");
        await rest.SendAsync(topic, "0", "1", "2");
        var instance = await rest.SubscribeAsync(
            group, topic, """{"format":"json","auto.offset.reset":"earliest","auto.commit.enable":"false"}""");
        await rest.ReadAsync(instance, 3);
        Assert.Null(await GetCommittedOffsetAsync(group, topic));
        Assert.Equal(
            "[]",
            (await rest.PostAsync(
                $"{instance}/offsets",
                RestV2.Parse($$"""{"offsets":[{"topic":"{{topic}}","partition":0,"offset":1}]}"""),
                RestV2.Plain)).Text);
        Assert.Equal(2, await GetCommittedOffsetAsync(group, topic));
        var expected = $$"""{"offsets":[{"topic":"{{topic}}","partition":0,"offset":2,"metadata":""}]}""";
        Assert.Equal(
            expected,
            (await rest.SendAsync(
                HttpMethod.Get,
                $"{instance}/offsets",
                $$"""{"partitions":[{"topic":"{{topic}}","partition":0}]}""",
                RestV2.Plain)).Text);
        Assert.Equal(expected, (await rest.GetAsync($"{instance}/offsets")).Text);
        (await rest.SendAsync(HttpMethod.Post, $"{instance}/offsets")).Expect(200);
        Assert.Equal(3, await GetCommittedOffsetAsync(group, topic));
        await rest.SendAsync(topic, "3");
        await rest.ReadAsync(instance, 1);
        (await rest.DeleteAsync(instance)).Expect(204);
        Assert.Equal(3, await GetCommittedOffsetAsync(group, topic));
    }

    [Fact]
    public async Task A_new_instance_resumes_where_a_deleted_instance_stopped()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        var group = RestV2.NewName("group");
        await rest.SendAsync(topic, "0", "1");
        var first = await rest.SubscribeAsync(group, topic);
        Assert.Equal(2, (await rest.ReadAsync(first, 2)).Count);
        (await rest.DeleteAsync(first)).Expect(204);
        await rest.SendAsync(topic, "2");
        Assert.Equal(["2"], (await rest.ReadAsync(await rest.SubscribeAsync(group, topic), 1)).Values());
    }

    [Fact]
    public async Task Instance_names_are_unique_per_group_and_the_instance_count_is_limited()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker, new RestOptions { MaxInstances = 3 });
        var settings = RestV2.Parse("""{"name":"a/b c"}""");
        Assert.EndsWith(
            "/consumers/g%2F1/instances/a%2Fb%20c",
            await rest.CreateInstanceAsync("g%2F1", settings.ToJsonString()),
            StringComparison.Ordinal);
        (await rest.PostAsync("/consumers/g%2F1", settings, RestV2.Plain)).AssertError(40902);
        (await rest.PostAsync("/consumers/g", settings, RestV2.Plain)).Expect(200);
        (await rest.SendAsync(HttpMethod.Post, "/consumers/g")).Expect(200);
        (await rest.SendAsync(HttpMethod.Post, "/consumers/g")).AssertError(503);
        (await rest.DeleteAsync("/consumers/g%2F1/instances/a%2Fb%20c")).Expect(204);
        (await rest.PostAsync("/consumers/g%2F1", settings, RestV2.Plain)).Expect(200);
    }

    [Theory]
    [InlineData("""{"format":"xml"}""", 422, "'xml' is no format of an instance.")]
    [InlineData("""{"auto.offset.reset":"smallest"}""", 42204, "earliest")]
    [InlineData("""{"auto.commit.enable":"yes"}""", 42204, "auto.commit.enable")]
    [InlineData("""{"fetch.min.bytes":10000001}""", 40001, "fetch.min.bytes")]
    [InlineData("""{"consumer.request.timeout.ms":"x"}""", 42204, "consumer.request.timeout.ms")]
    [InlineData("""{"max.poll.records":"5"}""", 422, "no field 'max.poll.records'")]
    [InlineData("[", 400, "cannot be read")]
    public async Task Invalid_instance_settings_are_rejected_with_the_reason(string settings, int code, string reason)
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        Assert.Contains(
            reason,
            (await rest.SendAsync(HttpMethod.Post, "/consumers/g", settings, RestV2.Plain)).AssertError(code),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_base_uri_uses_the_advertised_url()
    {
        await using var rest = await RestInTest.StartAsync(
            milena.Broker, new RestOptions { AdvertisedUrl = new Uri("http://node-1.example:8082/") });
        var created = (await rest.PostAsync("/consumers/g", RestV2.Parse("""{"name":"i"}"""), RestV2.Plain))
            .Expect(200);
        Assert.Equal("http://node-1.example:8082/consumers/g/instances/i", (string)created["base_uri"]!);
    }

    private async Task<long?> GetCommittedOffsetAsync(string group, string topic)
    {
        await using var consumer = milena.Broker.Client.CreateConsumer<byte[], byte[]>(group);
        var partition = new TopicPartition(topic, 0);
        return (await consumer.CommittedAsync([partition])).TryGetValue(partition, out var committed)
            ? committed.Offset
            : null;
    }
}
