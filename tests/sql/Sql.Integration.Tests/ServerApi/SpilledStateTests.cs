using Milena.Benchmarks.Nexmark;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>The program itself, since only it has a disk without being given one.</summary>
[Trait("Set", "Full")]
public sealed class SpilledStateTests
{
    private readonly int _postgresPort = FreePorts.One();

    [Fact]
    public async Task A_view_keeps_its_state_on_the_disk_and_resumes_from_it_after_a_restart()
    {
        string[] arguments =
        [
            .. NodeProcess.SmallCoordinators, "--sql-listen", $"127.0.0.1:{FreePorts.One()}",
            "--postgres-listen", $"127.0.0.1:{_postgresPort}", "--set", "ksql.state.memory.bytes=200000",
        ];
        using var node = new NodeProcess().Start(arguments);
        await RunAsync(
            "CREATE TABLE notes (id INT PRIMARY KEY, note STRING) WITH (KAFKA_TOPIC='notes', VALUE_FORMAT='JSON', PARTITIONS=2)",
            "INSERT INTO notes SELECT id, repeat('x', 1000) FROM generate_series(1, 2000) id",
            "CREATE MATERIALIZED VIEW longest AS SELECT count(*) AS notes, max(length(note)) AS length FROM notes",
            "REFRESH MATERIALIZED VIEW longest");
        Assert.NotEmpty(Directory.GetDirectories(Path.Combine(node.Data, "sql-state", "spilled")));
        node.Stop();

        node.Start(arguments);
        var result = await RunAsync(
            "INSERT INTO notes SELECT id, 'short' FROM generate_series(1, 2000) id",
            "REFRESH MATERIALIZED VIEW longest",
            "SELECT notes || ' of ' || length FROM longest");

        Assert.Equal("2000 of 5", result);
        Assert.DoesNotMatch(@"has fetched partition \d+ of the state store \S+: [1-9]\d\d", node.Output);
    }

    /// <returns>The first value of the last statement.</returns>
    private async Task<object?> RunAsync(params string[] statements)
    {
        await using var server = AuctionSite.Connect(_postgresPort);
        object? result = null;
        foreach (var statement in statements)
        {
            await using var command = server.CreateCommand(statement);
            result = await command.ExecuteScalarAsync();
        }

        return result;
    }
}
