using Milena.Connect.Api;
using Milena.Connectors.Tests.Changes;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.Postgres;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class SnapshotMigrationTests(DatabaseServers servers)
{
    [SkippableTheory]
    [InlineData("initial")]
    [InlineData("initial_only")]
    public async Task Tables_migrated_before_the_snapshot_reaches_them_are_read_in_their_new_state(string mode)
    {
        string[] migrations =
        [
            "ALTER TABLE t0 ALTER n TYPE BIGINT USING n * 10",
            "VACUUM FULL t1",
            "TRUNCATE t2; INSERT INTO t2 VALUES (9, 9)",
            "ALTER TABLE t3 RENAME TO renamed",
            "DROP TABLE t4",
            "DROP TABLE t5; CREATE TABLE t5 (id INT PRIMARY KEY, n TEXT); INSERT INTO t5 VALUES (7, 'new')",
            "ALTER TABLE t6 RENAME id TO x; ALTER TABLE t6 RENAME n TO id; ALTER TABLE t6 RENAME x TO n",
            "ALTER TABLE t7 DROP n",
            "ALTER TABLE parted ALTER n TYPE BIGINT",
        ];
        await using var database = new CapturedDatabase(
            servers, ("snapshot.mode", mode), ("max.batch.size", "1"), ("publish.via.partition.root", "true"));
        database.Run(
            "CREATE TABLE a AS SELECT generate_series(1, 5) AS id",
            "CREATE TABLE parted (id INT PRIMARY KEY, n INT) PARTITION BY HASH (id)",
            "CREATE TABLE part PARTITION OF parted FOR VALUES WITH (MODULUS 1, REMAINDER 0); INSERT INTO parted VALUES (1, 3)",
            string.Concat(
                Enumerable.Range(0, 8)
                    .Select(
                        i => $"CREATE TABLE t{i} (id INT PRIMARY KEY, n INT); INSERT INTO t{i} VALUES (1, 3), (2, 4);")));
        await database.StartAsync();
        await database.ReadAsync(1);

        database.Run(migrations);

        var driver = new KillDriver(database, new Random(1), isExactlyOnce: true);
        string[] tables = ["t0", "t1", "t2", "renamed", "t5", "t6", "t7", "parted"];
        var expected = tables.Select(table => $"{table}: {database.Query($"SELECT * FROM {table} ORDER BY id")}")
            .ToList();
        await driver.PollUntilEqualAsync(
            () => tables.Select(table => $"{table}: {Show(driver, table)}").Except(expected));
        Assert.Empty(driver.Topics.RowsOf("shop.public.t4"));
    }

    [SkippableFact]
    public async Task A_restart_after_a_snapshot_that_skipped_every_table_still_reads_them()
    {
        await using var database = new CapturedDatabase(servers, ("max.batch.size", "1"));
        database.Run("CREATE TABLE t (id INT PRIMARY KEY, n INT)", "INSERT INTO t VALUES (1, 3)");
        await database.StartAsync();
        await PollLoop.RunAsync(() => database.TakeAsync(), records => records.Count > 0, () => database.Notes.Values);
        database.Run("VACUUM FULL t");

        // An open transaction delays the incremental snapshot, so the stream is idle.
        using var writer = database.Open();
        CapturedDatabase.Run(writer, "BEGIN; SELECT txid_current()");
        await database.WaitForOffsetAsync(offset => offset.GetValueOrDefault("last_snapshot_record") is not false);
        CapturedDatabase.Run(writer, "COMMIT");
        await database.RestartAsync();

        var row = (Struct)Assert.Single(await database.ReadAsync(1)).Value!;
        Assert.Equal(3, ((Struct)row["after"]!)["n"]);
    }

    [SkippableFact]
    public async Task The_changes_after_a_repeated_snapshot_do_not_undo_a_migration()
    {
        await using var database = new CapturedDatabase(servers, ("max.batch.size", "1"));
        database.Run("CREATE TABLE t (id INT PRIMARY KEY, n INT)", "INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)");
        await database.StartAsync();
        await database.ReadAsync(1);
        await database.DisposeAsync();
        database.Run("UPDATE t SET n = 5 WHERE id = 1", "ALTER TABLE t ALTER n TYPE BIGINT USING n * 10");

        await database.StartAsync();

        Assert.Equal(
            "5 50 20 30",
            string.Join(
                ' ', (await database.ReadAsync(4)).Select(row => ((Struct)((Struct)row.Value!)["after"]!)["n"])));
    }

    [SkippableFact]
    public async Task The_rows_of_a_child_go_only_to_its_own_topic()
    {
        await using var database = new CapturedDatabase(
            servers, ("publication.autocreate.mode", "filtered"), ("table.exclude.list", "public.other"));
        database.Run(
            "CREATE TABLE parent (id INT PRIMARY KEY, note TEXT)",
            "CREATE TABLE child (PRIMARY KEY (id)) INHERITS (parent)",
            "CREATE TABLE other () INHERITS (parent)",
            "INSERT INTO parent VALUES (1, 'parent')",
            "INSERT INTO child VALUES (1, 'child')",
            "INSERT INTO other VALUES (1, 'other')");
        await database.StartAsync();
        var rows = await database.ReadAsync(2);

        // The server would refuse this if the child without a key were published with its parent.
        database.Run("UPDATE parent SET note = 'new'");

        Assert.Equal(
            ["child r child", "parent r parent", "parent u new", "child u new"],
            rows.Concat(await database.ReadAsync(2)).Select(row => (Struct)row.Value!)
                .Select(
                    change =>
                        $"{((Struct)change["source"]!)["table"]} {change["op"]} {((Struct)change["after"]!)["note"]}"));
    }

    internal static string Show(KillDriver driver, string table) => string.Join(
        ';', driver.Topics.RowsOf($"shop.public.{table}").OrderBy(row => row["id"].PadLeft(9), StringComparer.Ordinal)
            .Select(row => string.Join(',', row.Values)));
}
