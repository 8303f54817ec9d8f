using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Milena.Connect.Api;
using Milena.Connectors.Http;

namespace Milena.Connectors.Tests.Http;

public class HttpSourceTests
{
    [Fact]
    public async Task With_only_a_url_and_a_topic_every_response_item_becomes_a_record()
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse("""[{"id": 1, "name": "Åse"}]"""));
        await using var source = await CreateSource(service.Address).StartAsync();

        var record = Assert.Single(await source.ReadAsync(1));

        Assert.Equal("items", record.Topic);
        Assert.Equal("""{"id":1,"name":"Åse"}""", ((Struct)record.Value!)["value"]);
        Assert.Contains("All records of each response are sent", source.Reported["records"], StringComparison.Ordinal);
        Assert.Equal(1, Assert.Single(await source.ReadAsync(1)).SourceOffset.Count(pair => pair.Key == "key"));
    }

    [Theory]
    [InlineData("StringKvSourceRecordMapper", """{"id":1,"tags":["a"],"size":1.5}""")]
    [InlineData("com.github.castorm.kafka.connect.http.record.JsonSourceRecordMapper", null)]
    public async Task The_record_mapper_chooses_between_string_and_structured_values(string mapper, string? text)
    {
        await using var service =
            await TestService.StartAsync(_ => new TestResponse("""{"items": {"id": 1, "tags": ["a"], "size": 1.5}}"""));
        await using var source = await CreateSource(
            service.Address,
            ("http.response.record.mapper", mapper),
            ("http.response.list.pointer", "/items"),
            ("http.response.record.offset.pointer", "key=/id")).StartAsync();

        var record = Assert.Single(await source.ReadAsync(1));

        Assert.Equal("1", record.Key);
        if (text is not null)
        {
            Assert.Equal(text, record.Value);
            return;
        }

        var data = (IReadOnlyDictionary<object, object?>)record.Value!;
        Assert.Equal((1L, 1.5, "a"), (data["id"], data["size"], ((IReadOnlyList<object?>)data["tags"]!)[0]));
    }

    [Fact]
    public async Task Records_with_equal_timestamps_are_read_once_including_late_ones_after_a_restart()
    {
        var items = new List<string> { Item("b", 1), Item("a", 2), Item("c", 2) };
        // Like many real services, this one also returns items that the source has already read.
        await using var service =
            await TestService.StartAsync(_ => new TestResponse($$"""{"items": [{{string.Join(',', items)}}]}"""));
        await using var source = await CreateSource(service.Address, ItemFeedSettings).StartAsync();
        Assert.Equal(["b", "a", "c"], Keys(await source.ReadAsync(3)));
        Assert.Empty(await source.PollAsync());

        // Add a new item that sorts before those already read, an item changed within the same second, and an item
        // older than the offset. Only the first two must be read.
        items.InsertRange(1, [Item("A", 2), Item("a", 2, "changed"), Item("z", 0)]);
        await source.RestartAsync();
        Assert.Equal(["A", "a"], Keys(await source.ReadAsync(2)));
        Assert.Empty(await source.PollAsync());

        await source.RestartAsync();
        items.Add(Item("d", 3));
        Assert.Equal(["d"], Keys(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task A_restart_in_the_middle_of_a_response_resumes_at_the_next_record()
    {
        await using var service = await TestService.StartAsync(
            _ => new TestResponse(
                $$"""{"items": [{{string.Join(',', Enumerable.Range(0, 2000).Select(number => Item($"{number}", number / 1500)))}}]}"""));
        await using var source = await CreateSource(service.Address, ItemFeedSettings).StartAsync();
        var records = await source.Task.PollAsync(default);
        Assert.Equal(2000, records.Count);

        source.StoreOffsets(records.Take(1234));
        await source.RestartAsync();

        Assert.Equal(Enumerable.Range(1234, 766).Select(number => $"{number}"), Keys(await source.ReadAsync(766)));
    }

    [Fact]
    public async Task Equal_records_in_one_response_are_all_sent()
    {
        var count = 2;
        await using var service = await TestService.StartAsync(
            _ => new TestResponse(
                $$"""{"items": [{{string.Join(',', Enumerable.Repeat(Item("same", 1), count))}}]}"""));
        await using var source = await CreateSource(service.Address, ItemFeedSettings).StartAsync();
        Assert.Equal(2, (await source.ReadAsync(2)).Count);
        count = 3;
        Assert.Single(await source.ReadAsync(1));
    }

    [Fact]
    public async Task Offsets_stored_by_the_Java_connector_are_honored()
    {
        await using var service = await TestService.StartAsync(
            _ => new TestResponse($$"""{"items": [{{Item("a", 1)}}, {{Item("b", 1)}}]}"""));
        await using var source = CreateSource(service.Address, ItemFeedSettings);
        source.Offsets["[]"] = """{"key": "a", "timestamp": "2026-01-01T00:00:01Z"}""";
        await source.StartAsync();
        Assert.Equal(["b"], Keys(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task Offset_values_are_escaped_and_substituted_into_the_next_request()
    {
        var responses = new Queue<string>(["""[{"id": "a&b=c \"d\"", "at": "2026-05-08T07:55:44.099+0000"}]""", "[]"]);
        await using var service =
            await TestService.StartAsync(_ => new TestResponse(responses.Count > 0 ? responses.Dequeue() : "[]"));
        await using var source = CreateSource(
            service.Address,
            ("http.request.method", "POST"),
            ("http.request.params",
                "q=updated>=\"${offset.timestamp?datetime.iso?string['yyyy/MM/dd HH:mm']}\" ORDER BY updated&id=${offset.id}&max=5"),
            ("http.request.headers", "X-Last: ${offset.id!'none'}, Accept: text/json, application/json"),
            ("http.request.body",
                """{"after": "${offset.id}", "id": ${offset.id}, "since": ${offset.timestamp?datetime.iso?long}}"""),
            ("http.offset.initial", "timestamp=2026-01-01T00:00:00Z, id=0"),
            ("http.response.record.offset.pointer", "id=/id, timestamp=/at"));
        await source.StartAsync();
        await source.ReadAsync(1);
        await source.PollAsync();

        var requests = service.Requests.ToArray();
        Assert.Equal("updated>=\"2026/01/01 00:00\" ORDER BY updated", requests[0].Query("q"));
        Assert.Equal("""{"after": "0", "id": 0, "since": 1767225600000}""", requests[0].Body);
        Assert.Equal(
            ("updated>=\"2026/05/08 07:55\" ORDER BY updated", "a&b=c \"d\"", "5"),
            (requests[1].Query("q"), requests[1].Query("id"), requests[1].Query("max")));
        Assert.Equal(
            ("a&b=c \"d\"", "text/json, application/json", "application/json"),
            (requests[1].Headers["X-Last"], requests[1].Headers["Accept"], requests[1].Headers["Content-Type"]));
        using var body = JsonDocument.Parse(requests[1].Body);
        Assert.Equal(
            ("a&b=c \"d\"", "a&b=c \"d\"", 1778226944099),
            (body.RootElement.GetProperty("after").GetString(), body.RootElement.GetProperty("id").GetString(),
                body.RootElement.GetProperty("since").GetInt64()));
    }

    [Fact]
    public async Task Parameters_that_reference_a_missing_offset_are_omitted()
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse("[]"));
        await using var source =
            await CreateSource(service.Address, ("http.request.params", "since=${offset.timestamp}&max=5"))
                .StartAsync();
        await source.PollAsync();
        Assert.Equal("/items?max=5", Assert.Single(service.Requests).Path);
    }

    [Theory]
    [InlineData("link")]
    [InlineData("header")]
    [InlineData("token")]
    [InlineData("offset")]
    [InlineData("number")]
    public async Task Every_paging_style_reads_a_newest_first_list_completely_across_restarts(string way)
    {
        var newest = 9;
        await using var service = await TestService.StartAsync(request =>
        {
            var page = int.Parse(request.Query("page") ?? "0");
            var first = way == "offset" ? int.Parse(request.Query("start")!) : page * 3;
            var items = Enumerable.Range(0, newest + 1)
                .Reverse()
                .Skip(first)
                .Take(3)
                .Select(number => Item($"{number}", number));
            var hasNextPage = first + 3 <= newest;
            var link = way == "token" ? $"{page + 1}" : $"/items?page={page + 1}";
            var nextInBody = hasNextPage && way is ("link" or "token") ? $"\"{link}\"" : "null";
            var linkHeader = $"</items?page=0>; rel=\"first\", <{link}>; title=\"x\"; rel=\"next\"";
            (string, string)[] headers = hasNextPage && way == "header" ? [("Link", linkHeader)] : [];
            return new TestResponse(
                $$"""{"items": [{{string.Join(',', items)}}], "next": {{nextInBody}}}""", headers: headers);
        });
        (string, string)[] paging = way switch
        {
            "link" => [("http.page.next.pointer", "/next")],
            "header" => [("http.page.next.header", "true")],
            "token" => [("http.page.next.pointer", "/next"), ("http.page.next.param", "page")],
            "offset" => [("http.page.offset.param", "start")],
            _ => [("http.page.number.param", "page"), ("http.page.number.first", "0")],
        };
        await using var source = await CreateSource(service.Address, [.. ItemFeedSettings, .. paging]).StartAsync();

        // After a restart in the middle of paging, the source reads the list again from the first page.
        source.StoreOffsets(await source.Task.PollAsync(default));
        source.StoreOffsets(await source.Task.PollAsync(default));
        await source.RestartAsync();
        Assert.Equal(Enumerable.Range(0, 10), Keys(await source.ReadAsync(10)).Select(int.Parse).Order());

        newest = 11;
        await source.RestartAsync();
        Assert.Equal(["10", "11"], Keys(await source.ReadAsync(2)));
    }

    [Theory]
    [InlineData("gzip")]
    [InlineData("br")]
    [InlineData("iso-8859-1")]
    [InlineData("utf-16")]
    public async Task Compressed_responses_and_other_character_sets_are_read(string way)
    {
        const string Text = """[{"name": "Åse"}]""";
        using var compressed = new MemoryStream();
        await using (Stream compressor = way == "br"
            ? new BrotliStream(compressed, CompressionMode.Compress)
            : new GZipStream(compressed, CompressionMode.Compress))
        {
            await compressor.WriteAsync(Encoding.UTF8.GetBytes(Text));
        }

        await using var service = await TestService.StartAsync(_ => way is "gzip" or "br"
            ? new TestResponse(compressed.ToArray(), 200, "application/json", ("Content-Encoding", way))
            : new TestResponse(Encoding.GetEncoding(way).GetBytes(Text), 200, $"application/json; charset={way}"));
        await using var source =
            await CreateSource(service.Address, ("http.response.record.mapper", "StringKvSourceRecordMapper"))
                .StartAsync();
        Assert.Equal("""{"name":"Åse"}""", Assert.Single(await source.ReadAsync(1)).Value);
    }

    internal static TestSource CreateSource(Uri address, params (string Name, string Value)[] settings)
    {
        var all = new Dictionary<string, string?>
        {
            ["http.request.url"] = new Uri(address, "/items").ToString(),
            ["kafka.topic"] = "items",
            ["http.timer.interval.millis"] = "0",
            ["http.timer.catchup.interval.millis"] = "0",
            ["http.client.connection.timeout.millis"] = "120000",
            ["http.client.read.timeout.millis"] = "120000",
        };
        foreach (var (name, value) in settings)
        {
            all[name] = value;
        }

        return new TestSource(new HttpSourceConnector(), all);
    }

    private static readonly (string, string)[] ItemFeedSettings =
    [
        ("http.response.list.pointer", "/items"), ("http.response.record.offset.pointer", "key=/id, timestamp=/at")
    ];

    private static string Item(string id, int second, string text = "") =>
        $$"""{"id": "{{id}}", "at": "{{new DateTime(2026, 1, 1).AddSeconds(second):yyyy-MM-dd'T'HH:mm:ss}}Z", "text": "{{text}}"}""";

    private static IEnumerable<string> Keys(IEnumerable<SourceRecord> records) =>
        records.Select(record => (string)((Struct)record.Key!)["key"]!);
}
