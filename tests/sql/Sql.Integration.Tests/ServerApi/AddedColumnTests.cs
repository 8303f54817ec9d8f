using Milena.Client;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>
/// Adds a column to a source and replaces its GROUP BY query while rows are still in the repartition topic.
/// </summary>
public sealed class AddedColumnTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    /// <summary>Delays purging of the repartition topic, because the test reads that topic as its last step.</summary>
    private const string CreateSumsStatement = "SET 'repartition.purge.interval.ms' = '3600000';"
        + "CREATE OR REPLACE TABLE sums WITH (KAFKA_TOPIC='added_sums') AS SELECT colour, SUM(n) AS total FROM parts";
    private const string RepartitionTopic = "_confluent-ksql-added_query_CTAS_SUMS_1-Aggregate-GroupBy-repartition";

    /// <summary>
    /// The query's internal encoding of the key RED, and of the row (RED, 5) without timestamp, partition and offset.
    /// Every version of the query must write these same bytes.
    /// </summary>
    private static readonly byte[] Key = Convert.FromHexString("0100000003524544");
    private static readonly byte[] Row = Convert.FromHexString("0100000003524544" + "0100000005" + "000000");

    [Fact]
    public async Task The_repartition_format_stays_compatible_between_the_old_and_new_query()
    {
        await using (var sql = await SqlInTest.StartAsync(broker, "added_"))
        {
            await sql.RunAsync($"""
                CREATE STREAM parts (colour STRING, n INT) WITH (KAFKA_TOPIC='added_parts', VALUE_FORMAT='JSON', PARTITIONS=1);
                {CreateSumsStatement} GROUP BY colour;
                INSERT INTO parts VALUES ('RED', 5);
                """);
            await sql.WhenRowsAsync("SELECT * FROM sums;", """["RED",5]""");
            await sql.RunAsync($"""
                ALTER STREAM parts ADD COLUMN shop STRING;
                {CreateSumsStatement} WHERE shop <> 'test' GROUP BY colour;
                """);
            await AssertSumAsync(sql, round: 1);
        }

        // A restarted node derives the same columns from the stored statements, even after another replacement.
        await using (var sql = await SqlInTest.StartAsync(broker, "added_"))
        {
            await sql.RunAsync($"{CreateSumsStatement} WHERE shop = 'Bonn' GROUP BY colour;");
            await AssertSumAsync(sql, round: 2);
        }

        await using var reader = broker.Client.CreateConsumer<byte[], byte[]>();
        reader.Subscribe([RepartitionTopic]);
        var rows = new List<ConsumedRecord<byte[], byte[]>>();
        while (rows.Count < 7)
        {
            rows.AddRange(await reader.NextBatchAsync(Wait.Token()));
        }

        Assert.Equal(
            Enumerable.Repeat(Row, 5), rows.Where(row => row.Key!.SequenceEqual(Key)).Select(row => row.Value));
    }

    /// <summary>Writes one row as the old query would and one through the new query. Both must be summed.</summary>
    private static async Task AssertSumAsync(SqlInTest sql, int round)
    {
        await sql.Client.SendAsync(RepartitionTopic, Key, Row);
        await sql.RunAsync(
            "INSERT INTO parts VALUES ('RED', 5, 'Bonn'); INSERT INTO parts VALUES ('LAST', 1, 'Bonn');");
        Assert.Contains(
            $"""["RED",{5 + (10 * round)}]""",
            await sql.WhenHasRowAsync("SELECT * FROM sums;", $"""["LAST",{round}]"""));
    }
}
