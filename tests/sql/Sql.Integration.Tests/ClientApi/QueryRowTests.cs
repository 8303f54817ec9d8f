using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Client.Sql;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ClientApi;

public sealed class QueryRowTests
{
    private const string Widgets = """
        {"queryId":"q1","columnNames":["ID","WEIGHT_G","PRICE","COLOUR","MADE","DAY","HOUR","TAGS","SIZES","MAKER","PHOTO"],"columnTypes":["STRING","BIGINT","DECIMAL(6, 2)","STRING","TIMESTAMP","DATE","TIME","ARRAY<STRING>","MAP<STRING, INTEGER>","STRUCT<`NAME` STRING, `BUILT_IN` INTEGER>","BYTES"]}
        ["a",120,2.50,"RED","2024-02-29T12:30:00.250","2024-02-29","12:30",["new","small"],{"small_one":1},{"NAME":"Ann","BUILT_IN":1999},"AQI="]

        ["b",9007199254740993,null,null,null,null,null,null,null,null,null]
        """;

    private enum Colour
    {
        Red,
        Green,
    }

    [Fact]
    public async Task Values_are_read_as_the_type_that_is_asked_for()
    {
        await using var server = await FakeServer.StartAsync(Widgets);
        using var sql = new SqlClient(server.Address);
        var rows = await sql.QueryAsync("SELECT * FROM widgets").ToListAsync();
        Assert.Equal(2, rows.Count);
        Assert.Equal(120, rows[0].Get<long>("weight_g"));
        Assert.Equal(120, rows[0].Get<int>(1));
        Assert.Equal("2.50", rows[0].Get<string>("PRICE"));
        Assert.Equal(2.50m, rows[0].Get<decimal>("PRICE"));
        Assert.Equal(Colour.Red, rows[0].Get<Colour>("COLOUR"));
        Assert.Equal(
            new DateTimeOffset(2024, 2, 29, 12, 30, 0, 250, TimeSpan.Zero), rows[0].Get<DateTimeOffset>("MADE"));
        Assert.Equal((DateTimeKind.Utc, 12), (rows[0].Get<DateTime>("MADE").Kind, rows[0].Get<DateTime>("MADE").Hour));
        Assert.Equal(new DateOnly(2024, 2, 29), rows[0].Get<DateOnly>("DAY"));
        Assert.Equal(new TimeOnly(12, 30), rows[0].Get<TimeOnly>("HOUR"));
        Assert.Equal(["new", "small"], rows[0].Get<string[]>("TAGS"));
        Assert.Equal(1, rows[0].Get<Dictionary<string, int>>("SIZES")["small_one"]);
        Assert.Equal(new Maker("Ann", 1999), rows[0].Get<Maker>("MAKER"));
        Assert.Equal([1, 2], rows[0].Get<byte[]>("PHOTO"));
        Assert.Equal(9007199254740993, rows[1].Get<long>("WEIGHT_G"));
        Assert.Null(rows[1].Get<decimal?>("PRICE"));
        Assert.Null(rows[1].Get<string>("COLOUR"));
        Assert.Equal(JsonValueKind.Null, rows[1][3].ValueKind);
    }

    [Fact]
    public async Task Rows_become_objects_by_the_names_of_their_properties()
    {
        await using var server = await FakeServer.StartAsync(Widgets);
        using var sql = new SqlClient(server.Address);
        var widgets = await sql.QueryAsync<Widget>("SELECT * FROM widgets").ToListAsync();
        Assert.Equal(new Widget("a", 120, 2.50m, new Maker("Ann", 1999)) { Colour = "RED" }, widgets[0]);
        Assert.Equal(new Widget("b", 9007199254740993, null, null), widgets[1]);
    }

    [Fact]
    public async Task A_row_of_one_column_becomes_its_value()
    {
        await using var server = await FakeServer.StartAsync("""
            {"queryId":null,"columnNames":["KSQL_COL_0"],"columnTypes":["BIGINT"]}
            [7]
            """);
        using var sql = new SqlClient(server.Address);
        Assert.Equal(7, await sql.QueryAsync<long>("SELECT COUNT(*) FROM widgets").SingleAsync());
    }

    [Fact]
    public async Task Conversion_errors_name_the_column()
    {
        await using var server = await FakeServer.StartAsync(Widgets);
        using var sql = new SqlClient(server.Address);
        var row = await sql.QueryAsync("SELECT * FROM widgets").LastAsync();
        Assert.Contains(
            "PRICE is null",
            Assert.Throws<InvalidCastException>(() => row.Get<decimal>("PRICE")).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "ID of type STRING",
            Assert.Throws<InvalidCastException>(() => row.Get<long>("ID")).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "no column WEIGHT among ID, WEIGHT_G",
            Assert.Throws<ArgumentException>(() => row.Get<long>("WEIGHT")).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "no property for any",
            Assert.Throws<InvalidCastException>(() => row.To<Stranger>()).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "11 columns", Assert.Throws<InvalidCastException>(() => row.To<long>()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Settings_and_the_statement_reach_the_server()
    {
        await using var server = await FakeServer.StartAsync(Widgets);
        using var sql = new SqlClient(server.Address);
        await sql.With("auto.offset.reset", "earliest")
            .QueryAsync($"SELECT * FROM widgets WHERE colour = {"RED"}")
            .FirstAsync();
        var request =
            JsonDocument.Parse(server.Requests.First(request => request.Path == "/query-stream").Body).RootElement;
        Assert.Equal("SELECT * FROM widgets WHERE colour = 'RED';", request.GetProperty("sql").GetString());
        Assert.Equal("earliest", request.GetProperty("properties").GetProperty("auto.offset.reset").GetString());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Abandoning_a_query_closes_it_on_the_server(bool byCancellation)
    {
        var hasEnded = new TaskCompletionSource();
        await using var server = await FakeServer.StartAsync(async (context, body) =>
        {
            if (context.Request.Path == "/close-query")
            {
                Assert.Contains("q7", body, StringComparison.Ordinal);
                return;
            }

            await context.Response.WriteAsync(
                """{"queryId":"q7","columnNames":["A"],"columnTypes":["INTEGER"]}""" + "\n[1]\n");
            context.RequestAborted.Register(hasEnded.SetResult);
            await hasEnded.Task;
        });
        using var sql = new SqlClient(server.Address) { CloseTimeout = Wait.Timeout };
        using var stop = new CancellationTokenSource();
        var read = async () =>
        {
            await foreach (var row in sql.QueryAsync("SELECT a FROM s EMIT CHANGES", stop.Token))
            {
                Assert.Equal(1, row.Get<int>("A"));
                if (!byCancellation)
                {
                    break;
                }

                await stop.CancelAsync();
            }
        };
        if (byCancellation)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(read);
        }
        else
        {
            await read();
        }

        await hasEnded.Task.InTime();
        await server.WhenRequestedAsync("/close-query");
    }

    [Fact]
    public async Task A_query_that_fails_midway_yields_its_rows_and_then_throws()
    {
        await using var server = await FakeServer.StartAsync("""
            {"queryId":"q1","columnNames":["A"],"columnTypes":["INTEGER"]}
            [1]
            {"@type":"generic_error","error_code":50000,"message":"The topic is gone"}
            """);
        using var sql = new SqlClient(server.Address);
        var rows = new List<SqlRow>();
        var error = await Assert.ThrowsAsync<SqlClientException>(async () =>
        {
            await foreach (var row in sql.QueryAsync("SELECT a FROM s EMIT CHANGES"))
            {
                rows.Add(row);
            }
        });
        Assert.Single(rows);
        Assert.Equal((50000, "The topic is gone"), (error.ErrorCode, error.Message));
    }

    [Fact]
    public async Task Records_of_a_topic_are_printed_as_lines()
    {
        await using var server =
            await FakeServer.StartAsync("Key format: KAFKA_STRING\n\nrowtime: 1, key: ä, value: 2\n");
        using var sql = new SqlClient(server.Address);
        Assert.Equal(
            ["Key format: KAFKA_STRING", "rowtime: 1, key: ä, value: 2"],
            await sql.PrintAsync("PRINT 'widgets' FROM BEGINNING LIMIT 1").ToListAsync());
    }

    private sealed record Maker(string Name, int BuiltIn);

    private sealed record Widget(string Id, long WeightG, decimal? Price, Maker? Maker)
    {
        public string? Colour { get; init; }
    }

    private sealed record Stranger(string Street);
}
