using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Schemas;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>A query that stops at a record and tries again does not write earlier rows again.</summary>
[Trait("Set", "Full")]
public sealed class QueryRetryTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const int KeyCount = 20;

    /// <summary>The results' schema, which cannot hold any other <c>MARK</c> than <c>OK</c>.</summary>
    private const string ResultSchema = """
        {"type":"record","name":"Result","fields":[{"name":"MARK","type":{"type":"enum","name":"Mark","symbols":["OK"]}},{"name":"N","type":"long"}]}
        """;

    public static TheoryData<string, int> Runs()
    {
        var runs = new TheoryData<string, int>();
        foreach (var seed in TestProfile.Seeds(usual: 1, nightly: 20))
        {
            runs.Add(seed % 2 == 1 ? "at_least_once" : "exactly_once_v2", seed);
        }

        return runs;
    }

    /// <remarks>
    /// The bad record increments the count before writing its result fails. After the record is skipped, the count
    /// must not include it.
    /// </remarks>
    [Theory]
    [MemberData(nameof(Runs))]
    public async Task Each_row_is_written_once_and_the_state_lacks_the_failed_record(string guarantee, int seed)
    {
        var name = $"{guarantee}{seed}";
        await using var sql = await StartAsync(name, partitions: 3);
        var random = new Random(seed);
        var keys = Enumerable.Range(0, 2000).Select(_ => random.Next(KeyCount)).ToList();
        var badAt = random.Next(keys.Count);
        var values = keys.Select(
            (key, index) => (Key: key, Value: index == badAt ? """{"mark":"BAD"}""" : """{"mark":"OK"}"""));
        var positions = await Task.WhenAll(
            values.Select(async record => await sql.Client.SendAsync(name, record.Key, record.Value)));
        var query = await CreateQueryAsync(
            sql,
            name,
            "TABLE",
            "id, LATEST_BY_OFFSET(mark) AS mark, COUNT(*) AS n FROM marks GROUP BY id",
            ("processing.guarantee", guarantee));
        await WhenFailedAsync(sql, query, attempts: 3);

        // Skip the bad record by moving the group's offset past it.
        await sql.RunAsync($"PAUSE {query};");
        var group = (string)(await sql.RunAsync($"EXPLAIN {query};"))[0]!["queryDescription"]!["consumerGroupId"]!;
        var offsetAfterBadRecord = new Dictionary<TopicPartition, long>
        {
            [new(name, positions[badAt].Partition)] = positions[badAt].Offset + 1,
        };
        await Wait.WhenAsync(
            broker.NextChange,
            () => sql.Client.Admin.AlterGroupOffsetsAsync(group, offsetAfterBadRecord),
            result => result.Errors.Count == 0);
        await sql.RunAsync($"RESUME {query};");
        await sql.WhenCommittedAsync();

        keys.RemoveAt(badAt);
        var expected = keys.CountBy(key => key)
            .SelectMany(key => Enumerable.Range(1, key.Value).Select(count => $"[{key.Key},{count}]"));
        var last =
            await sql.WhenAsync(() => sql.QueryAsync("SELECT id, n FROM written;"), rows => rows.Count >= keys.Count);
        Assert.Equal(expected.Order(StringComparer.Ordinal), last.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(
        "exploded", "STREAM", "id, EXPLODE(SPLIT(mark, ' ')) AS mark, ROWOFFSET AS n FROM marks", "OK OK BAD", 4)]
    [InlineData(
        "closed",
        "TABLE",
        "id, LATEST_BY_OFFSET(mark) AS mark, COUNT(*) AS n FROM marks WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY id "
            + "EMIT FINAL", "BAD", 2)]
    [InlineData(
        "regrouped",
        "TABLE",
        "id + 1 AS k, LATEST_BY_OFFSET(mark) AS mark, COUNT(*) AS n FROM marks WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY id + 1 "
            + "EMIT FINAL", "BAD", 2)]
    public async Task Results_emitted_together_with_a_failing_result_are_not_duplicated_on_retry(
        string name, string kind, string select, string badMark, int rows)
    {
        await using var sql = await StartAsync(name, partitions: 1);
        var start = DateTimeOffset.UtcNow.AddHours(-3);
        foreach (var (key, mark, hours) in new[] { (1, "OK", 0), (2, "OK", 0), (3, badMark, 0), (4, "OK", 2) })
        {
            await sql.Client.SendAsync(name, key, $$"""{"mark":"{{mark}}"}""", timestamp: start.AddHours(hours));
        }

        await WhenFailedAsync(sql, await CreateQueryAsync(sql, name, kind, select), attempts: 4);

        Assert.Equal(rows, await CountResultsAsync(sql, name));
    }

    [Fact]
    public async Task Retries_stop_duplicating_rows_when_the_broker_rejects_a_result()
    {
        const string Name = "rejected";
        await using var sql = await StartAsync(Name, partitions: 1);
        await sql.Client.Admin.CreateTopicAsync(
            $"{Name}_results", 1, configs: new Dictionary<string, string> { ["max.message.bytes"] = "5000" });
        var noise = new byte[6000];
        new Random(1).NextBytes(noise);
        foreach (var mark in new[] { "OK", "OK", Convert.ToHexString(noise), "OK" })
        {
            await sql.Client.SendAsync(Name, 1, $$"""{"mark":"{{mark}}"}""");
        }

        var created = await sql.RunAsync(
            $"SET 'auto.offset.reset' = 'earliest'; CREATE STREAM results WITH (KAFKA_TOPIC='{Name}_results') AS SELECT * FROM marks;");
        var query = (string)created[^1]!["commandStatus"]!["queryId"]!;
        await WhenFailedAsync(sql, query, attempts: 2);
        var count = await CountResultsAsync(sql, Name);

        await WhenFailedAsync(sql, query, attempts: 3);

        Assert.InRange(count, 2, 5);
        Assert.Equal(count, await CountResultsAsync(sql, Name));
    }

    /// <remarks>
    /// The records pass through a repartition topic, which must not get them again in the next attempt.
    /// </remarks>
    [Fact]
    public async Task Regrouped_counts_are_right_after_the_broker_has_rejected_a_result()
    {
        const string Name = "recounted";
        const string Limit = "max.message.bytes";
        await using var sql = await StartAsync(Name, partitions: 2);
        await sql.Client.Admin.CreateTopicAsync(
            $"{Name}_results", 2, configs: new Dictionary<string, string> { [Limit] = "5000" });
        var noise = new byte[6000];
        new Random(1).NextBytes(noise);
        await Task.WhenAll(Enumerable.Range(0, 40).Select(async id =>
            await sql.Client.SendAsync(
                Name, id, $$"""{"mark":"{{(id == 0 ? Convert.ToHexString(noise) : "OK")}}"}""")));
        var created = await sql.RunAsync(
            $"""
            SET 'auto.offset.reset' = 'earliest';
            CREATE TABLE results WITH (KAFKA_TOPIC='{Name}_results') AS
              SELECT id % 2 AS k, LATEST_BY_OFFSET(mark) AS mark, COUNT(*) AS n FROM marks GROUP BY id % 2;
            """);
        await WhenFailedAsync(sql, (string)created[^1]!["commandStatus"]!["queryId"]!, attempts: 2);

        await sql.Client.Admin.AlterConfigAsync(ConfigResource.Topic($"{Name}_results"), Limit, "100000");
        await sql.WhenCommittedAsync();

        Assert.Equal(
            ["[0,20]", "[1,20]"], (await sql.QueryAsync("SELECT k, n FROM results;")).Order(StringComparer.Ordinal));
    }

    private static async Task<long> CountResultsAsync(SqlInTest sql, string name) =>
        (await sql.Client.Admin.ListOffsetsAsync($"{name}_results", OffsetSpec.Latest))
            .Sum(end => end.Value.Offset ?? 0);

    /// <returns>The query's id.</returns>
    private static async Task<string> CreateQueryAsync(
        SqlInTest sql, string name, string kind, string select, params (string Name, string Value)[] more)
    {
        var schema =
            await sql.Schemas.RegisterAsync($"{name}-given", new SchemaDefinition(SchemaFormat.Avro, ResultSchema));
        var settings = new JsonObject { ["auto.offset.reset"] = "earliest", ["commit.interval.ms"] = "200" };
        foreach (var (setting, value) in more)
        {
            settings[setting] = value;
        }

        var created = await sql.RunAsync(
            $"""
            CREATE {kind} results WITH (KAFKA_TOPIC='{name}_results', VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID={schema.Id}) AS SELECT {select};
            CREATE STREAM written (id INT KEY, n BIGINT) WITH (KAFKA_TOPIC='{name}_results', VALUE_FORMAT='AVRO');
            """,
            settings);
        return (string)created[0]!["commandStatus"]!["queryId"]!;
    }

    private static async Task WhenFailedAsync(SqlInTest sql, string query, int attempts)
    {
        var times = new HashSet<long>();
        await sql.WhenAsync(
            async () =>
            {
                var errors = (await sql.RunAsync($"EXPLAIN {query};"))[0]!["queryDescription"]!["queryErrors"]!.AsArray();
                times.UnionWith(errors.Select(error => (long)error!["timestamp"]!));
                return times.Count;
            },
            count => count >= attempts);
    }

    private async Task<SqlInTest> StartAsync(string name, int partitions)
    {
        var pause = TimeSpan.FromMilliseconds(50);
        var sql = await SqlInTest.StartAsync(
            broker, $"{name}_", SqlInTest.Defaults with { MinRetryBackoff = pause, MaxRetryBackoff = pause });
        await sql.RunAsync(
            $"CREATE STREAM marks (id INT KEY, mark STRING) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS={partitions});");
        return sql;
    }
}
