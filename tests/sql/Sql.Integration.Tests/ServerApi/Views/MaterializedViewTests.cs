using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Sql.Integration.Tests.ServerApi.Postgres;
using Milena.Support;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Views;

/// <summary>Tests materialized views, and push queries that use the view planner, over HTTP and PostgreSQL.</summary>
[Trait("Set", "Full")]
[Collection(PostgresInTest.Collection)]
public sealed class MaterializedViewTests(PostgresInTest server)
{
    [Theory]
    [InlineData(
        "exact",
        "SELECT k, avg(d) AS mean, sum(d) AS total, max(seen) + interval '1 microsecond' AS last FROM {0} GROUP BY k")]
    [InlineData(
        "types",
        "SELECT seen::timestamptz - interval '7 microseconds' AS at, seen - '2020-01-01' AS age, 'NaN'::float8 AS nan, "
            + "ARRAY[d / 3, NULL] AS parts, to_jsonb(k) AS doc, 1::smallint AS small, 'infinity'::timestamp AS never FROM {0}")]
    [InlineData("keys", "SELECT d / 3 AS third, count(*) AS n FROM {0} GROUP BY 1")]
    [InlineData("bag", "SELECT count(*) AS n FROM {0} GROUP BY seen")]
    public async Task A_view_and_a_view_of_it_have_the_types_and_values_of_the_query(string name, string query)
    {
        await server.CreateStreamAsync($"{name}_in", "k STRING, d DECIMAL(9, 2), seen TIMESTAMP");
        query = string.Format(null, query, $"{name}_in");
        await RunAsync(
            $"INSERT INTO {name}_in VALUES ('a', 1.10, '2026-01-01'), ('a', 2.25, '2026-01-02'), (NULL, NULL, NULL)");
        await RunAsync($"CREATE MATERIALIZED VIEW {name}_1 AS {query}");
        await RunAsync($"CREATE MATERIALIZED VIEW {name}_2 AS SELECT * FROM {name}_1");
        await RunAsync($"INSERT INTO {name}_in VALUES ('b', 6, '2026-01-03 00:00:00.123'), ('a', 1.10, '2026-01-01')");
        await RunAsync($"REFRESH MATERIALIZED VIEW {name}_2");

        var expected = await RunAsync(query);
        Assert.Equal(expected, await RunAsync($"SELECT * FROM {name}_1"));
        Assert.Equal(expected, await RunAsync($"SELECT * FROM {name}_2"));
        Assert.Equal(expected.Count - 1, (await server.Sql.QueryAsync($"SELECT * FROM {name}_2;")).Count);
    }

    [Fact]
    public async Task A_view_is_dropped_with_its_topic_and_created_again_from_the_beginning()
    {
        await server.CreateStreamAsync("again", "n INT");
        await RunAsync(
            "CREATE MATERIALIZED VIEW public.again_total (total) WITH (kafka_topic = 'again-out') AS SELECT count(*) FROM again WITH DATA");
        await RunAsync("REFRESH MATERIALIZED VIEW again_total");
        Assert.Equal(["total bigint", "0"], await RunAsync("SELECT * FROM again_total"));
        await RunAsync("INSERT INTO again VALUES (5), (6)");
        await RunAsync("CREATE MATERIALIZED VIEW again_copy AS SELECT * FROM again_total");

        Assert.Contains(
            "takes no INSERT",
            await GetErrorMessageAsync("INSERT INTO again_total VALUES (1)"),
            StringComparison.Ordinal);
        Assert.Equal(
            ["n integer", "0"],
            await RunAsync(
                "SELECT has_table_privilege('again_total', 'INSERT')::int + pg_relation_is_updatable('again_total', false) AS n"));
        Assert.Contains(
            "[AGAIN_COPY]", await GetErrorMessageAsync("DROP MATERIALIZED VIEW again_total"), StringComparison.Ordinal);
        await RunAsync("DROP MATERIALIZED VIEW again_copy");
        await RunAsync("DROP MATERIALIZED VIEW again_total");
        Assert.DoesNotContain(await server.Sql.Client.Admin.ListTopicsAsync(), topic => topic.Name == "again-out");
        await server.Sql.WhenAsync(
            () => server.Sql.Client.Admin.ListTopicsAsync(),
            topics => !topics.Any(topic => topic.Name.Contains("_AGAIN_", StringComparison.Ordinal)));

        const string Create =
            "CREATE MATERIALIZED VIEW again_total WITH (kafka_topic = 'again-out') AS SELECT sum(n) FROM again;";
        await server.Sql.RunAsync($"{Create} REFRESH MATERIALIZED VIEW again_total;");
        Assert.Equal(["[11]"], await server.Sql.QueryAsync("SELECT * FROM again_total;"));
        Assert.Contains(
            "Use DROP MATERIALIZED VIEW",
            await GetErrorMessageAsync("DROP TABLE again_total"),
            StringComparison.Ordinal);
        await server.Sql.RunAsync("DROP MATERIALIZED VIEW again_total; DROP STREAM again;");
        await server.CreateStreamAsync("again_other", "n INT");
        var createOnNonEmptyTopic =
            "CREATE MATERIALIZED VIEW again_total WITH (kafka_topic = 'again') AS SELECT sum(n) FROM again_other";
        Assert.Contains(
            "already has records", await GetErrorMessageAsync(createOnNonEmptyTopic), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_view_keeps_its_rows_and_the_time_zone_of_its_session()
    {
        await server.CreateStreamAsync("zoned", "n INT");
        await RunAsync("INSERT INTO zoned (rowtime, n) VALUES (date_trunc('day', now()) - interval '1 hour', 1)");
        await RunAsync(
            "SET TIME ZONE 'Asia/Tokyo'",
            "CREATE MATERIALIZED VIEW zoned_hours AS SELECT extract(hour FROM rowtime)::int AS h FROM zoned");
        await RunAsync("REFRESH MATERIALIZED VIEW zoned_hours");
        Assert.Equal(["h integer", "8"], await RunAsync("SELECT * FROM zoned_hours"));

        var described = (await server.Sql.RunAsync("DESCRIBE zoned_hours;"))[0]!["sourceDescription"]!;
        Assert.Contains(
            "zoned_hours WITH (time_zone = 'Asia/Tokyo') AS",
            (string?)described["statement"],
            StringComparison.Ordinal);
        var settings = await server.Sql.Client.Admin.DescribeConfigsAsync(ConfigResource.Topic("ZONED_HOURS"));
        Assert.Equal("-1", settings["retention.ms"].Value);
    }

    [Fact]
    public async Task HTTP_and_PostgreSQL_both_warn_of_unbounded_state_and_EXPLAIN_shows_the_warning()
    {
        const string Query = "SELECT a.id, b.city FROM orders a JOIN orders b ON a.amount = b.amount";
        var response = (await server.Sql.RunAsync($"CREATE MATERIALIZED VIEW warned AS {Query};"))[0]!;
        var warnings = response["warnings"]!.AsArray().Select(warning => (string)warning!["message"]!).ToList();
        Assert.NotEmpty(warnings);

        var notices = new List<string>();
        await using var connection = await server.Source.OpenConnectionAsync();
        connection.Notice += (_, e) =>
        {
            if (e.Notice.Severity == "WARNING")
            {
                notices.Add(e.Notice.MessageText);
            }
        };
        await RunAsync(connection, $"CREATE MATERIALIZED VIEW warned_too AS {Query}");
        Assert.Equal(warnings, notices);

        var plan = await RunAsync($"EXPLAIN {Query}");
        Assert.Contains($"Warning: {warnings[0]}", plan);
        Assert.Equal(plan, await RunAsync($"EXPLAIN CREATE MATERIALIZED VIEW explained AS {Query}"));
        Assert.Equal(plan, await RunAsync($"EXPLAIN {(string?)response["commandStatus"]!["queryId"]}"));
        Assert.DoesNotContain(await server.Sql.Client.Admin.ListTopicsAsync(), topic => topic.Name == "EXPLAINED");
        await server.Sql.RunAsync("DROP MATERIALIZED VIEW warned; DROP MATERIALIZED VIEW warned_too;");
    }

    [Fact]
    public async Task A_cursor_gets_the_current_rows_and_then_their_changes()
    {
        await server.CreateStreamAsync("followed", "k STRING");
        await RunAsync("CREATE MATERIALIZED VIEW followed_counts AS SELECT count(*) AS n FROM followed GROUP BY k");
        for (var i = 0; i < 2; i++)
        {
            await RunAsync("INSERT INTO followed VALUES ('a')", "REFRESH MATERIALIZED VIEW followed_counts");
        }

        await using var connection = await server.Source.OpenConnectionAsync();
        await RunAsync(connection, "DECLARE c CURSOR WITH HOLD FOR SELECT * FROM followed_counts EMIT CHANGES");
        Assert.Equal(["n bigint|rowdiff bigint", "2|1"], await RunAsync(connection, "FETCH 1 c"));
        await RunAsync("INSERT INTO followed VALUES ('a')");
        Assert.Equal(["n bigint|rowdiff bigint", "2|-1", "3|1"], await RunAsync(connection, "FETCH 2 c"));
    }

    [Fact]
    public async Task A_push_query_may_have_the_syntax_of_either_dialect()
    {
        const string Earliest = "SET 'auto.offset.reset' = 'earliest'";
        const string Cities = "SELECT DISTINCT city FROM (SELECT * FROM orders WHERE id < 3) EMIT CHANGES LIMIT 2";
        Assert.Equal(["Lima", "Oslo"], (await RunAsync(Earliest, Cities)).Skip(1).Select(row => row.Split('|')[0]));

        await using var connection = await server.Source.OpenConnectionAsync();
        await RunAsync(connection, Earliest);
        await using var command =
            new NpgsqlCommand("SELECT amount::numeric / 3 FROM orders WHERE id = $1 EMIT CHANGES LIMIT 1", connection);
        command.Parameters.Add(new() { Value = 2 });
        Assert.Equal(2.3333333333333333m, await command.ExecuteScalarAsync());

        var response = await server.Sql.PostAsync("/query", new JsonObject
        {
            ["ksql"] = "SELECT amount::numeric / 2 AS half FROM orders EMIT CHANGES LIMIT 1;",
            ["streamsProperties"] = new JsonObject { ["auto.offset.reset"] = "earliest" },
        });
        Assert.Equal("`HALF` DOUBLE", (string?)response.Json[0]!["header"]!["schema"]);
        Assert.Equal("[5.25]", response.Json[1]!["row"]!["columns"]!.ToJsonString());
    }

    /// <returns>The names and types of the columns, and then the rows as text, in sorted order.</returns>
    internal static async Task<List<string>> RunAsync(NpgsqlConnection connection, string statement)
    {
        await using var command = new NpgsqlCommand(statement, connection) { AllResultTypesAreUnknown = true };
        await using var reader = await command.ExecuteReaderAsync(Wait.Token());
        var columns = Enumerable.Range(0, reader.FieldCount).ToList();
        var header = string.Join(
            '|', columns.Select(column => $"{reader.GetName(column)} {reader.GetPostgresType(column).DisplayName}"));
        var rows = new List<string>();
        while (await reader.ReadAsync(Wait.Token()))
        {
            rows.Add(
                string.Join(
                    '|', columns.Select(column => reader.IsDBNull(column) ? "NULL" : reader.GetString(column))));
        }

        return [header, .. rows.Order(StringComparer.Ordinal)];
    }

    /// <returns>The result of the last statement.</returns>
    private async Task<List<string>> RunAsync(params string[] statements)
    {
        await using var connection = await server.Source.OpenConnectionAsync();
        List<string> result = [];
        foreach (var statement in statements)
        {
            result = await RunAsync(connection, statement);
        }

        return result;
    }

    private async Task<string> GetErrorMessageAsync(string statement) =>
        (await Assert.ThrowsAsync<PostgresException>(() => RunAsync(statement))).MessageText;
}
