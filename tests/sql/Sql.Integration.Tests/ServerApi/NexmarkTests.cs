using Milena.Benchmarks.Nexmark;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

public sealed class NexmarkTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Each_continuous_query_matches_its_one_time_result()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "nexmark");
        await using var server = AuctionSite.Connect(sql.ListenForPostgres());
        var site = new AuctionSite(server, sql.Client);

        // The events span 50 seconds, so windows and sessions end.
        await site.LoadAsync(new EventGenerator(count: 5000, eventsPerSecond: 100));
        foreach (var query in NexmarkQueries.All)
        {
            await site.StartAsync(query, query.Name, commitIntervalMs: 500);
        }

        foreach (var query in NexmarkQueries.All)
        {
            await Wait.WhenAsync(
                broker.NextChange, () => site.HasCommittedAsync(query, query.Name), expected: $"{query.Name} commits");
            var expected = await site.QueryOnceAsync(query);
            Assert.True(expected.Rows > 0, $"{query.Name} has no rows.");
            Assert.Equal((query.Name, expected), (query.Name, await site.ReadAsync(query, query.Name)));
        }
    }
}
