using System.Net;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Sql.Server;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Tests EMIT CHANGES queries, which stream their rows to a single client.</summary>
[Trait("Set", "Full")]
public sealed class PushQueryTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Rows_are_streamed_as_a_JSON_array_until_the_limit()
    {
        await using var sql = await StartAsync("array");
        using var reader = await OpenAsync(
            sql,
            "/query",
            new JsonObject { ["ksql"] = "SELECT name, amount * 2 AS twice FROM sales EMIT CHANGES LIMIT 2;" });
        Assert.Equal("[{\"header\":{\"queryId\":", (await ReadLineAsync(reader))[..22]);
        await sql.RunAsync("INSERT INTO sales VALUES (1, 'tea', 5);");
        Assert.Equal("""{"row":{"columns":["tea",10]}},""", await ReadLineAsync(reader));
        await sql.RunAsync("INSERT INTO sales VALUES (2, 'milk', 7);");
        Assert.Equal("""{"row":{"columns":["milk",14]}},""", await ReadLineAsync(reader));
        Assert.Equal("""{"finalMessage":"Limit Reached"}]""", await ReadLineAsync(reader));
        Assert.Null(await reader.ReadLineAsync().InTime());
    }

    [Fact]
    public async Task Aggregation_includes_existing_records_when_offset_reset_is_earliest()
    {
        await using var sql = await StartAsync("groups");
        await sql.RunAsync(
            "INSERT INTO sales VALUES (1, 'tea', 5); INSERT INTO sales VALUES (2, 'milk', 7); INSERT INTO sales VALUES (3, 'tea', 1);");
        var properties = new JsonObject { ["auto.offset.reset"] = "earliest" };
        using var reader = await OpenAsync(
            sql,
            "/query-stream",
            new JsonObject
            {
                ["sql"] = "SELECT COUNT(*) AS n FROM sales GROUP BY name EMIT CHANGES LIMIT 3;",
                ["properties"] = properties,
            });
        var header = JsonNode.Parse(await ReadLineAsync(reader))!;
        Assert.Equal(
            """["N"] ["BIGINT"]""", $"{header["columnNames"]!.ToJsonString()} {header["columnTypes"]!.ToJsonString()}");
        Assert.Equal(
            ["[1]", "[1]", "[2]"],
            [await ReadLineAsync(reader), await ReadLineAsync(reader), await ReadLineAsync(reader)]);
    }

    [Fact]
    public async Task A_query_is_closed_by_its_id()
    {
        await using var sql = await StartAsync("close");
        using var reader =
            await OpenAsync(sql, "/query-stream", new JsonObject { ["sql"] = "SELECT * FROM sales EMIT CHANGES;" });
        var id = (string?)JsonNode.Parse(await ReadLineAsync(reader))!["queryId"];
        Assert.Equal(200, (await sql.PostAsync("/close-query", new JsonObject { ["queryId"] = id })).Status);
        Assert.Null(await reader.ReadLineAsync().InTime());
        Assert.Equal(
            40000, (int?)(await sql.PostAsync("/close-query", new JsonObject { ["queryId"] = id })).Json["error_code"]);
    }

    [Fact]
    public async Task A_table_query_emits_tombstones_for_deleted_rows()
    {
        await using var sql = await StartAsync("gone");
        await sql.RunAsync(
            "CREATE TABLE names (id INT PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='names', VALUE_FORMAT='JSON', PARTITIONS=1);");
        using var reader = await OpenAsync(
            sql, "/query", new JsonObject { ["ksql"] = "SELECT name, id FROM names EMIT CHANGES LIMIT 2;" });
        await ReadLineAsync(reader);
        await sql.RunAsync("INSERT INTO names VALUES (1, 'tea');");
        Assert.Equal("""{"row":{"columns":["tea",1]}},""", await ReadLineAsync(reader));
        await sql.Client.SendAsync<int, string>("names", 1, null);
        Assert.Equal("""{"row":{"columns":[null,1],"tombstone":true}},""", await ReadLineAsync(reader));
    }

    [Fact]
    public async Task Push_queries_beyond_the_limit_are_rejected_while_pull_queries_still_run()
    {
        await using var sql = await StartAsync("many", SqlInTest.Defaults with { MaxReaders = 1 });
        using var reader =
            await OpenAsync(sql, "/query", new JsonObject { ["ksql"] = "SELECT * FROM sales EMIT CHANGES;" });
        await ReadLineAsync(reader);
        var rejected = await sql.PostAsync("/query", new JsonObject { ["ksql"] = "SELECT * FROM sales EMIT CHANGES;" });
        Assert.Equal((400, 40003), (rejected.Status, (int?)rejected.Json["error_code"]));
        Assert.Empty(await sql.QueryAsync("SELECT * FROM sales;"));
    }

    [Fact]
    public async Task HTTP_2_with_prior_knowledge_is_supported()
    {
        await using var sql = await StartAsync("http2");
        using var client = new HttpClient
        {
            BaseAddress = sql.Address,
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact
        };
        using var response = await client.GetAsync(new Uri("/info", UriKind.Relative));
        Assert.Equal((HttpStatusCode.OK, HttpVersion.Version20), (response.StatusCode, response.Version));
        Assert.Equal(
            "RUNNING",
            (string?)JsonNode.Parse(await response.Content.ReadAsStringAsync())!["KsqlServerInfo"]!["serverStatus"]);
    }

    [Fact]
    public async Task Rows_are_streamed_as_WebSocket_messages()
    {
        await using var sql = await StartAsync("socket");
        using var socket = new ClientWebSocket();
        var request = Uri.EscapeDataString("""{"ksql":"SELECT name FROM sales EMIT CHANGES LIMIT 1;"}""");
        await socket.ConnectAsync(
            new Uri($"ws://{sql.Address.Authority}/ws/query?request={request}"), CancellationToken.None);
        Assert.StartsWith(
            """[{"name":"NAME","schema":{"type":"STRING",""",
            await ReceiveMessageAsync(socket),
            StringComparison.Ordinal);
        await sql.RunAsync("INSERT INTO sales VALUES (1, 'tea', 5);");
        Assert.Equal("""{"row":{"columns":["tea"]}}""", await ReceiveMessageAsync(socket));
        Assert.Equal("", await ReceiveMessageAsync(socket));
        Assert.Equal((WebSocketCloseStatus.NormalClosure, "done"), (socket.CloseStatus, socket.CloseStatusDescription));
    }

    [Theory]
    [InlineData("true", "{\"warning\":\"The query runs as a view")]
    [InlineData("false", "{\"row\":")]
    public async Task A_WebSocket_client_that_takes_warnings_learns_that_its_query_runs_as_a_view(
        string takesWarnings, string secondMessage)
    {
        await using var sql = await StartAsync($"socket_{takesWarnings}");
        using var socket = new ClientWebSocket();
        var request = Uri.EscapeDataString("""{"ksql":"SELECT amount::text FROM sales EMIT CHANGES LIMIT 1;"}""");
        await socket.ConnectAsync(
            new Uri($"ws://{sql.Address.Authority}/ws/query?request={request}&warnings={takesWarnings}"),
            CancellationToken.None);
        await ReceiveMessageAsync(socket);
        await sql.RunAsync("INSERT INTO sales VALUES (1, 'tea', 5);");

        Assert.StartsWith(secondMessage, await ReceiveMessageAsync(socket), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Inserted_rows_are_acknowledged_until_one_is_wrong()
    {
        await using var sql = await StartAsync("inserts");
        var response = await sql.SendAsync(HttpMethod.Post, "/inserts-stream", """
            {"target":"sales"}
            {"id":1,"name":"tea","amount":5}
            {"ID":2,"NAME":"milk"}
            {"id":"three"}
            {"id":4}
            """);
        var lines = response.Text.TrimEnd().Split('\n');
        Assert.Equal(["""{"status":"ok","seq":0}""", """{"status":"ok","seq":1}"""], lines[..2]);
        Assert.Equal(3, lines.Length);
        Assert.StartsWith(
            """{"status":"error","seq":2,"error_code":40000,"message":"Can't coerce the value \"three\" of column `ID` to INTEGER""",
            lines[2],
            StringComparison.Ordinal);
        await sql.WhenRowsAsync("SELECT name, amount FROM sales WHERE id < 4;", """["tea",5]""", """["milk",null]""");
    }

    [Fact]
    public async Task An_invalid_row_ends_the_response_even_if_the_request_body_is_still_open()
    {
        await using var sql = await StartAsync("unended");
        var hasEnded = new TaskCompletionSource();
        using var client = new HttpClient { BaseAddress = sql.Address };
        using var request = new HttpRequestMessage(HttpMethod.Post, "/inserts-stream")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact
        };
        request.Content = new OpenContent("""{"target":"sales"}""" + "\n" + """{"id":"three"}""" + "\n", hasEnded.Task);
        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead).InTime();
        Assert.StartsWith(
            """{"status":"error","seq":0""",
            await response.Content.ReadAsStringAsync().InTime(),
            StringComparison.Ordinal);
        hasEnded.SetResult();
    }

    private async Task<SqlInTest> StartAsync(string name, SqlOptions? options = null)
    {
        var sql = await SqlInTest.StartAsync(broker, $"readers-{name}_", options);
        await sql.RunAsync(
            $"CREATE STREAM sales (id INT KEY, name STRING, amount INT) WITH (KAFKA_TOPIC='sales-{name}', VALUE_FORMAT='JSON', PARTITIONS=1);");
        return sql;
    }

    private static async Task<StreamReader> OpenAsync(SqlInTest sql, string path, JsonObject body)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json")
        };
        var response = await sql.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead).InTime();
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        return new StreamReader(await response.Content.ReadAsStreamAsync());
    }

    private static async Task<string> ReadLineAsync(StreamReader reader) =>
        await reader.ReadLineAsync().InTime() ?? throw new EndOfStreamException("There is no further line.");

    private static async Task<string> ReceiveMessageAsync(ClientWebSocket socket)
    {
        var buffer = new byte[4096];
        using var limit = new CancellationTokenSource(Wait.Timeout);
        return Encoding.UTF8.GetString(buffer, 0, (await socket.ReceiveAsync(buffer, limit.Token)).Count);
    }

    /// <summary>A request body that sends the given text, and then stays open until the task completes.</summary>
    private sealed class OpenContent(string begin, Task end) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await stream.WriteAsync(Encoding.UTF8.GetBytes(begin));
            await stream.FlushAsync();
            await end;
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
