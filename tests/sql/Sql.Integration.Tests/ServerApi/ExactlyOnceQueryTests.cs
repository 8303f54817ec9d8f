using Milena.Client;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Queries that commit results, state and positions in transactions.</summary>
[Trait("Set", "Full")]
public sealed class ExactlyOnceQueryTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData("exactly_once_v2", false)]
    [InlineData("EXACTLY_ONCE", true)]
    public async Task A_query_keeps_its_guarantee_when_the_server_restarts(string guarantee, bool ofServer)
    {
        var service = ofServer ? "server-once_" : "query-once_";
        var options = SqlInTest.Defaults;
        if (ofServer)
        {
            var settings = new Dictionary<string, string> { ["ksql.streams.processing.guarantee"] = guarantee };
            options = options with { Settings = settings };
        }

        var transactions = new HashSet<string>();
        for (var start = 1; start <= 2; start++)
        {
            await using var sql = await SqlInTest.StartAsync(broker, service, options);
            if (start == 1)
            {
                await sql.RunAsync($"""
                    SET 'auto.offset.reset' = 'earliest';
                    CREATE STREAM parts (colour STRING) WITH (KAFKA_TOPIC='{service}parts', VALUE_FORMAT='JSON', PARTITIONS=1);
                    {(ofServer ? "" : $"SET 'processing.guarantee' = '{guarantee}';")}
                    CREATE TABLE counts WITH (KAFKA_TOPIC='{service}counts') AS SELECT colour, COUNT(*) AS n FROM parts GROUP BY colour;
                    """);
            }

            await sql.RunAsync("INSERT INTO parts VALUES ('RED'); INSERT INTO parts VALUES ('RED');");
            await sql.WhenRowsAsync("SELECT * FROM counts;", $"""["RED",{2 * start}]""");
            var known = (await sql.Client.Admin.ListTransactionsAsync())
                .Select(transaction => transaction.TransactionalId);
            // Each start of a node has its own transactional id.
            var prefix = $"_confluent-ksql-{service}query_CTAS_COUNTS";
            var countBefore = transactions.Count;
            transactions.UnionWith(known.Where(id => id.StartsWith(prefix, StringComparison.Ordinal)));
            Assert.True(transactions.Count > countBefore);
        }
    }
}
