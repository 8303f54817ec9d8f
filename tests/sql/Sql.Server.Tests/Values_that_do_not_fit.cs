using Milena.Schemas;
using Milena.Testing;

namespace Milena.Sql.Server.Tests;

/// <summary>What is inserted is stored as it is, or refused with a reason.</summary>
public sealed class Values_that_do_not_fit(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task They_are_refused_and_never_changed()
    {
        await using var sql = await SqlInTest.StartAsync(milena.Broker, "unfit_");
        await sql.RunAsync("""
            CREATE STREAM parts (id INT KEY, n BIGINT, price DECIMAL(5, 2), made TIMESTAMP, good BOOLEAN, sizes ARRAY<INT>) WITH (KAFKA_TOPIC='unfit', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE TABLE per_minute AS SELECT id, COUNT(*) AS n FROM parts WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY id;
            """);
        (string Column, string Value)[] wrong =
        [
            ("id", "99999999999"), ("id", "1.5"), ("id", "'a'"), ("id", "1/0"), ("n", "1.5"), ("n", "1e30"), ("price", "1.999"), ("price", "1000"), ("price", "'1.999'"),
            ("made", "'yesterday'"), ("good", "'maybe'"), ("sizes", "ARRAY[1, 99999999999]"), ("rowtime", "-5"), ("rowtime", "99999999999999999"),
        ];
        foreach (var (column, value) in wrong)
        {
            var error = await sql.RefuseAsync($"INSERT INTO parts ({column}) VALUES ({value});", 40001);
            Assert.Contains(column.ToUpperInvariant(), (string?)error["message"], StringComparison.Ordinal);
        }

        Assert.Contains("windowed", (string?)(await sql.RefuseAsync("INSERT INTO per_minute (id, n) VALUES (1, 1);", 40001))["message"], StringComparison.Ordinal);

        string[] rows =
        [
            """{"id":99999999999}""", """{"id":1.5}""", """{"n":1e30}""", """{"price":1.999}""", """{"sizes":[1,99999999999]}""", """{"rowtime":-5}""", """{"rowtime":99999999999999999}""", """{"id":1,"ID":2}""",
        ];
        foreach (var row in rows)
        {
            var answer = await sql.SendAsync(HttpMethod.Post, "/inserts-stream", $$"""{"target":"parts"}{{"\n"}}{{row}}{{"\n"}}""");
            Assert.StartsWith("""{"status":"error","seq":0,"error_code":4000""", answer.Text, StringComparison.Ordinal);
        }

        await sql.RunAsync("INSERT INTO parts VALUES ('7', 5.0, 1.5, '2026-05-01', 'true', ARRAY[1, 2]);");
        Assert.Equal(["""[7,5,1.50,"2026-05-01T00:00:00.000",true,[1,2]]"""], await sql.AskAsync("SELECT * FROM parts;"));
    }

    [Fact]
    public async Task Rows_that_lack_what_a_registered_schema_needs_are_refused()
    {
        await using var sql = await SqlInTest.StartAsync(milena.Broker, "lacking_");
        var schema = await sql.Schemas.RegisterAsync("lacking-value", new SchemaDefinition(SchemaFormat.Avro, """
            {"type":"record","name":"Part","fields":[{"name":"name","type":"string"},{"name":"kind","type":{"type":"enum","name":"Kind","symbols":["A","B"]}}]}
            """));
        await sql.RunAsync($"CREATE STREAM lacking WITH (KAFKA_TOPIC='lacking', VALUE_FORMAT='AVRO', PARTITIONS=1, VALUE_SCHEMA_ID={schema.Id});");
        foreach (var (row, cause) in new[] { ("(`name`) VALUES ('bolt')", "kind"), ("(`name`, `kind`) VALUES ('bolt', 'Z')", "Z is no value") })
        {
            Assert.Contains(cause, (string?)(await sql.RefuseAsync($"INSERT INTO lacking {row};", 40001))["message"], StringComparison.Ordinal);
        }

        var answer = await sql.SendAsync(HttpMethod.Post, "/inserts-stream", "{\"target\":\"lacking\"}\n{\"`name`\":\"bolt\"}\n");
        Assert.StartsWith("""{"status":"error","seq":0,"error_code":4000""", answer.Text, StringComparison.Ordinal);
    }
}
