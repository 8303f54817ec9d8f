using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Milena.Cli.Sql;
using Milena.Client.Sql;
using Milena.Commands;
using Milena.Sql.Integration.Tests.ClientApi;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

/// <summary>PostgreSQL's dialect through the HTTP API, the .NET client and <c>milena sql</c>.</summary>
[Trait("Set", "Full")]
[Collection(PostgresInTest.Collection)]
public sealed class PostgresOverHttpTests(PostgresInTest server)
{
    private SqlClient Ksql => new(server.Sql.Http);

    private SqlClient Postgres => Ksql.WithDialect(SqlDialect.Postgres);

    [Theory]
    [InlineData("2000000000::int8 * 2", "BIGINT", "4000000000")]
    [InlineData("12345678901234567890123456789012345.5 + 1", "DECIMAL", "12345678901234567890123456789012346.5")]
    [InlineData("0.1::real", "DOUBLE", "0.1")]
    [InlineData("'NaN'::float8", "DOUBLE", "\"NaN\"")]
    [InlineData("'2026-05-01 12:00:00.000001'::timestamp", "TIMESTAMP", "\"2026-05-01T12:00:00.000001\"")]
    [InlineData("'2026-05-01 12:00+02'::timestamptz", "TIMESTAMP", "\"2026-05-01T10:00:00+00:00\"")]
    [InlineData("interval '36 hours'", "STRING", "\"36:00:00\"")]
    [InlineData("ARRAY[1.50, NULL]", "ARRAY<DECIMAL>", "[1.50,null]")]
    [InlineData("$${\"a\":\n1}$$::json", "JSON", "{\"a\": 1}")]
    [InlineData("'\\x01'::bytea", "BYTES", "\"AQ==\"")]
    [InlineData("NULL = 1", "BOOLEAN", "null")]
    public async Task A_value_arrives_exactly(string expression, string type, string json)
    {
        var row = await Postgres.QueryAsync(string.Concat("SELECT ", expression, " AS v")).SingleAsync();
        Assert.Equal((new SqlColumn("v", type), json), (row.Columns[0], row[0].GetRawText()));
    }

    [Fact]
    public async Task A_request_is_one_transaction()
    {
        await server.CreateStreamAsync("http_gifts", "cents INT");
        var cents = 2_000_000_000;
        var inserted = await Postgres.ExecuteAsync($"INSERT INTO http_gifts VALUES ({cents}), ({cents})");
        Assert.Equal("INSERT 0 2", Assert.Single(inserted).Message);

        await AssertFailsAsync("INSERT INTO http_gifts VALUES (1); INSERT INTO http_gifts VALUES (1 / 0)", "by zero");
        await AssertFailsAsync("BEGIN; INSERT INTO http_gifts VALUES (1)", "needs psql");
        await AssertFailsAsync("INSERT INTO http_gifts VALUES (1) RETURNING cents", "Send it to /query");
        await AssertFailsAsync("COPY http_gifts TO STDOUT", "needs psql");
        await AssertFailsAsync("SET statement_timeout = 5", "needs psql");
        await (await Postgres.OpenQueryAsync("INSERT INTO http_gifts VALUES (7) RETURNING cents")).DisposeAsync();

        const string Sum = "SELECT sum(cents) FROM http_gifts";
        Assert.Equal(4_000_000_007, await Postgres.QueryAsync<long>(Sum).SingleAsync());
        Assert.Equal(-294_967_289, await Ksql.QueryAsync<long>(Sum).SingleAsync());
        Assert.Contains(await Postgres.ListStreamsAsync(), stream => stream.Name == "HTTP_GIFTS");
    }

    [Fact]
    public async Task A_push_query_has_exact_values()
    {
        const string Query = "SELECT city, avg(id) FROM orders GROUP BY city HAVING count(*) = 1 EMIT CHANGES";
        await using var changes = await Postgres.With("auto.offset.reset", "earliest").OpenChangesAsync(Query);

        var row = await changes.FirstAsync(change => change.Get<string>("city") == "Lima");

        Assert.Equal("2.0000000000000000", row[1].GetRawText());
        Assert.Null(changes.Notice);
    }

    [Fact]
    public async Task The_shell_switches_its_dialect_and_keeps_its_settings()
    {
        using var output = new StringWriter();
        const string Script = """
            dialect
            SET TIME ZONE 'Asia/Tokyo';
            VALUES ('2026-05-01 00:00Z'::timestamptz);
            dialect ksql
            SELECT city FROM orders WHERE id = 2;
            """;
        string[] arguments = [server.Sql.Address.ToString(), "--dialect", "postgres", "--output", "csv", "-e", Script];

        await new SqlCommand().RunAsync(arguments, new Terminal(output, output));

        Assert.Equal(
            "The dialect is postgres.\nSET\ncolumn1\n2026-05-01T09:00:00+09:00\nCITY\nLima\n",
            output.ToString().ReplaceLineEndings("\n"));
    }

    [Theory]
    [InlineData("SELECT id::text FROM orders", "PostgreSQL's dialect")]
    [InlineData("SELECT a.id FROM orders a JOIN orders b ON a.id = b.id", "joins a source to itself")]
    [InlineData("SELECT id FROM orders", null)]
    public async Task A_client_of_ksqlDB_learns_that_its_push_query_runs_as_a_view(string query, string? notice)
    {
        await using var rows = await Ksql.OpenQueryAsync(string.Concat(query, " EMIT CHANGES LIMIT 0"));
        Assert.Equal(notice is null, rows.Notice is null);
        Assert.Contains(notice ?? "", rows.Notice ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_of_ksqlDB_is_warned_when_one_cast_makes_a_view()
    {
        var response = await server.Sql.RunAsync(
            "CREATE STREAM http_cast AS SELECT id::text FROM orders; DROP STREAM http_cast DELETE TOPIC;");
        Assert.Contains(
            "as a view in PostgreSQL's dialect",
            (string?)Assert.Single((JsonArray)response[0]!["warnings"]!)!["message"],
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_value_is_refused_where_it_could_end_a_quote_of_PostgreSQL()
    {
        var value = "it's";
        Assert.Equal(value, await Postgres.QueryAsync<string>($"SELECT {value} || $$$$").SingleAsync());
        await Assert.ThrowsAsync<ArgumentException>(() => Postgres.OpenQueryAsync($"SELECT $${value}$$"));
        await Assert.ThrowsAsync<ArgumentException>(() => Postgres.OpenQueryAsync($"SELECT E'{value}'"));
    }

    [Fact]
    public async Task A_server_without_the_dialect_gets_no_statement()
    {
        var paths = new List<string>();
        await using var earlier = await FakeServer.StartAsync((context, _) =>
        {
            paths.Add(context.Request.Path);
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
            return context.Response.WriteAsync("""{"error_code":40000,"message":"unknown property"}""");
        });
        using var client = new SqlClient(earlier.Address);

        await Assert.ThrowsAsync<SqlClientException>(
            () => client.WithDialect(SqlDialect.Postgres).ExecuteAsync("DROP TABLE t"));

        Assert.Equal(["/is_valid_property/milena.dialect"], paths);
    }

    private async Task AssertFailsAsync(string statements, string message)
    {
        var error = await Assert.ThrowsAsync<SqlClientException>(() => Postgres.ExecuteAsync(statements));
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }
}
