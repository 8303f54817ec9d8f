using System.Net.Http.Json;
using Milena.Client;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.SqlServer;

/// <summary>
/// Tests the JDBC sink with Microsoft's driver against a mock server. The driver does not work with invariant
/// globalization, so the node runs as a separate process.
/// </summary>
[Trait("Set", "Full")]
public sealed class SqlServerOutageTests
{
    [SkippableFact]
    public async Task No_valid_record_is_lost_or_duplicated_during_server_outages()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts a node; PROFILE=nightly has it");
        const int PerOutage = 10;
        // Read-only database, full filegroup, full transaction log, lock timeout, lost connection, permission denied.
        int[] outages = [3906, 1105, 9002, 1222, MockSqlServer.Disconnect, 229];
        using var server = new MockSqlServer();
        using var node = new NodeProcess { Variables = { ["DOTNET_SYSTEM_GLOBALIZATION_INVARIANT"] = "false" } };
        var connect = $"127.0.0.1:{FreePorts.One()}";
        node.Start([.. NodeProcess.SmallCoordinators, "--connect-listen", connect]);
        await using var client = MilenaClient.Connect(node.Address);
        await client.Admin.CreateTopicAsync("orders", 1);
        await client.Admin.CreateTopicAsync("dead", 1);
        using var http = new HttpClient { BaseAddress = new Uri($"http://{connect}"), Timeout = Wait.Timeout };
        var config = new Dictionary<string, string>
        {
            ["connector.class"] = "JdbcSink",
            ["topics"] = "orders",
            ["connection.url"] = server.Url,
            ["errors.tolerance"] = "all",
            ["errors.deadletterqueue.topic.name"] = "dead",
        };
        await Wait.UntilAsync(
            async () => (await http.PutAsJsonAsync("/connectors/out/config", config)).IsSuccessStatusCode);

        foreach (var (index, error) in outages.Index())
        {
            server.Error = error;
            foreach (var id in Enumerable.Range(index * PerOutage, PerOutage))
            {
                await client.SendAsync("orders", $"{id}", $$"""{"name": "{{(IsBad(id) ? "bad" : "good")}}{{id}};"}""");
            }

            await server.Errors.WhenAsync(errors => errors.Count(seen => seen == error) >= 2);
            server.Error = 0;
            await server.Rows.FirstAsync(id => id == ((index + 1) * PerOutage) - 1);
        }

        var ids = Enumerable.Range(0, outages.Length * PerOutage).ToLookup(IsBad);
        Assert.Equal(ids[false], server.Rows);
        await using var consumer = client.CreateConsumer<string, string>(["dead"], group: null);
        var dead = new List<string?>();
        while (dead.Count < outages.Length)
        {
            dead.AddRange((await consumer.NextBatchAsync(Wait.Token())).Select(record => record.Key));
        }

        Assert.Equal(ids[true].Select(id => $"{id}"), dead);

        static bool IsBad(int id) => id % PerOutage == 5;
    }
}
