using System.Net;
using System.Text;
using Microsoft.AspNetCore.Http;
using Milena.Client.Sql;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ClientApi;

public sealed class InsertTests
{
    private const string Description = """
        [{"@type":"sourceDescription","sourceDescription":{"name":"WIDGETS","fields":[{"name":"ID","schema":{"type":"STRING"},"type":"KEY"},{"name":"WEIGHT_G","schema":{"type":"BIGINT"}},
        {"name":"made","schema":{"type":"TIMESTAMP"}},{"name":"MAKER","schema":{"type":"STRUCT","fields":[{"name":"FULL_name","schema":{"type":"STRING"}}]}}]}}]
        """;

    [Fact]
    public async Task Properties_become_the_columns_of_the_stream()
    {
        await using var server = await StartAsync();
        using var sql = new SqlClient(server.Address);
        await sql.InsertAsync(
            "widgets",
            new
            {
                Id = "a",
                WeightG = 5L,
                Made = new DateTimeOffset(2024, 2, 29, 0, 0, 0, TimeSpan.Zero),
                Maker = new { FullName = "Ann" },
                RowTime = 7
            });
        await sql.InsertAsync("widgets", new Dictionary<string, object?> { ["id"] = "b", ["weight_g"] = null });
        Assert.Equal(
            [
                "{\"target\":\"widgets\"}\n{\"ID\":\"a\",\"WEIGHT_G\":5,\"`made`\":\"2024-02-29T00:00:00.000\",\"MAKER\":{\"FULL_name\":\"Ann\"},\"RowTime\":7}\n",
                "{\"target\":\"widgets\"}\n{\"ID\":\"b\",\"WEIGHT_G\":null}\n",
            ],
            GetInsertBodies(server));
    }

    [Fact]
    public async Task Rows_are_batched_and_keep_their_order()
    {
        await using var server = await StartAsync();
        using var sql = new SqlClient(server.Address);
        Assert.Equal(2500, await sql.InsertAllAsync("widgets", Enumerable.Range(0, 2500).Select(id => new { id })));
        var bodies = GetInsertBodies(server);
        Assert.Equal([1000, 1000, 500], bodies.Select(body => body.Count(letter => letter == '\n') - 1));
        Assert.Equal(
            Enumerable.Range(0, 2500).Select(id => $"{{\"ID\":{id}}}"),
            bodies.SelectMany(body => body.Split('\n', StringSplitOptions.RemoveEmptyEntries).Skip(1)));
    }

    [Fact]
    public async Task Available_rows_are_sent_without_waiting_for_later_rows()
    {
        await using var server = await StartAsync();
        using var sql = new SqlClient(server.Address);
        async IAsyncEnumerable<object> Rows()
        {
            yield return new { id = 1 };
            await server.WhenRequestedAsync("/inserts-stream");
            yield return new { id = 2 };
        }

        Assert.Equal(2, await sql.InsertAllAsync("widgets", Rows()).InTime());
        Assert.Equal(2, GetInsertBodies(server).Length);
    }

    [Fact]
    public async Task A_rejected_row_is_reported_and_cancels_the_remaining_rows()
    {
        await using var server = await StartAsync(
            """{"status":"ok","seq":0}""" + "\n"
                + """{"status":"error","seq":1,"error_code":40000,"message":"Can't coerce a field of type String into type BIGINT"}""");
        using var sql = new SqlClient(server.Address);
        var stopped = false;
        async IAsyncEnumerable<object> Rows(
            [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellation = default)
        {
            yield return new { id = 1 };
            yield return new { id = 2 };
            try
            {
                await Task.Delay(Timeout.Infinite, cancellation);
            }
            finally
            {
                stopped = true;
            }
        }

        var error = await Assert.ThrowsAsync<SqlClientException>(() => sql.InsertAllAsync("widgets", Rows()).InTime());
        Assert.Equal(
            (40000, "Row 2: Can't coerce a field of type String into type BIGINT"), (error.ErrorCode, error.Message));
        Assert.True(stopped);
    }

    [Fact]
    public async Task The_client_switches_to_HTTP_2_when_the_server_requires_it()
    {
        using var handler = new OnlyHttp2();
        using var http = new HttpClient(handler) { BaseAddress = new Uri("http://sql/") };
        using var sql = new SqlClient(http);
        await sql.InsertAsync("widgets", new { id = 1 });
        await sql.InsertAsync("widgets", new { id = 2 });
        Assert.Equal(
            ["ksql 2.0 or lower", "inserts-stream 2.0 or lower", "inserts-stream 2.0", "inserts-stream 2.0"],
            handler.Requests);
    }

    private static string[] GetInsertBodies(FakeServer server) =>
        [.. server.Requests.Where(request => request.Path == "/inserts-stream").Select(request => request.Body)];

    /// <param name="acknowledgement">The whole response to an insert. Null acknowledges each row.</param>
    private static Task<FakeServer> StartAsync(string? acknowledgement = null) =>
        FakeServer.StartAsync((context, body) =>
        {
            if (context.Request.Path == "/ksql")
            {
                return context.Response.WriteAsync(Description);
            }

            return context.Response.WriteAsync(acknowledgement ?? AcknowledgeEachRow(body));
        });

    private static string AcknowledgeEachRow(string body)
    {
        // The first line names the target.
        var rowCount = body.Count(letter => letter == '\n') - 1;
        return string.Concat(Enumerable.Range(0, rowCount).Select(row => $"{{\"status\":\"ok\",\"seq\":{row}}}\n"));
    }

    private sealed class OnlyHttp2 : HttpMessageHandler
    {
        public List<string> Requests { get; } = [];

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var isExact = request.VersionPolicy == HttpVersionPolicy.RequestVersionExact;
            Requests.Add(
                $"{request.RequestUri!.AbsolutePath.TrimStart('/')} {request.Version}{(isExact ? "" : " or lower")}");
            if (request.RequestUri!.AbsolutePath == "/ksql")
            {
                return Respond(HttpStatusCode.OK, Description);
            }

            if (isExact)
            {
                return Respond(HttpStatusCode.OK, """{"status":"ok","seq":0}""");
            }

            return Respond(
                HttpStatusCode.BadRequest,
                """{"@type":"generic_error","error_code":40004,"message":"This endpoint is only available when using HTTP2"}""");

            Task<HttpResponseMessage> Respond(HttpStatusCode status, string body) =>
                Task.FromResult(new HttpResponseMessage(status)
                {
                    RequestMessage = request,
                    Content = new StringContent(body, Encoding.UTF8),
                });
        }
    }
}
