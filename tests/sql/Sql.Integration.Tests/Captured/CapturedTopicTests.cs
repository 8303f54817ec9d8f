using Milena.Client;

namespace Milena.Sql.Integration.Tests.Captured;

/// <summary>Tests what <c>table.sync</c> does to the topics of a real PostgreSQL.</summary>
[Trait("Set", "Full")]
[Collection(nameof(CaptureServers))]
public sealed class CapturedTopicTests(CaptureServers servers)
{
    private CaptureCluster Node => servers.Node;

    [SkippableFact]
    public async Task Truncate_deletes_a_key_in_every_partition_that_has_it()
    {
        const string Topic = "grown.public.grown";
        await servers.Postgres.RunAsync(
            "CREATE TABLE grown (id int PRIMARY KEY, n int); INSERT INTO grown SELECT generate_series(1, 20), 0");
        await using var client = MilenaClient.Connect(Node.BootstrapServer);
        await client.Admin.CreateTopicAsync(Topic, 1);
        await StartConnectorAsync("grown", "grown");
        await Node.WaitForRecordsAsync("grown", Topic, count: 20);
        await Node.DeleteConnectorAsync("grown");
        await client.Admin.CreatePartitionsAsync(Topic, 4);
        await StartConnectorAsync("grown", "grown");

        await servers.Postgres.RunAsync("UPDATE grown SET n = 1; TRUNCATE grown; INSERT INTO grown VALUES (99, 2)");

        await Node.Sql.RunAsync($"CREATE TABLE grown WITH (KAFKA_TOPIC='{Topic}', FORMAT='CDC')");
        // A row that is left in another partition gives a warning.
        await Node.WaitForAsync(
            "grown",
            "SELECT id, n FROM grown",
            result => result is { Rows: ["99\t2"], Warnings: [] },
            "one row, and no warning");
        await Node.DeleteConnectorAsync("grown");
    }

    [SkippableFact]
    public async Task A_dropped_table_raises_an_alert_until_it_is_back()
    {
        const string Alert = "data loss: missing tables";
        const string Create = "CREATE TABLE gone (id int PRIMARY KEY); INSERT INTO gone VALUES (1)";
        await servers.Postgres.RunAsync(Create);
        await StartConnectorAsync("gone", "gone");
        await Node.WaitForRecordsAsync("gone", "gone.public.gone", count: 1);

        await servers.Postgres.RunAsync("DROP TABLE gone");
        await Node.WaitForStatusAsync("gone", Alert);

        await servers.Postgres.RunAsync(Create);
        await Node.WaitForStatusAsync("gone", Alert, isPresent: false);
        await Node.DeleteConnectorAsync("gone");
    }

    [SkippableFact]
    public async Task Tables_that_share_a_topic_are_refused()
    {
        await servers.Postgres.RunAsync("CREATE TABLE a_b (id int PRIMARY KEY); CREATE TABLE a$b (id int PRIMARY KEY)");

        await StartConnectorAsync("sharing", "a.b");

        await Node.WaitForStatusAsync("sharing", "each table needs its own topic");
        await Node.DeleteConnectorAsync("sharing");
    }

    private Task StartConnectorAsync(string name, string tablePattern)
    {
        var settings = servers.Postgres.CreateSettings(prefix: name, tablePattern);
        settings["table.sync"] = "true";
        return Node.CreateConnectorAsync(name, settings);
    }
}
