using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Schemas;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V3;

[Trait("Set", "Full")]
public sealed class ProduceRecordTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task A_record_is_written_with_its_partition_headers_key_value_and_timestamp()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync(partitions: 3);
        var response = (await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records",
            """{"partition_id":2,"headers":[{"name":"h","value":"aGk="},{"name":"n","value":null}],"key":{"type":"BINARY","data":"b3JkZXIx"},"value":{"type":"JSON","data":{"tea": "cup"}},"timestamp":"2025-03-09T08:30:15Z"}""")).Expect(200);
        Assert.Equal(
            $$$"""{"error_code":200,"cluster_id":"{{{cluster.Id}}}","topic_name":"{{{topic}}}","partition_id":2,"offset":0,"timestamp":"2025-03-09T08:30:15.000Z","key":{"type":"BINARY","size":6},"value":{"type":"JSON","size":13}}""",
            response.ToJsonString());
        var record = Assert.Single(await ReadAsync(cluster, topic, 1));
        Assert.Equal(
            (2, "order1", """{"tea":"cup"}""", "2025-03-09T08:30:15"),
            (record.Partition, record.Key, record.Value, $"{record.Timestamp:s}"));
        Assert.Equal(
            ["h=hi", "n=null"],
            record.Headers.Select(
                header => $"{header.Key}={(header.Value is null ? "null" : Encoding.UTF8.GetString(header.Value))}"));
    }

    [Theory]
    [InlineData("""{"type":"STRING","data":"a\"\u00fc\n\ud83d\ude00"}""", "a\"ü\n😀")]
    [InlineData("""{"type":"STRING","data":""}""", "")]
    [InlineData("""{"type":"BINARY","data":""}""", "")]
    [InlineData("""{"type":"BINARY","data":"YQ"}""", "a")]
    [InlineData("""{"type":"BINARY","data":"Pz8\/"}""", "???")]
    [InlineData("""{"type":"json","data": [1.50, "a b" , {} ]}""", """[1.50,"a b",{}]""")]
    [InlineData("""{"data":null}""", null)]
    [InlineData("""{"type":"STRING"}""", null)]
    [InlineData("null", null)]
    public async Task Data_is_encoded_according_to_its_type(string value, string? expected)
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        Assert.Equal(
            200,
            (int?)(await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records", $$"""{"value":{{value}}}"""))
                .Expect(200)["error_code"]);
        Assert.Equal(expected, Assert.Single(await ReadAsync(cluster, topic, 1)).Value);
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n")]
    [InlineData(" \r\n\t ")]
    public async Task Many_records_in_one_body_are_acknowledged_in_their_order(string separator)
    {
        const int count = 3000;
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync(partitions: 3);
        var body = string.Join(
            separator,
            Enumerable.Range(0, count)
                .Select(
                    i => $$$"""{"partition_id":{{{i % 3}}},"value":{"type":"STRING","data":"{{{i}}}{{{new string('}', i % 90)}}}"}}"""));
        var responses = ParseResponseLines(await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records", body));
        Assert.Equal(
            Enumerable.Range(0, count).Select(i => (200, i % 3, i / 3)),
            responses.Select(
                response => ((int)response["error_code"]!, (int)response["partition_id"]!, (int)response["offset"]!)));
        var records = await ReadAsync(cluster, topic, count);
        Assert.Equal(
            Enumerable.Range(0, count), records.Select(record => int.Parse(record.Value!.TrimEnd('}'))).Order());
    }

    [Fact]
    public async Task A_short_request_gets_an_unchunked_response()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPAddress.Loopback, new Uri(cluster.Rest.Url).Port);
        const string body = """{}{"value":"a"}{}""";
        await connection.GetStream().WriteAsync(Encoding.ASCII.GetBytes(
            $"POST {cluster.Path}/topics/{topic}/records HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: {body.Length}\r\n\r\n{body}"));
        using var reader = new StreamReader(connection.GetStream());
        var parts = (await reader.ReadToEndAsync()).Split("\r\n\r\n");
        Assert.Contains($"Content-Length: {parts[1].Length}", parts[0].Split("\r\n"));
        var responses = parts[1].TrimEnd().Split("\r\n").Select(line => JsonNode.Parse(line)!);
        Assert.Equal(
            [(200, 0), (400, null), (200, 1)],
            responses.Select(response => ((int)response["error_code"]!, (int?)response["offset"])));
    }

    [Fact]
    public async Task Responses_are_streamed_while_the_request_body_is_still_open()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        using var connection = await RawRequest.OpenAsync(cluster.Rest, $"{cluster.Path}/topics/{topic}/records");
        for (var i = 0; i < 3; i++)
        {
            // The chunks split the record inside a string and inside an escape sequence.
            await connection.SendChunkAsync("{\"value\":{\"type\":\"STR");
            await connection.SendChunkAsync("ING\",\"data\":\"x\\");
            await connection.SendChunkAsync("\"}\"}}");
            Assert.Equal(
                i, (int?)JsonNode.Parse(await connection.ReadLineAsync(line => line.StartsWith('{')))!["offset"]);
        }
    }

    [Theory]
    [InlineData("\uFEFF{}")]
    [InlineData("\uFEFF\r\n{}\r\n")]
    public async Task A_body_may_begin_with_a_byte_order_mark(string body)
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        Assert.Equal(
            0,
            (int?)(await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records", body)).Expect(200)["offset"]);
    }

    [Fact]
    public async Task An_invalid_record_does_not_affect_other_records()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        string[] bad =
        [
            """{"value":{"type":"BINARY","data":1}}""",
            """{"value":{"type":"BINARY","data":"***"}}""",
            """{"value":{"type":"STRING","data":"\ud83d"}}""",
            """{"value":{"type":"XML","data":"a"}}""",
            """{"value":"a"}""",
            """{"values":{"type":"STRING","data":"a"}}""",
            """{"value":{"type":"STRING","data":tru}}""",
            """{"timestamp":"soon"}""",
            """{"headers":[{"name":"a","value":"?"}]}""",
            """{"headers":{"a":"b"}}""",
        ];
        const string good = """{"value":{"type":"STRING","data":"good"}}""";
        var responses =
            ParseResponseLines(
                await cluster.SendAsync(
                    HttpMethod.Post, $"/topics/{topic}/records", string.Concat(bad.Select(record => record + good))));
        Assert.Equal(
            bad.SelectMany(_ => new[] { 400, 200 }), responses.Select(response => (int)response["error_code"]!));
        Assert.All(
            responses.Where((_, index) => index % 2 == 0),
            response => Assert.StartsWith("Bad Request: ", (string?)response["message"]));

        var moreResponses = ParseResponseLines(await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records",
            $$$"""{"partition_id":-1}{"partition_id":7,"value":null}{"value":{"data":"no schema"}}{"value":{"type":"STRING","data":"{{{new string('a', 2 << 20)}}}"}}{"value":{"type":"STRING","data":"{{{new string('a', 5 << 20)}}}"}}{{{good}}}"""));
        Assert.Equal(
            [40402, 40403, 42207, 413, 413, 200], moreResponses.Select(response => (int)response["error_code"]!));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100_000)]
    public async Task Neither_a_short_nor_a_long_request_waits_for_a_missing_partition(int paddingBytes)
    {
        var client = milena.Broker.CreateClient(new ClientOptions { CallTimeout = TimeSpan.FromHours(1) });
        var id = (await client.Admin.DescribeClusterAsync()).Id!;
        await using var cluster = new ClusterInTest(await RestInTest.StartAsync(milena.Broker, client: client), id);
        var topic = await cluster.CreateTopicAsync();
        var body = """{"partition_id":7,"value":null}{"value":null}""" + new string(' ', paddingBytes);
        var responses = ParseResponseLines(await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records", body));
        Assert.Equal([40403, 200], responses.Select(response => (int)response["error_code"]!));
    }

    [Theory]
    [InlineData("""{"value":null},{"value":null}""", 2)]
    [InlineData("""[{"value":null}]""", 1)]
    [InlineData("""{"value":null}{"value":{"type":"STRING" """, 2)]
    public async Task The_stream_ends_with_an_error_when_the_next_record_boundary_cannot_be_found(
        string body, int results)
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var lines = ParseResponseLines(await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records", body));
        Assert.Equal((results, 400), (lines.Count, (int?)lines[^1]["error_code"]));
    }

    [Fact]
    public async Task Producing_auto_creates_the_topic()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var responses = ParseResponseLines(
            await cluster.SendAsync(
                HttpMethod.Post,
                "/topics/created-by-rest/records",
                """{"value":{"type":"STRING","data":"a"}}{"value":{"type":"STRING","data":"b"}}"""));
        Assert.Equal([0, 1], responses.Select(response => (int)response["offset"]!));
        (await cluster.SendAsync(HttpMethod.Post, "/topics/created-by-rest/records", "")).AssertError(42206);
    }

    [Fact]
    public async Task A_schema_is_given_by_its_text_its_id_its_version_or_its_subject()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var text = """{"type":"record","name":"User","namespace":"n","fields":[{"name":"id","type":"int"}]}""";
        var registered =
            await cluster.Rest.Schemas.RegisterAsync($"{topic}-value", new SchemaDefinition(SchemaFormat.Avro, text));
        await cluster.Rest.Schemas.RegisterAsync("other", new SchemaDefinition(SchemaFormat.Avro, text));
        var schema = JsonValue.Create(text).ToJsonString();
        string[] schemaSelectors =
        [
            "",
            $$""" "schema_id":{{registered.Id}},""",
            """ "schema_version":1,""",
            """ "subject":"other",""",
            $$""" "type":"AVRO","schema":{{schema}},""",
            $$""" "type":"AVRO","subject_name_strategy":"RECORD_NAME","schema":{{schema}},""",
        ];
        var responses = ParseResponseLines(
            await cluster.SendAsync(
                HttpMethod.Post,
                $"/topics/{topic}/records",
                string.Concat(schemaSelectors.Select(way => "{\"value\":{" + way + "\"data\":{\"id\":3}}}"))));
        Assert.All(
            responses,
            response =>
                Assert.Equal($$"""{"type":"AVRO","schema_id":{{registered.Id}},"size":6}""",
                    ToJsonWithout(response["value"], "subject", "schema_version")));
        // An id alone does not say which version of the subject it is.
        Assert.Equal([1, null, 1, 1, 1, 1], responses.Select(response => (int?)response["value"]!["schema_version"]));
        Assert.Equal(
            [$"{topic}-value", $"{topic}-value", $"{topic}-value", "other", $"{topic}-value", "n.User"],
            responses.Select(response => (string?)response["value"]!["subject"]));
        await using var consumer = cluster.Rest.Client.CreateConsumer<string, byte[]>([topic], group: null);
        Assert.Equal([0, 0, 0, 0, (byte)registered.Id, 6], (await consumer.NextAsync()).Value);
        var bad = ParseResponseLines(
            await cluster.SendAsync(
                HttpMethod.Post,
                $"/topics/{topic}/records",
                """{"value":{"data":{"id":"three"}}}{"value":{"schema_id":99,"data":1}}"""));
        Assert.Equal([400, 42207], bad.Select(response => (int)response["error_code"]!));
    }

    [Fact]
    public async Task A_batch_response_lists_successes_and_failures_separately()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var path = $"/topics/{topic}/records:batch";
        var response = (await cluster.SendAsync(HttpMethod.Post, path,
            """{"entries":[{"id":"a","value":{"type":"STRING","data":"1"}},{"id":"b","value":{"type":"BINARY","data":"*"}},{"id":"c","value":{"type":"STRING","data":"3"}}]}""")).Expect(207);
        Assert.Equal(
            [("a", 0), ("c", 1)],
            response["successes"]!.AsArray().Select(node => ((string)node!["id"]!, (int)node["offset"]!)));
        Assert.Equal(
            [("b", 400)],
            response["failures"]!.AsArray().Select(node => ((string)node!["id"]!, (int)node["error_code"]!)));
        foreach (var bad
            in new[]
            {
                "",
                """{"entries":[]}""",
                "{}",
                """{"entries":[{"value":null}]}""",
                """{"entries":[{"id":"a b"}]}""",
                """{"entries":[{"id":"a"},{"id":"a"}]}"""
            })
        {
            (await cluster.SendAsync(HttpMethod.Post, path, bad)).AssertError(42208);
        }

        foreach (var bad in new[] { "[]", "{", """{"entries":3}""", """{"entries":[3]}""", """{"records":[]}""" })
        {
            (await cluster.SendAsync(HttpMethod.Post, path, bad)).AssertError(400);
        }
    }

    private static List<JsonNode> ParseResponseLines(Response response)
    {
        Assert.True(response.Status == 200, response.Text);
        return
        [
            .. response.Text.Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!),
        ];
    }

    private static string ToJsonWithout(JsonNode? node, params string[] properties)
    {
        var copy = node!.DeepClone().AsObject();
        Array.ForEach(properties, property => copy.Remove(property));
        return copy.ToJsonString();
    }

    internal static async Task<List<ConsumedRecord<string, string>>> ReadAsync(
        ClusterInTest cluster, string topic, int count)
    {
        await using var consumer = cluster.Rest.Client.CreateConsumer<string, string>([topic], group: null);
        var records = new List<ConsumedRecord<string, string>>();
        while (records.Count < count)
        {
            records.Add(await consumer.NextAsync());
        }

        return records;
    }
}
