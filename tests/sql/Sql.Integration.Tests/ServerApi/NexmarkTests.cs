using Milena.Benchmarks.Nexmark;
using Milena.Streams.Disk;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

[Trait("Set", "Full")]
public sealed class NexmarkTests(BrokerFixture broker) : IClassFixture<BrokerFixture>, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-nexmark-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Each_continuous_query_matches_its_one_time_result_with_most_state_on_the_disk()
    {
        var options = SqlInTest.Defaults with
        {
            StateDirectory = _folder,
            OpenDisk = folder => new RocksDisk(folder),
            MaxStateBytes = 500_000,
        };
        await using var sql = await SqlInTest.StartAsync(broker, "nexmark", options);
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

        Assert.NotEmpty(Directory.GetDirectories(Path.Combine(_folder, "spilled")));
    }
}
