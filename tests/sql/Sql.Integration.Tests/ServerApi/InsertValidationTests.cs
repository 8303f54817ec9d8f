using Milena.Schemas;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Verifies that an inserted value is either stored exactly or rejected with a reason.</summary>
public sealed class InsertValidationTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Values_that_do_not_fit_their_column_are_rejected_instead_of_altered()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "unfit_");
        await sql.RunAsync("""
            CREATE STREAM parts (id INT KEY, n BIGINT, price DECIMAL(5, 2), made TIMESTAMP, good BOOLEAN, sizes ARRAY<INT>) WITH (KAFKA_TOPIC='unfit', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE TABLE per_minute AS SELECT id, COUNT(*) AS n FROM parts WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY id;
            """);
        (string Column, string Value)[] invalidValues =
        [
            ("id", "99999999999"), ("id", "1.5"), ("id", "'a'"), ("id", "1/0"), ("n", "1.5"), ("n", "1e30"),
            ("price", "1.999"), ("price", "1000"),
            ("price", "'1.999'"),
            ("made", "'yesterday'"), ("good", "'maybe'"), ("sizes", "ARRAY[1, 99999999999]"), ("rowtime", "-5"),
            ("rowtime", "99999999999999999"),
        ];
        foreach (var (column, value) in invalidValues)
        {
            var error = await sql.AssertRejectedAsync($"INSERT INTO parts ({column}) VALUES ({value});", 40001);
            Assert.Contains(column.ToUpperInvariant(), (string?)error["message"], StringComparison.Ordinal);
        }

        Assert.Contains(
            "have windows",
            (string?)(await sql.AssertRejectedAsync("INSERT INTO per_minute (id, n) VALUES (1, 1);", 40001))["message"],
            StringComparison.Ordinal);

        string[] rows =
        [
            """{"id":99999999999}""", """{"id":1.5}""", """{"n":1e30}""", """{"price":1.999}""",
            """{"sizes":[1,99999999999]}""",
            """{"rowtime":-5}""", """{"rowtime":99999999999999999}""", """{"id":1,"ID":2}""",
        ];
        foreach (var row in rows)
        {
            var response = await sql.SendAsync(
                HttpMethod.Post, "/inserts-stream", $$"""{"target":"parts"}{{"\n"}}{{row}}{{"\n"}}""");
            Assert.StartsWith(
                """{"status":"error","seq":0,"error_code":4000""", response.Text, StringComparison.Ordinal);
        }

        await sql.RunAsync("INSERT INTO parts VALUES ('7', 5.0, 1.5, '2026-05-01', 'true', ARRAY[1, 2]);");
        Assert.Equal(
            ["""[7,5,1.50,"2026-05-01T00:00:00.000",true,[1,2]]"""], await sql.QueryAsync("SELECT * FROM parts;"));
    }

    [Theory]
    [InlineData(
        "summing",
        "TABLE",
        "id, 'NO' AS big, SUM(price) AS n FROM summing GROUP BY id",
        "180.0 does not fit.*CAST them to DECIMAL.23, 1")]
    [InlineData("copying", "STREAM", "id, big, price AS n FROM copying", "offset 3.*YES.*WHERE leaves the record out")]
    public async Task A_query_that_keeps_failing_on_a_record_does_not_duplicate_earlier_rows(
        string name, string kind, string select, string reason)
    {
        var pause = TimeSpan.FromMilliseconds(50);
        var options = SqlInTest.Defaults with { MinRetryBackoff = pause, MaxRetryBackoff = pause };
        await using var sql = await SqlInTest.StartAsync(broker, $"{name}_", options);
        var schema = await sql.Schemas.RegisterAsync($"{name}-given", new SchemaDefinition(SchemaFormat.Avro, """
            {"type":"record","name":"Result","fields":[
              {"name":"BIG","type":{"type":"enum","name":"Big","symbols":["NO"]}},
              {"name":"N","type":{"type":"bytes","logicalType":"decimal","precision":3,"scale":1}}]}
            """));
        await sql.RunAsync($"""
            CREATE STREAM {name} (id INT KEY, price DECIMAL(3, 1), big STRING) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO {name} VALUES (1, 1.0, 'NO');
            INSERT INTO {name} VALUES (2, 2.0, 'NO');
            INSERT INTO {name} VALUES (3, 90.0, 'NO');
            INSERT INTO {name} VALUES (3, 90.0, 'YES');
            SET 'auto.offset.reset' = 'earliest';
            CREATE {kind} results WITH (KAFKA_TOPIC='{name}_results', VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID={schema.Id}) AS SELECT {select};
            CREATE STREAM written (id INT KEY, z INT) WITH (KAFKA_TOPIC='{name}_results', VALUE_FORMAT='AVRO');
            """);
        var query = (string?)(await sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]![0]!["id"];

        var failures = new Dictionary<long, string?>();
        await sql.WhenAsync(
            async () =>
            {
                foreach (var error in (await sql.RunAsync($"EXPLAIN {query};"))[0]!["queryDescription"]!["queryErrors"]!.AsArray())
                {
                    failures[(long)error!["timestamp"]!] = (string?)error["errorMessage"];
                }

                return failures.Count;
            },
            attempts => attempts >= 4);

        var written = (await sql.QueryAsync("SELECT id FROM written;")).CountBy(row => row).ToDictionary();
        Assert.Equal(["[1]", "[2]", "[3]"], written.Keys.Order(StringComparer.Ordinal));
        Assert.All(written.Values, count => Assert.Equal(1, count));
        Assert.Matches(reason, failures[failures.Keys.Max()]);
    }

    [Fact]
    public async Task Rows_that_violate_the_registered_schema_are_rejected()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "lacking_");
        var schema = await sql.Schemas.RegisterAsync("lacking-value", new SchemaDefinition(SchemaFormat.Avro, """
            {"type":"record","name":"Part","fields":[{"name":"name","type":"string"},{"name":"kind","type":{"type":"enum","name":"Kind","symbols":["A","B"]}}]}
            """));
        await sql.RunAsync(
            $"CREATE STREAM lacking WITH (KAFKA_TOPIC='lacking', VALUE_FORMAT='AVRO', PARTITIONS=1, VALUE_SCHEMA_ID={schema.Id});");
        foreach (var (row, cause) in new[]
        {
            ("(`name`) VALUES ('bolt')", "kind"),
            ("(`name`, `kind`) VALUES ('bolt', 'Z')", "Z is no value"),
        })
        {
            Assert.Contains(
                cause,
                (string?)(await sql.AssertRejectedAsync($"INSERT INTO lacking {row};", 40001))["message"],
                StringComparison.Ordinal);
        }

        var response = await sql.SendAsync(
            HttpMethod.Post, "/inserts-stream", "{\"target\":\"lacking\"}\n{\"`name`\":\"bolt\"}\n");
        Assert.StartsWith("""{"status":"error","seq":0,"error_code":4000""", response.Text, StringComparison.Ordinal);
    }
}
