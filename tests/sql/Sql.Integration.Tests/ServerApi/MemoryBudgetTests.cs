using System.Text.Json.Nodes;
using Dapper;
using Milena.Client;
using Milena.Platform;
using Milena.Sql.Integration.Tests.ServerApi.Postgres;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Tests SQL under a small memory budget. SQLSTATE 53200 is out_of_memory.</summary>
[Trait("Set", "Full")]
public sealed class MemoryBudgetTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private readonly ServiceMemory _memory = new(8 << 20);

    [SkippableFact]
    public async Task A_session_survives_a_message_and_a_row_above_the_budget()
    {
        await using var sql =
            await SqlInTest.StartAsync(broker, "budget-wire", SqlInTest.Defaults with { Memory = _memory });
        var script = $"SELECT '{new string('x', 4 << 20)}';\nSELECT x, x, x, x, x, x, x FROM repeat('x', 500000) x;\nSELECT 'alive';";
        Assert.Matches("(?s)53200.*53200.*alive", await PostgresInTest.PsqlAsync(sql.ListenForPostgres(), script));
    }

    [Fact]
    public async Task Cursors_and_prepared_statements_hold_their_memory_and_can_be_closed_while_the_budget_is_full()
    {
        await using var sql =
            await SqlInTest.StartAsync(broker, "budget-session", SqlInTest.Defaults with { Memory = _memory });
        await using var connection = await ConnectAsync(sql);

        await connection.ExecuteAsync(
            "DECLARE kept CURSOR WITH HOLD FOR SELECT length(repeat('x', 1500000)) FROM generate_series(1, 9)");
        await connection.ExecuteAsync("FETCH 1 FROM kept");
        await connection.ExecuteAsync($"PREPARE large AS SELECT '{new string('x', 100_000)}'");
        Assert.InRange(_memory.ReservedBytes, 3_200_000, _memory.MaxBytes);

        _memory.MaxBytes = 1;
        await connection.ExecuteAsync("CLOSE kept");
        Assert.NotEqual(0, _memory.ReservedBytes);
        await connection.ExecuteAsync("DEALLOCATE large");
        Assert.Equal(0, _memory.ReservedBytes);
    }

    [Theory]
    [InlineData("plain", "")]
    [InlineData("windowed", "WINDOW TUMBLING (SIZE 1 DAY)")]
    public async Task State_above_the_budget_ends_a_push_query_but_no_persistent_query(string name, string window)
    {
        await using var sql =
            await SqlInTest.StartAsync(broker, $"budget-{name}", SqlInTest.Defaults with { Memory = _memory });
        await sql.RunAsync(
            $"CREATE STREAM s (id INT KEY, n INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=1);");
        await sql.RunAsync(
            string.Concat(Enumerable.Range(1, 200).Select(id => $"INSERT INTO s VALUES ({id}, 50000);")));
        var query = $"SELECT id, LEN(MAX(LPAD('x', n, 'x'))) AS n FROM s {window} GROUP BY id EMIT CHANGES";

        var response = await sql.PostAsync(
            "/query", new JsonObject { ["ksql"] = $"{query} LIMIT 200;", ["streamsProperties"] = Earliest() });
        Assert.Contains(ServiceMemory.Setting, response.Text, StringComparison.Ordinal);

        await sql.RunAsync($"CREATE TABLE t WITH (KAFKA_TOPIC='{name}-results') AS {query};", Earliest());
        await sql.WhenCommittedAsync();
        Assert.Equal(["[200]"], await sql.QueryAsync("SELECT COUNT(*) FROM t WHERE n = 50000;"));
    }

    [Theory]
    [InlineData("stream", "", "")]
    [InlineData("table", "SUM", "GROUP BY id")]
    public async Task A_persistent_query_that_restarts_for_lack_of_memory_repeats_no_result(
        string kind, string function, string grouping)
    {
        await using var sql = await StartWithStreamAsync($"restart-{kind}");
        await sql.RunAsync(
            "INSERT INTO s (id, n) VALUES (1, 1); INSERT INTO s (id, n) VALUES (2, 2); INSERT INTO s (id, n) VALUES (3, 100000);");
        var value = $"{function}(LEN(ARRAY_JOIN(GENERATE_SERIES(1, n), LPAD('x', n * 30, 'x'))))";
        await sql.RunAsync(
            $"CREATE {kind} r WITH (KAFKA_TOPIC='once-{kind}') AS SELECT id, {value} AS v FROM s {grouping};",
            Earliest());

        var node = await sql.NodeAsync();
        var failures = node.Failures.Values.ToHashSet();
        await sql.WhenAsync(CountFailuresAsync, count => count >= 3);
        Assert.Equal(2, (await sql.Client.Admin.ListOffsetsAsync($"once-{kind}", OffsetSpec.Latest))[0].Offset);

        Task<int> CountFailuresAsync()
        {
            failures.UnionWith(node.Failures.Values);
            return Task.FromResult(failures.Count);
        }
    }

    [SkippableFact]
    public async Task A_cursor_does_not_skip_a_row_that_it_could_not_send()
    {
        await using var sql = await StartWithStreamAsync("gap");
        const string Script = """
            DECLARE kept CURSOR WITH HOLD FOR SELECT repeat('x', n) FROM unnest(ARRAY[1, 1500000, 3]) n;
            FETCH 2 FROM kept;
            FETCH 2 FROM kept;
            CLOSE kept;
            """;
        Assert.Matches("(?s)53200.*53200.*CLOSE", await PostgresInTest.PsqlAsync(sql.ListenForPostgres(), Script));
        Assert.Equal(0, _memory.ReservedBytes);
    }

    [Fact]
    public async Task Repeated_scans_of_a_table_release_their_memory()
    {
        await using var sql = await StartWithStreamAsync("scanned");
        await sql.RunAsync(
            "CREATE TABLE latest (id INT PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='scanned', VALUE_FORMAT='JSON');");
        await using var connection = await ConnectAsync(sql);
        await connection.ExecuteAsync("INSERT INTO latest SELECT n, n FROM generate_series(1, 2000) n");
        _memory.MaxBytes = 3 << 20;
        var scans = string.Join(" UNION ALL ", Enumerable.Repeat("SELECT max(n) FROM latest", 30));
        Assert.Equal(Enumerable.Repeat(2000, 30), await connection.QueryAsync<int>(scans));
    }

    [Fact]
    public async Task A_short_prepared_statement_holds_little_memory()
    {
        _memory.MaxBytes = 256 << 20;
        await using var sql = await StartWithStreamAsync("prepared");
        await using var connection = await ConnectAsync(sql);
        await connection.ExecuteAsync("PREPARE small AS SELECT 1");
        await connection.ExecuteAsync("SELECT 1");
        Assert.InRange(_memory.ReservedBytes, 1, 4 << 10);
    }

    [Theory]
    [InlineData("sorted", "SELECT repeat('x', 20000 + n) FROM generate_series(1, 1000) n ORDER BY 1")]
    [InlineData("inserted", "INSERT INTO s (id, t) SELECT n, repeat('x', 100000) FROM generate_series(1, 200) n")]
    public async Task A_statement_that_fills_the_budget_itself_writes_nothing_and_is_not_advised_to_retry(
        string name, string statement)
    {
        await using var sql = await StartWithStreamAsync(name);
        await using var connection = await ConnectAsync(sql);
        using var other = _memory.Open("Other work");
        other.Grow(1 << 20);
        var error = await Assert.ThrowsAsync<PostgresException>(() => connection.ExecuteAsync(statement));
        Assert.Equal("53200", error.SqlState);
        Assert.DoesNotContain("Retry", error.Message, StringComparison.Ordinal);
        Assert.Empty(await sql.QueryAsync("SELECT id FROM s;"));
    }

    [Fact]
    public async Task A_request_gets_status_503_only_if_retrying_is_safe_and_can_succeed()
    {
        const string Large = "INSERT INTO s (id, t) VALUES (2, LPAD('x', 100000, 'x'));";
        await using var sql = await StartWithStreamAsync("busy");
        using (var other = _memory.Open("Other work"))
        {
            other.Grow(_memory.MaxBytes);
            await sql.AssertRejectedAsync(Large, 50300);
            await sql.AssertRejectedAsync("INSERT INTO s (id, t) VALUES (3, LPAD('x', 9000000, 'x'));", 40001);
            var partial = await sql.AssertRejectedAsync($"INSERT INTO s (id) VALUES (1); {Large}", 40001);
            Assert.Contains("Begin at statement 2", (string?)partial["message"], StringComparison.Ordinal);
            Assert.Equal(
                503, (await sql.PostAsync("/query", new JsonObject { ["ksql"] = "SELECT id FROM s;" })).Status);
            Assert.Equal(
                503,
                (await sql.PostAsync("/query", new JsonObject { ["ksql"] = "SELECT id FROM s EMIT CHANGES;" })).Status);
        }

        await sql.RunAsync(Large);
        Assert.Equal(["[1]", "[2]"], await sql.QueryAsync("SELECT id FROM s;"));
    }

    [Theory]
    [InlineData("parsed", "[", "{},", "{}]")]
    [InlineData("encoded", "\"", "ää", "\"")]
    public async Task An_insert_stream_stops_at_a_row_that_exceeds_the_budget(
        string name, string start, string item, string end)
    {
        await using var sql = await StartWithStreamAsync(name);
        _memory.MaxBytes = 1;
        var body = $$"""
            {"target":"s"}
            {"id":1}
            {"id":2,"t":{{start}}{{string.Concat(Enumerable.Repeat(item, 600))}}{{end}}}
            {"id":3}

            """;
        Assert.Contains(
            ServiceMemory.Setting,
            (await sql.SendAsync(HttpMethod.Post, "/inserts-stream", body)).Text,
            StringComparison.Ordinal);
        _memory.MaxBytes = 8 << 20;
        await sql.RunAsync("INSERT INTO s (id) VALUES (4);");
        Assert.Equal(["[1]", "[4]"], await sql.QueryAsync("SELECT id FROM s;"));
    }

    [Fact]
    public async Task Stored_statements_are_replayed_and_run_without_any_budget()
    {
        await using (var first = await StartWithStreamAsync("replayed"))
        {
            await first.RunAsync(
                $"CREATE STREAM replayed_out AS SELECT id, LEN(UCASE(t + '{new string('x', 50_000)}')) AS n FROM s;",
                Earliest());
        }

        _memory.MaxBytes = 1;
        await using var sql =
            await SqlInTest.StartAsync(broker, "budget-replayed", SqlInTest.Defaults with { Memory = _memory });
        await sql.RunAsync("INSERT INTO s (id, t) VALUES (1, 'x');");
        await sql.WhenCommittedAsync();
        _memory.MaxBytes = 8 << 20;
        Assert.Equal(["[50001]"], await sql.QueryAsync("SELECT n FROM replayed_out;"));
    }

    private static JsonObject Earliest() => new() { ["auto.offset.reset"] = "earliest" };

    private static async Task<NpgsqlConnection> ConnectAsync(SqlInTest sql)
    {
        var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={sql.ListenForPostgres()};Username=a;Timeout=180;Command Timeout=180;Pooling=false;GSS Encryption Mode=Disable");
        await connection.OpenAsync();
        return connection;
    }

    private async Task<SqlInTest> StartWithStreamAsync(string name)
    {
        var options = SqlInTest.Defaults with { Memory = _memory, MinRetryBackoff = TimeSpan.FromMilliseconds(100) };
        var sql = await SqlInTest.StartAsync(broker, $"budget-{name}", options);
        await sql.RunAsync(
            $"CREATE STREAM s (id INT KEY, n INT, t STRING) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=1);");
        return sql;
    }
}
