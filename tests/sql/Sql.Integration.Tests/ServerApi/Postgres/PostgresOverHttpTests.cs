using System.Text.Json.Nodes;
using Milena.Cli.Sql;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Commands;
using Milena.Operations.Sql;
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
    public async Task The_console_defines_and_changes_tables_and_its_export_changes_nothing()
    {
        var session = new SqlSession(Ksql) { Dialect = SqlDialect.Postgres };
        const string Script = """
            CREATE SCHEMA http;
            SET search_path = http;
            CREATE TABLE t (id int PRIMARY KEY, n int DEFAULT 0, note text);
            INSERT INTO t (id) VALUES (9);
            TRUNCATE t;
            INSERT INTO t (id) VALUES (1), (2), (3);
            INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET n = 10;
            DELETE FROM t WHERE id = 2;
            WITH gone AS (SELECT 3 AS id) DELETE FROM t WHERE id IN (SELECT id FROM gone);
            ALTER TABLE t RENAME TO u;
            CREATE VIEW v AS SELECT n FROM u;
            WITH one AS (SELECT 1) UPDATE u SET n = n + 1 RETURNING repeat('x', 5000);
            """;

        await session.RunAsync(Script, default);

        Assert.All(session.Runs, run => Assert.Null(run.Output.Failure));
        await session.Runs[0].ExportAsync(Stream.Null, ResultFormat.Csv, default);
        Assert.Equal(11, await Postgres.QueryAsync<int>("SELECT n FROM http.v").SingleAsync());
        await AssertFailsAsync("COPY http.u FROM STDIN", "COPY needs psql");
        await AssertFailsAsync("DROP VIEW http.v; SELECT 1", "Send it to /query");
        await Postgres.ExecuteAsync("BEGIN; DROP VIEW http.v; DROP SCHEMA http CASCADE; COMMIT");
    }

    [Fact]
    public async Task Readers_and_writers_learn_that_a_view_has_dropped_a_record()
    {
        const string Warning = "HTTP_TOTAL may be wrong";
        await server.CreateStreamAsync("http_numbers", "n INT");
        await server.Sql.Client.SendAsync<string, string>("http_numbers", "key", """{"n":"many"}""");
        var created = await Postgres.ExecuteAsync("""
            CREATE TABLE http_total AS SELECT count(n) FROM http_numbers;
            CREATE STREAM http_copies (n BIGINT) WITH (KAFKA_TOPIC='http_copies', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO http_copies TABLE http_total
            """);

        Assert.Contains(Warning, created[0].Json.GetProperty("warnings").ToString(), StringComparison.Ordinal);
        Assert.Contains(Warning, created[2].Json.GetProperty("warnings").ToString(), StringComparison.Ordinal);
        string[] queries =
        [
            "TABLE http_total",
            "SELECT * FROM http_total EMIT CHANGES LIMIT 1",
            "INSERT INTO http_copies TABLE http_total RETURNING n",
        ];
        foreach (var query in queries)
        {
            await using var rows = await Postgres.OpenQueryAsync(query);
            Assert.Single(await rows.ToListAsync());
            Assert.Contains(Warning, rows.Warning, StringComparison.Ordinal);
        }

        var summary = await Postgres.QueryAsync("SHOW QUERIES")
            .SingleAsync(row => row.Get<string>("name") == "http_total");
        Assert.Equal(1, summary.Get<long>("dropped_records"));
        Assert.Equal("queries", Assert.Single(await Postgres.ExecuteAsync("SHOW QUERIES")).Type);
        await Postgres.ExecuteAsync("DROP TABLE http_total");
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

    private async Task AssertFailsAsync(string statements, string message)
    {
        var error = await Assert.ThrowsAsync<SqlClientException>(() => Postgres.ExecuteAsync(statements));
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }
}
