using Milena.Client;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Transactions;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

/// <summary>Tests what REPEATABLE READ shows while others write.</summary>
[Trait("Set", "Full")]
[Collection(WritesInTest.Collection)]
public sealed class SnapshotTests(WritesInTest servers)
{
    private const string Columns = "id STRING PRIMARY KEY, n INT";
    private const string Begin = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1";

    [Theory]
    [InlineData("milena", true)]
    [InlineData("kafka", false)]
    public async Task Streams_and_tables_stay_as_they_were_at_the_first_query(string name, bool isFirstServer)
    {
        await servers.CreateAsync(name, Columns);
        await servers.CreateAsync($"{name}_log", "id STRING KEY, n INT", "STREAM");
        await using var reader = await TestSession.OpenAsync(isFirstServer ? servers.FirstPort : servers.SecondPort);
        await using var writer = await TestSession.OpenAsync(servers.FirstPort);
        var log = $"INSERT INTO {name}_log TABLE {name}";
        await writer.AssertAsync("6", $"INSERT INTO {name} VALUES ('a', 1), ('b', 2), ('c', 3); {log}");
        await reader.AssertAsync("[1]", Begin);
        await writer.AssertAsync(
            "6",
            $"UPDATE {name} SET n = 9 WHERE id = 'a'; DELETE FROM {name} WHERE id = 'b';"
                + $"INSERT INTO {name} VALUES ('d', 4); {log}");

        await reader.AssertAsync("[a|1 b|2 c|3]", $"TABLE {name}");
        await reader.AssertAsync("[a|1 b|2]", $"SELECT * FROM {name} WHERE id IN ('a', 'b', 'd')");
        await reader.AssertAsync("[3|6]", $"SELECT count(*), sum(n) FROM {name}_log");
        await reader.AssertAsync("[3]", $"SELECT count(*) FROM topics.{name}_log WHERE _key IS NOT NULL");
        await reader.AssertAsync("[6]", $"{log}; SELECT count(*) FROM {name}_log");
        await reader.AssertAsync("[a|2]", $"UPDATE {name} SET n = n + 1 WHERE id = 'a' RETURNING *");
        await reader.AssertAsync("40001", "COMMIT");
        await reader.AssertAsync("[a|9 c|3 d|4]", $"TABLE {name}");
        await reader.AssertAsync("25001", $"{Begin}; SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
    }

    [Fact]
    public void The_reader_of_a_transaction_leaves_no_member_to_its_default()
    {
        var members = typeof(TransactionReader).GetInterfaceMap(typeof(ITopicReader)).TargetMethods;
        Assert.DoesNotContain(members, member => member.IsPublic && member.DeclaringType != typeof(TransactionReader));
    }

    [SkippableFact]
    public async Task A_view_keeps_its_total_in_each_snapshot_and_its_warning_reaches_an_insert()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts a view on two servers");
        await using var reader = await TestSession.OpenAsync(servers.FirstPort);
        await using var writer = await TestSession.OpenAsync(servers.FirstPort);
        await writer.AssertAsync("100", """
            CREATE TABLE moving (id int PRIMARY KEY, g int); CREATE TABLE moved (g int, n bigint);
            INSERT INTO moving SELECT id, id % 10 FROM generate_series(1, 100) id;
            CREATE MATERIALIZED VIEW sizes WITH (partitions = 6) AS SELECT g, count(*) AS n FROM moving GROUP BY g;
            REFRESH MATERIALIZED VIEW sizes
            """);
        for (var round = 0; round < 40; round++)
        {
            var moving = writer.RunAsync("UPDATE moving SET g = (g * id + $1) % 10", round);
            await reader.AssertAsync("[100]", $"{Begin}; SELECT sum(n) FROM sizes");
            Assert.Equal("100", await moving);
            await reader.AssertAsync("[100]", "SELECT sum(n) FROM sizes WHERE g IN (0, 1, 2, 3, 4, 5, 6, 7, 8, 9)");
            await reader.AssertAsync("-1", "COMMIT");
        }

        await servers.First.RunAsync($"TERMINATE {(await servers.First.NodeAsync()).Engine.FindView("SIZES").Id};");
        writer.Warnings.Clear();
        await writer.RunAsync("INSERT INTO moved TABLE sizes");
        Assert.Contains("SIZES may be out of date", Assert.Single(writer.Warnings), StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_view_stays_as_it_was_and_takes_no_changes()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts a view on two servers");
        await servers.CreateAsync("stock", Columns);
        await using var reader = await TestSession.OpenAsync(servers.FirstPort);
        await using var writer = await TestSession.OpenAsync(servers.FirstPort);
        const string Refresh = "REFRESH MATERIALIZED VIEW stock_total";
        await writer.RunAsync("CREATE MATERIALIZED VIEW stock_total AS SELECT sum(n) AS n FROM stock");
        await writer.AssertAsync("2", $"INSERT INTO stock VALUES ('a', 1), ('b', 2); {Refresh}");
        await reader.AssertAsync("[1]", Begin);
        await writer.AssertAsync(
            "[10]",
            $"UPDATE stock SET id = 'c', n = 10 WHERE n = 1; DELETE FROM stock WHERE n = 2;"
                + $"{Refresh}; TABLE stock_total");
        await reader.AssertAsync("[3]", "TABLE stock_total");
        await reader.AssertAsync("42809", "DELETE FROM stock_total");
    }

    [Fact]
    public async Task Only_compaction_that_may_have_passed_the_snapshot_fails_a_read()
    {
        await servers.Client.Admin.CreateTopicAsync(
            "cleaned", partitions: 1, configs: TableChangeTests.EagerCompaction);
        await servers.CreateAsync("cleaned", Columns, properties: "VALUE_FORMAT='JSON'");
        await using var onMilena = await TestSession.OpenAsync(servers.FirstPort);
        await using var onKafka = await TestSession.OpenAsync(servers.SecondPort);
        await servers.SendAsync("cleaned", "a", """{"n":1}""");
        await onMilena.AssertAsync("[1]", Begin);
        await servers.SendAsync("cleaned", "a", """{"n":2}""");
        await servers.WhenPurgedAsync("cleaned", partitions: 1, (_, value) => value == """{"n":1}""");
        await onMilena.AssertAsync("40001", "TABLE cleaned");

        // From here on, no segment rolls. Only Milena can tell that the log's gaps are older than the snapshot.
        await servers.Client.Admin.AlterConfigAsync(ConfigResource.Topic("cleaned"), "segment.ms", "86400000");
        await onMilena.AssertAsync("[1]", $"ROLLBACK; {Begin}");
        await onKafka.AssertAsync("[a|2]", $"{Begin}; TABLE cleaned");
        await servers.SendAsync("cleaned", "b", """{"n":3}""");
        await onMilena.AssertAsync("[a|2]", "TABLE cleaned");
        await onKafka.AssertAsync("40001", "TABLE cleaned");
    }
}
