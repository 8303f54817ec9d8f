using Milena.Connect.Api;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Connectors.Tests.Postgres;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class PauseTests(DatabaseServers servers)
{
    [SkippableFact]
    public async Task A_paused_task_releases_its_slot_and_loses_or_repeats_nothing()
    {
        await using var database = new CapturedDatabase(servers, ("max.batch.size", "3"), ("snapshot.mode", "always"));
        database.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t SELECT generate_series(1, 7)");
        await database.StartAsync();
        var records = await database.ReadAtLeastAsync(1);

        // The first pause is within the snapshot.
        await database.PauseAsync();
        records.AddRange(await database.ReadAtLeastAsync(7 - records.Count));
        await database.WaitForStreamingAsync();

        // An idle task has read ahead, so the first of these rows is no longer the server's to send.
        database.Run("INSERT INTO t SELECT generate_series(8, 30)", "INSERT INTO t SELECT generate_series(31, 40)");
        while (records.Count < 20)
        {
            await PauseUntilSlotIsFreeAsync(database);
            records.AddRange(await database.ReadAtLeastAsync(1));
        }

        database.Run("INSERT INTO t VALUES (41)");
        records.AddRange(await database.ReadAtLeastAsync(41 - records.Count));

        Assert.Equal(Enumerable.Range(1, 41), records.Select(record => (int)((Struct)record.Key!)["id"]!));
        await database.DropSlotAsync();
    }

    [SkippableFact]
    public async Task Pauses_within_a_large_transaction_lose_or_repeat_nothing()
    {
        const int Rows = 20_000;
        await using var database = new CapturedDatabase(servers, ("max.batch.size", "1000"));
        database.Run("CREATE TABLE t (id INT PRIMARY KEY)");
        await database.StartAsync();
        await database.WaitForStreamingAsync();
        database.Run($"INSERT INTO t SELECT generate_series(1, {Rows})");

        var records = new List<SourceRecord>();
        for (var pauses = 0; pauses < 4 && records.Count < Rows; pauses++)
        {
            records.AddRange(await database.ReadAtLeastAsync(Math.Min(2000, Rows - records.Count)));
            await PauseUntilSlotIsFreeAsync(database);
        }

        database.Run($"INSERT INTO t VALUES ({Rows + 1})");
        records.AddRange(await database.ReadAtLeastAsync(Rows + 1 - records.Count));

        Assert.Equal(Enumerable.Range(1, Rows + 1), records.Select(record => (int)((Struct)record.Key!)["id"]!));
        await database.DropSlotAsync();
    }

    [SkippableTheory]
    [InlineData("", "false")]
    [InlineData("PRIMARY KEY", "true")]
    public async Task A_pause_does_not_restart_the_snapshot_of_an_added_table(string key, string syncsTables)
    {
        const int Rows = 3000;
        await using var database = new CapturedDatabase(
            servers,
            ("max.batch.size", "100"),
            ("incremental.snapshot.chunk.size", "100"),
            ("table.sync", syncsTables));
        database.Run("CREATE TABLE t (id INT PRIMARY KEY)");

        // The rows must not fit into the connection's buffers.
        database.Run(
            $"CREATE TABLE later (id INT {key}, body TEXT)",
            $"INSERT INTO later SELECT id, repeat('x', 8000) FROM generate_series(1, {Rows}) id");
        database.Run("CREATE PUBLICATION dbz_publication FOR TABLE t");
        await database.StartAsync();
        await database.WaitForStreamingAsync();
        database.Run("ALTER PUBLICATION dbz_publication ADD TABLE later");
        var records = await database.ReadAtLeastAsync(150);

        await database.PauseAsync();
        records.AddRange(await database.ReadAtLeastAsync(Rows - records.Count));

        var ids = records.Select(record => (int)((Struct)((Struct)record.Value!)["after"]!)["id"]!);
        Assert.Equal(Enumerable.Range(1, Rows), ids);
        await database.DropSlotAsync();
    }

    private static async Task PauseUntilSlotIsFreeAsync(CapturedDatabase database)
    {
        await database.PauseAsync();
        Wait.Until(
            () => database.Query($"SELECT active FROM pg_replication_slots WHERE slot_name = '{database.Slot}'")
                == "False",
            () => "the slot has no reader");
    }
}
