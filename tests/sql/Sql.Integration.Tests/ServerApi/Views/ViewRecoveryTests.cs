using System.Globalization;
using Milena.Client;
using Milena.Sql.Integration.Tests.ServerApi.Postgres;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Views;

/// <summary>Views across restarts of their server, with and without their state.</summary>
[Trait("Set", "Full")]
public sealed class ViewRecoveryTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string TopThree = "SELECT game, place, points FROM "
        + "(SELECT *, row_number() OVER (PARTITION BY game ORDER BY points DESC) AS place FROM scores) s WHERE place <= 3";

    [SkippableFact]
    public async Task Psql_creates_the_top_three_of_each_group_and_follows_them_across_a_restart()
    {
        var random = new Random(64);
        var points = Enumerable.Range(0, 600).ToArray();
        random.Shuffle(points);
        for (var start = 0; start < 2; start++)
        {
            await using var sql = await SqlInTest.StartAsync(broker, "top_");
            var port = sql.ListenForPostgres();
            if (start == 0)
            {
                var created = await PostgresInTest.PsqlAsync(port, $"""
                    CREATE STREAM scores (game INT, points INT) WITH (KAFKA_TOPIC='scores', VALUE_FORMAT='JSON', PARTITIONS=3);
                    CREATE MATERIALIZED VIEW best AS {TopThree};
                    """);
                Assert.EndsWith("CREATE MATERIALIZED VIEW", created, StringComparison.Ordinal);
            }

            // stdbuf makes psql line-buffered. Otherwise psql would hold back the rows of COPY.
            using var psql = new RunningProgram(
                "stdbuf", "-oL", "psql", "-X", "-c", "COPY (SELECT * FROM best EMIT CHANGES) TO STDOUT",
                $"postgresql://postgres@127.0.0.1:{port}");
            var written = points[..(300 * (start + 1))];
            await Task.WhenAll(written[^300..].Select(score =>
                sql.Client.SendAsync("scores", $"{score}", $$"""{"game":{{score % 5}},"points":{{score}}}""")
                    .AsTask()));

            var expected = written.GroupBy(score => score % 5)
                .SelectMany(
                    game => game.OrderDescending()
                        .Take(3)
                        .Select((score, index) => $"{game.Key}\t{index + 1}\t{score}"))
                .ToHashSet();
            psql.AwaitOutput(() => expected.SetEquals(ApplyChanges(psql.Output)));
            Assert.Equal(
                await PostgresInTest.PsqlAsync(port, $"{TopThree} ORDER BY 1, 2;"),
                await PostgresInTest.PsqlAsync(
                    port, "\\set QUIET on\nREFRESH MATERIALIZED VIEW best; SELECT * FROM best ORDER BY 1, 2;"));
        }
    }

    [Fact]
    public async Task A_view_from_a_queries_file_resumes_after_a_restart_but_fails_after_an_edit()
    {
        var file = Path.GetTempFileName();
        try
        {
            foreach (var (start, call) in new[] { "count", "count", "sum" }.Index())
            {
                await File.WriteAllTextAsync(file, $"""
                    CREATE STREAM s (k INT) WITH (KAFKA_TOPIC='filed_in', VALUE_FORMAT='JSON', PARTITIONS=1);
                    CREATE MATERIALIZED VIEW v WITH (kafka_topic = 'filed_out') AS SELECT {call}(k) AS n FROM s;
                    """);
                await using var sql =
                    await SqlInTest.StartAsync(broker, "filed_", SqlInTest.Defaults with { QueriesFile = file });
                var node = await sql.NodeAsync();
                if (call == "sum")
                {
                    var failures = await sql.WhenAsync(() => Task.FromResult(node.Failures), found => found.Count > 0);
                    Assert.Contains(
                        "its topic has rows", failures.Values.Single().ErrorMessage, StringComparison.Ordinal);
                    break;
                }

                await sql.RunAsync("INSERT INTO s VALUES (7); REFRESH MATERIALIZED VIEW v;");
                Assert.Equal([$"[{start + 1}]"], await sql.QueryAsync("SELECT * FROM v;"));
            }
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task A_view_from_a_queries_file_that_release_0_4_has_started_stops_and_names_its_group()
    {
        // That release has given the view this id.
        const string Id = "CTAS_V_1_E48288D6";
        await broker.Client.Admin.CreateTopicAsync("earlier_in", 12);
        var offsets = new Dictionary<Model.TopicPartition, CommittedOffset> { [new("earlier_in", 0)] = new(0, "") };
        await broker.Client.Admin.AlterGroupOffsetsAsync($"_confluent-ksql-earlier_query_{Id}", offsets);
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, """
                CREATE TABLE t (id INT PRIMARY KEY, g INT, n INT) WITH (KAFKA_TOPIC='earlier_in', VALUE_FORMAT='JSON');
                CREATE MATERIALIZED VIEW v WITH (kafka_topic = 'earlier') AS SELECT g, sum(n) AS n FROM t GROUP BY g;
                """);
            await using var sql =
                await SqlInTest.StartAsync(broker, "earlier_", SqlInTest.Defaults with { QueriesFile = file });
            var node = await sql.NodeAsync();

            var failures = await sql.WhenAsync(() => Task.FromResult(node.Failures), found => found.Count > 0);
            Assert.Contains(
                $"delete the topic earlier and the group _confluent-ksql-earlier_query_{Id}",
                failures[Id].ErrorMessage,
                StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>
    /// The rows that a client has after these changes, whether they are upserts by game and place, or have ROWDIFF.
    /// </summary>
    private static IEnumerable<string> ApplyChanges(string changes)
    {
        var rows = changes.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split('\t')).ToList();
        var hasRowDiff = rows is [{ Length: 4 }, ..];
        if (!hasRowDiff)
        {
            return rows.GroupBy(row => (row[0], row[1])).Select(versions => string.Join('\t', versions.Last()));
        }

        return rows.GroupBy(row => string.Join('\t', row[..3]))
            .Where(row => row.Sum(change => int.Parse(change[3], CultureInfo.InvariantCulture)) > 0)
            .Select(row => row.Key);
    }
}
