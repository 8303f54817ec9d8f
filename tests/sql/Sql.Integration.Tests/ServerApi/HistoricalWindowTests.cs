using System.Text;
using Milena.Client;
using Milena.Sql.Server;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Tests windowed GROUP BY over records with old timestamps.</summary>
[Trait("Set", "Full")]
public sealed class HistoricalWindowTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string Service = "history_";
    private const string Counts = "SELECT colour, n FROM days ORDER BY n;";

    private static readonly DateTimeOffset Begin = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public async Task Two_servers_count_skewed_historical_records_and_resume_from_local_state_after_a_restart()
    {
        var folder = Directory.CreateTempSubdirectory("milena-sql-state-").FullName;
        SqlOptions CreateOptions(string node) =>
            SqlInTest.Defaults with { StateDirectory = Path.Combine(folder, node) };
        string[] ListStateFiles() => Directory.GetFiles(folder, "entries", SearchOption.AllDirectories);

        await using (var one = await SqlInTest.StartAsync(broker, Service, CreateOptions("one")))
        await using (await SqlInTest.StartAsync(broker, Service, CreateOptions("two")))
        {
            await one.RunAsync(
                $"CREATE STREAM parts (colour STRING) WITH (KAFKA_TOPIC='{Service}parts', VALUE_FORMAT='JSON', PARTITIONS=3, RETENTION_MS=-1);");
            // Partition 1 reaches the next day long before partition 0 is fully read. Partition 2 stays empty.
            await SendAsync(one.Client, 1, Begin.AddDays(1), 1);
            await SendAsync(one.Client, 0, Begin, 20_000);
            await one.RunAsync(
                $"""
                SET 'auto.offset.reset'='earliest';
                CREATE TABLE days WITH (KAFKA_TOPIC='{Service}days', RETENTION_MS=-1) AS
                SELECT colour, COUNT(*) AS n FROM parts WINDOW TUMBLING (SIZE 1 DAY, GRACE PERIOD 0 SECONDS) GROUP BY colour;
                """);
            await one.WhenRowsAsync(Counts, """["RED",1]""", """["RED",20000]""");
            await one.WhenCommittedAsync();
        }

        Assert.NotEmpty(ListStateFiles());
        await using (var restarted = await SqlInTest.StartAsync(broker, Service, CreateOptions("one")))
        {
            await SendAsync(restarted.Client, 1, Begin.AddDays(1), 10);
            await restarted.WhenRowsAsync(Counts, """["RED",11]""", """["RED",20000]""");
            var changelog = (await restarted.Client.Admin.ListTopicsAsync())
                .Single(topic => topic.Name.EndsWith("-changelog", StringComparison.Ordinal));
            Assert.Equal(
                "-1",
                (await restarted.Client.Admin.DescribeConfigsAsync(
                    ConfigResource.Topic(changelog.Name)))["retention.ms"].Value);
            await restarted.RunAsync("TERMINATE ALL;");
        }

        // The second server was down when the query was terminated. It deletes its local state after it starts.
        await using (var other = await SqlInTest.StartAsync(broker, Service, CreateOptions("two")))
        {
            await other.RunAsync("SHOW QUERIES;");
        }

        Assert.Empty(ListStateFiles());
        Directory.Delete(folder, recursive: true);
    }

    private static async Task SendAsync(MilenaClient client, int partition, DateTimeOffset time, int count)
    {
        for (var i = 0; i < count; i++)
        {
            await client.Producer.PostAsync(
                $"{Service}parts", null, Encoding.UTF8.GetBytes("""{"colour":"RED"}"""), partition: partition,
                timestamp: time);
        }

        await client.Producer.FlushAsync();
    }
}
