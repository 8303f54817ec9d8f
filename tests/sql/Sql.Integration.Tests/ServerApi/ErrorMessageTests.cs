namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>The messages for common mistakes.</summary>
public sealed class ErrorMessageTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Error_messages_name_the_cause_and_the_fix()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "mistakes_");
        await sql.RunAsync("""
            CREATE STREAM mistakes (id INT KEY, a STRING, b STRING) WITH (KAFKA_TOPIC='mistakes', VALUE_FORMAT='JSON', PARTITIONS=2);
            CREATE STREAM mistakes_one AS SELECT * FROM mistakes;
            CREATE STREAM mistakes_two AS SELECT * FROM mistakes;
            CREATE STREAM same (id INT KEY, a STRING) WITH (KAFKA_TOPIC='mistakes', VALUE_FORMAT='JSON', PARTITIONS=2);
            """);
        (string Statement, string Message)[] invalidStatements =
        [
            ("DROP STREAM mistakes;", "[MISTAKES_ONE, MISTAKES_TWO]"),
            ("CREATE STREAM others (id INT KEY, a STRING) WITH (KAFKA_TOPIC='mistakes', VALUE_FORMAT='JSON', PARTITIONS=9);",
                "exists with 2 partitions, and PARTITIONS says 9."),
            ("CREATE STREAM others WITH (KAFKA_TOPIC='mistakes', PARTITIONS=9) AS SELECT * FROM mistakes_one;",
                "exists with 2 partitions, and PARTITIONS says 9."),
            ("CREATE TABLE others AS SELECT a, b, COUNT(*) FROM mistakes GROUP BY a, b;", "WITH (KEY_FORMAT='JSON')"),
            ("SET 'num.stream.threads'='many'; CREATE STREAM others AS SELECT * FROM mistakes;",
                "whole number above 0"),
            ("SET 'processing.guarantee'='twice'; CREATE STREAM others AS SELECT * FROM mistakes;",
                "at_least_once or exactly_once_v2"),
            ("SET 'processing.guarantee'='exactly_once'; SET 'commit.interval.ms'='20000'; CREATE STREAM others AS SELECT * FROM mistakes;",
                "transaction.timeout.ms"),
            ("CREATE STREAM others AS SELECT * FROM mistakes WHERE a = \"fig\";", "single quotes"),
        ];
        foreach (var (statement, message) in invalidStatements)
        {
            Assert.Contains(
                message,
                (string?)(await sql.AssertRejectedAsync(statement, 40001))["message"],
                StringComparison.Ordinal);
        }
    }
}
