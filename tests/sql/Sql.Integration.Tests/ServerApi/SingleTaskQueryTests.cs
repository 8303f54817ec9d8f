using System.Text;
using Milena.Client;

namespace Milena.Sql.Integration.Tests.ServerApi;

[Trait("Set", "Full")]
public sealed class SingleTaskQueryTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string Totals = "SELECT * FROM totals ORDER BY name;";

    [Theory]
    [InlineData("at_least_once")]
    [InlineData("exactly_once_v2")]
    public async Task One_task_joins_and_groups_all_partitions_and_continues_when_more_are_added(string guarantee)
    {
        var service = $"single_{guarantee}";
        var sales = $"sales_{guarantee}";
        await using (var sql = await SqlInTest.StartAsync(broker, service))
        {
            await sql.RunAsync(
                $"""
                SET 'ksql.query.single.task' = 'true';
                SET 'processing.guarantee' = '{guarantee}';
                SET 'commit.interval.ms' = '100';
                CREATE TABLE shops (id INT PRIMARY KEY, name STRING)
                    WITH (KAFKA_TOPIC='shops_{guarantee}', FORMAT='AVRO', PARTITIONS=2);
                CREATE STREAM sales (shop INT, price INT) WITH (KAFKA_TOPIC='{sales}', FORMAT='JSON', PARTITIONS=3);
                INSERT INTO shops VALUES (1, 'a');
                INSERT INTO shops VALUES (2, 'b');
                CREATE TABLE totals WITH (KAFKA_TOPIC='totals_{guarantee}') AS
                    SELECT name, SUM(price) AS total FROM sales JOIN shops ON shop = id GROUP BY name;
                """);
            await SellInEachPartitionAsync(sales, partitions: 3);
            await sql.WhenRowsAsync(Totals, """["a",3]""", """["b",6]""");
            await sql.WhenCommittedAsync();
        }

        await broker.Client.Admin.CreatePartitionsAsync(sales, 4);
        await using var restarted = await SqlInTest.StartAsync(broker, service);
        await SellInEachPartitionAsync(sales, partitions: 4);

        await restarted.WhenRowsAsync(Totals, """["a",7]""", """["b",14]""");
        Assert.DoesNotContain(
            await broker.Client.Admin.ListTopicsAsync(),
            topic => topic.Name.EndsWith("-repartition", StringComparison.Ordinal));
    }

    /// <summary>Each shop sells for the price of its id, later than the table's rows were written.</summary>
    private async Task SellInEachPartitionAsync(string topic, int partitions)
    {
        await using var client = broker.CreateClient();
        var later = DateTimeOffset.UtcNow.AddSeconds(1);
        for (var partition = 0; partition < partitions; partition++)
        {
            for (var shop = 1; shop <= 2; shop++)
            {
                var sale = Encoding.UTF8.GetBytes($$"""{"SHOP":{{shop}},"PRICE":{{shop}}}""");
                await client.SendAsync<byte[], byte[]>(topic, null, sale, partition: partition, timestamp: later);
            }
        }
    }
}
