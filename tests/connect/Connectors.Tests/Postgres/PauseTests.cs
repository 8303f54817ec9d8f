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
            await database.PauseAsync();
            Wait.Until(
                () => database.Query($"SELECT active FROM pg_replication_slots WHERE slot_name = '{database.Slot}'")
                    == "False",
                () => "the slot has no reader");
            records.AddRange(await database.ReadAtLeastAsync(1));
        }

        database.Run("INSERT INTO t VALUES (41)");
        records.AddRange(await database.ReadAtLeastAsync(41 - records.Count));

        Assert.Equal(Enumerable.Range(1, 41), records.Select(record => (int)((Struct)record.Key!)["id"]!));
        await database.DropSlotAsync();
    }
}
