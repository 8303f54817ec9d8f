using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V3;

public sealed class KeyEndpointTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private const string RecordJson = """{"value":{"type":"STRING","data":"one"}}""";

    private readonly string _topic = $"keys-{Guid.NewGuid():N}";
    private ClusterInTest _cluster = null!;

    private MilenaClient Client => _cluster.Rest.Client;

    private string Path => $"{_cluster.Path}/topics/{_topic}/records:by-key";

    public async Task InitializeAsync()
    {
        _cluster = await ClusterInTest.StartAsync(milena.Broker);
        await CreateTopicAsync();
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Conditional_appends_and_reads_use_the_key_version_as_ETag()
    {
        var empty = await GetAsync("key=a");
        Assert.Equal(("\"-1\"", """{"version":-1,"records":[],"next_version":null}"""), (empty.Tag, empty.Body.Text));
        Assert.Equal((200, "\"0\""), StatusOf(await PostAsync("key=a", RecordJson, ("If-Match", empty.Tag!))));
        Assert.Equal(
            (200, "\"2\""),
            StatusOf(await PostAsync("key=a", $$"""[{{RecordJson}}, {"value":null}]""", ("If-Match", "\"0\""))));
        foreach (var stale in new[]
        {
            ("If-Match", "\"0\""),
            ("If-Match", "\"-1\""),
            ("If-Match", "\"3\""),
            ("If-None-Match", "*"),
        })
        {
            var conflict = await PostAsync("key=a", RecordJson, stale);
            conflict.Body.AssertError(412);
            Assert.Equal(("\"2\"", 2), (conflict.Tag, (long)conflict.Body.Json["version"]!));
        }

        Assert.Null(Assert.Single((await GetAsync("key=a&from=latest")).Body.Json["records"]!.AsArray())!["value"]);
        Assert.Equal((304, "\"2\""), StatusOf(await GetAsync("key=a", ("If-None-Match", "\"1\", W/\"2\""))));
        Assert.Equal((200, "\"2\""), StatusOf(await GetAsync("key=a", ("If-None-Match", "\"1\""))));
        Assert.Equal((412, "\"2\""), StatusOf(await GetAsync("key=a", ("If-Match", "\"1\""))));
        Assert.Equal("""{"version":3}""", (await PostAsync("key=a", RecordJson)).Body.Text);
        Assert.Equal(200, (await PostAsync("key=b", RecordJson, ("If-None-Match", "*"))).Body.Status);
    }

    [Fact]
    public async Task An_ETag_with_its_log_does_not_match_the_same_version_of_a_recreated_topic()
    {
        const string WithLog = "key=a&with_log=true";
        var old = (await PostAsync(WithLog, RecordJson)).Tag!;
        Assert.Equal((304, old), StatusOf(await GetAsync(WithLog, ("If-None-Match", old))));
        await Client.Admin.DeleteTopicAsync(_topic);
        await CreateTopicAsync();
        var current = (await PostAsync(WithLog, RecordJson)).Tag!;
        Assert.All([old, current], tag => Assert.StartsWith("\"0@", tag, StringComparison.Ordinal));

        var conflict = await PostAsync(WithLog, RecordJson, ("If-Match", old));

        Assert.Contains("created again", conflict.Body.AssertError(412), StringComparison.Ordinal);
        Assert.Equal(current, conflict.Tag);
        Assert.Equal(412, (await GetAsync(WithLog, ("If-Match", old))).Body.Status);
        Assert.Equal(200, (await GetAsync(WithLog, ("If-None-Match", old))).Body.Status);
        Assert.Equal((200, current), StatusOf(await GetAsync(WithLog, ("If-Match", current))));
        Assert.Equal((200, "\"1\""), StatusOf(await PostAsync("key=a", RecordJson, ("If-Match", current))));
    }

    [Fact]
    public async Task An_invalid_with_log_appends_nothing()
    {
        Assert.Equal(400, (await PostAsync("key=a&with_log=maybe", RecordJson)).Body.Status);

        Assert.Equal((200, "\"-1\""), StatusOf(await GetAsync("key=a&with_log=true")));
    }

    [Fact]
    public async Task A_repeated_request_with_an_idempotency_key_appends_nothing()
    {
        foreach (var id in new[] { "first", "first", "\"first\"" })
        {
            Assert.Equal(
                (200, "\"0\""),
                StatusOf(await PostAsync("key=a", RecordJson, ("If-None-Match", "*"), ("Idempotency-Key", id))));
        }

        Assert.Equal(
            (412, "\"0\""),
            StatusOf(await PostAsync("key=a", RecordJson, ("If-None-Match", "*"), ("Idempotency-Key", "second"))));

        const string OtherRecord = """{"value":{"type":"STRING","data":"something else"}}""";
        Assert.Equal(422, (await PostAsync("key=a", OtherRecord, ("Idempotency-Key", "first"))).Body.Status);
    }

    [Fact]
    public async Task A_malformed_precondition_or_idempotency_header_is_rejected_and_appends_nothing()
    {
        string[] invalidTags =
        [
            "", " ", "-1", "\"", "\"\"", "\"-2\"", "\"-01\"", "\" -1\"", "W/\"-1\"", "\"-1\", \"0\"", "*",
            "\"99999999999999999999\"", "\"0@\"", "\"0@log\"", "\"@\"",
        ];
        string[] invalidHeaders =
        [
            "If-None-Match:",
            "If-None-Match: \"5\"",
            "If-None-Match: *, *",
            "If-None-Match: *\r\nIf-Match: \"-1\"",
            "If-Match: \"-1\"\r\nIf-Match: \"-1\"",
            "If-Match: \"-1\"\r\nIf-Match:",
            "Idempotency-Key:",
            "Idempotency-Key: \"\"",
            "Idempotency-Key: a\r\nIdempotency-Key: b",
        ];
        foreach (var headers in invalidTags.Select(tag => $"If-Match: {tag}").Concat(invalidHeaders))
        {
            using var request = await RawRequest.OpenAsync(
                _cluster.Rest,
                $"{Path}?key=a",
                headers: $"{headers}\r\nContent-Type: application/json\r\nContent-Length: {RecordJson.Length}\r\n");
            await request.SendAsync(RecordJson);
            Assert.Equal((headers, "HTTP/1.1 400 Bad Request"), (headers, await request.ReadLineAsync(_ => true)));
        }

        Assert.Equal("\"-1\"", (await GetAsync("key=a")).Tag);
    }

    [Fact]
    public async Task Keys_with_any_bytes_can_be_given_in_the_query()
    {
        string[] texts = ["", ".", "..", "a/b", "a%2Fb", "%", "%FF", "a b", "a+b", "a&key=b", "#?", "Zoë 🐧", "\0"];
        byte[][] keys = [.. texts.Select(Encoding.UTF8.GetBytes), [0xff], [0xfb, 0xef, 0xbe, 0xff]];
        foreach (var key in keys)
        {
            var escaped = string.Concat(key.Select(value => $"%{value:X2}"));
            var appended = await PostAsync($"key={escaped}", RecordJson, ("If-None-Match", "*"));
            Assert.Equal(
                "one", Assert.Single((await Client.Keys.ReadPageAsync<byte[], string>(_topic, key)).Records).Value);

            // Base64 is sent without escapes.
            var read = await GetAsync($"key_format=BINARY&key={Convert.ToBase64String(key)}");
            Assert.Equal(appended.Tag, read.Tag);
            Assert.Equal(Convert.ToBase64String(key), (string?)read.Body.Json["records"]![0]!["key"]!["data"]);
        }

        var longest = Convert.ToBase64String(Enumerable.Repeat((byte)0xff, KeyIndexes.MaxKeyBytes).ToArray());
        Assert.Equal(200, (await PostAsync($"key_format=BINARY&key={longest}", RecordJson)).Body.Status);
    }

    [Fact]
    public async Task Keys_are_encoded_and_partitioned_as_by_the_produce_endpoint()
    {
        var avro = new JsonObject { ["type"] = "AVRO", ["schema"] = "\"string\"", ["data"] = "ada" };
        var json = new JsonObject { ["type"] = "JSON", ["data"] = new JsonObject { ["id"] = 1 } };
        var empty = new JsonObject { ["type"] = "STRING", ["data"] = "" };
        foreach (var (key, query) in new[]
        {
            (avro, "AVRO&key=%22ada%22"),
            (json, "JSON&key=%7B%22id%22:+1%7D"),
            (empty, "STRING&key="),
        })
        {
            var produced = await _cluster.PostAsync($"/topics/{_topic}/records", new JsonObject { ["key"] = key });
            Assert.Equal(200, (int)produced.Json["error_code"]!);
            var record = Assert.Single((await GetAsync($"key_format={query}")).Body.Expect(200)["records"]!.AsArray())!;
            Assert.Equal(key["data"]!.ToJsonString(), record["key"]!["data"]!.ToJsonString());
        }
    }

    [Fact]
    public async Task Paging_returns_each_record_once()
    {
        var records = Enumerable.Range(0, 1200).Select(i => $$$"""{"value":{"type":"JSON","data":{{{i}}}}}""");
        (await PostAsync("key=a", $"[{string.Join(',', records)}]")).Body.Expect(200);
        var values = new List<int>();
        var pages = 0;
        for (long? next = 100; next is not null; pages++)
        {
            var page = (await GetAsync($"key=a&from={next}")).Body.Expect(200);
            values.AddRange(page["records"]!.AsArray().Select(record => (int)record!["value"]!["data"]!));
            next = (long?)page["next_version"];
        }

        Assert.Equal(Enumerable.Range(100, 1100), values);
        Assert.Equal(3, pages);
        Assert.Empty((await GetAsync("key=a&limit=0")).Body.Json["records"]!.AsArray());
    }

    [Fact]
    public async Task Errors_name_their_limit_or_cause_and_append_nothing()
    {
        var large = $$$"""{"value":{"type":"STRING","data":"{{{new string('x', 2 << 20)}}}"}}""";
        Assert.Contains("4096", (await PostAsync($"key={new string('k', 4097)}", RecordJson)).Body.AssertError(40002));
        Assert.Contains(
            "128",
            (await PostAsync("key=a", RecordJson, ("Idempotency-Key", new string('i', 129)))).Body.AssertError(40002));
        Assert.Contains(
            "10000",
            (await PostAsync("key=a", $"[{string.Join(',', Enumerable.Repeat(RecordJson, 10_001))}]"))
                .Body.AssertError(400));
        Assert.Contains("1048576", (await PostAsync("key=a", large)).Body.AssertError(413));
        Assert.Contains("10000", (await GetAsync("key=a&limit=10001")).Body.AssertError(400));
        string[] bodies =
        [
            "", " ", "[]", "null", $"[{RecordJson},1]", $"[{RecordJson}", $"{RecordJson}{RecordJson}",
            $"[{RecordJson}]{RecordJson}",
            $$$"""[{{{RecordJson}}},{"value":{"type":"BINARY","data":"?"}}]""",
            """{"key":{"type":"STRING","data":"b"}}""",
            """{"partition_id":0}""",
        ];
        foreach (var body in bodies)
        {
            Assert.True((await PostAsync("key=a", body)).Body.Status is 400 or 422, body);
        }

        string[] queries =
        [
            "", "key=a&key=b", "key=a&KEY=b", "key=a&form=1", "key=a&from=-1", "key=a&key_schema_id=1",
            "key=*&key_format=BINARY",
            "key=a&key_format=JSON", "key=null&key_format=JSON", "key=%22%FF%22&key_format=JSON",
        ];
        foreach (var query in queries)
        {
            (await GetAsync(query)).Body.AssertError(400);
        }

        Assert.Equal("\"-1\"", (await GetAsync("key=a")).Tag);
        (await _cluster.GetAsync("/topics/missing/records:by-key?key=a")).AssertError(40403);
        var unindexedTopicResponse =
            await _cluster.GetAsync($"/topics/{await _cluster.CreateTopicAsync()}/records:by-key?key=a");
        Assert.Contains(KeyIndexes.Setting, unindexedTopicResponse.AssertError(40002));
    }

    private static (int Status, string? Tag) StatusOf(Tagged response) => (response.Body.Status, response.Tag);

    private async Task CreateTopicAsync()
    {
        await Client.Admin.CreateTopicAsync(
            _topic, 3, configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true" });
        await milena.Broker.WaitForMetadataAsync();
    }

    private Task<Tagged> GetAsync(string query, params (string, string)[] headers) =>
        SendAsync(HttpMethod.Get, query, null, headers);

    private Task<Tagged> PostAsync(string query, string body, params (string, string)[] headers) =>
        SendAsync(HttpMethod.Post, query, body, headers);

    private async Task<Tagged> SendAsync(
        HttpMethod method, string query, string? body, (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(method, $"{Path}?{query}");
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
        using var response = await _cluster.Rest.Http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        return new Tagged(new Response((int)response.StatusCode, text, null, null), response.Headers.ETag?.ToString());
    }

    /// <summary>A response and its ETag.</summary>
    private sealed record Tagged(Response Body, string? Tag);
}
