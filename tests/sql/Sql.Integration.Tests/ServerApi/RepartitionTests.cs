namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Verifies that equal keys join even if their formats place them in different partitions.</summary>
[Trait("Set", "Full")]
public sealed class RepartitionTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const int Count = 20;

    [Theory]
    [InlineData("KAFKA", "KAFKA")]
    [InlineData("JSON", "KAFKA")]
    [InlineData("KAFKA", "JSON")]
    [InlineData("AVRO", "DELIMITED")]
    [InlineData("DELIMITED", "AVRO")]
    public async Task Keys_in_different_formats_join(string left, string right)
    {
        await using var sql = await SqlInTest.StartAsync(broker, $"join_{left}_{right}");
        string Create(string kind, string name, string format) =>
            $"CREATE {kind} {name} (id INT {(kind == "TABLE" ? "PRIMARY " : "")}KEY, v{name} INT) WITH (KAFKA_TOPIC='{name}_{left}_{right}', KEY_FORMAT='{format}', VALUE_FORMAT='JSON', PARTITIONS=4);";
        await sql.RunAsync(Create("TABLE", "a", left) + Create("TABLE", "b", right) + Create("STREAM", "s", left));
        // Each row of b matches one row of a by a's key, and another by a's value. The values of b sum to 1900.
        await sql.RunAsync(
            string.Concat(
                Enumerable.Range(0, Count)
                    .Select(
                        i => $"INSERT INTO b VALUES ({i}, {i * 10});INSERT INTO a VALUES ({i}, {(i + 7) % Count});")));
        // Half of the stream is there before its query begins.
        string Insert(int from) =>
            string.Concat(Enumerable.Range(from, Count / 2).Select(i => $"INSERT INTO s VALUES ({i}, {i});"));
        await sql.RunAsync(Insert(0));
        await sql.RunAsync(
            $"""
            SET 'auto.offset.reset' = 'earliest';
            SET 'ksql.output.topic.name.prefix' = '{left}_{right}_';
            CREATE TABLE by_key AS SELECT a.id AS id, va, vb FROM a JOIN b ON a.id = b.id;
            CREATE TABLE by_value AS SELECT a.id AS id, va, vb FROM a JOIN b ON va = b.id;
            CREATE STREAM seen AS SELECT s.id AS id, vs, vb FROM s JOIN b ON s.id = b.id;
            """);
        await sql.WhenRowsAsync("SELECT COUNT(*) AS n, SUM(vb) AS total FROM by_key;", $"[{Count},1900]");
        await sql.WhenRowsAsync("SELECT COUNT(*) AS n, SUM(vb - va * 10) AS difference FROM by_value;", $"[{Count},0]");
        await sql.RunAsync(Insert(Count / 2));
        await sql.WhenRowsAsync("SELECT COUNT(*) AS n, SUM(vb) AS total FROM seen;", $"[{Count},1900]");
    }

    [Theory]
    [InlineData("at_least_once")]
    [InlineData("exactly_once_v2")]
    public async Task A_stream_does_not_overtake_the_rows_of_a_repartitioned_table(string guarantee)
    {
        await using var sql = await SqlInTest.StartAsync(broker, $"overtake_{guarantee}");
        await sql.RunAsync(
            $"""
            SET 'processing.guarantee' = '{guarantee}';
            SET 'commit.interval.ms' = '200';
            SET 'ksql.output.topic.name.prefix' = '{guarantee}_';
            CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t_{guarantee}', FORMAT='AVRO', PARTITIONS=4);
            CREATE STREAM s (id INT KEY, n INT) WITH (KAFKA_TOPIC='s_{guarantee}', FORMAT='JSON', PARTITIONS=4);
            CREATE STREAM seen AS SELECT s.id AS id, n, v FROM s LEFT JOIN t ON s.id = t.id;
            """);

        await sql.RunAsync(string.Concat(Enumerable.Range(0, Count).Select(
            i => $"INSERT INTO t VALUES ({i}, {i}); INSERT INTO s VALUES ({i}, {i});")));
        await sql.WhenRowsAsync("SELECT COUNT(*) AS n FROM seen;", $"[{Count}]");
        Assert.Equal([$"[{Count}]"], await sql.QueryAsync("SELECT COUNT(*) AS n FROM seen WHERE n = v;"));
    }
}
