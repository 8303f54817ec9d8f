using Milena.Connect.Api;
using Milena.Connectors.Tests.Changes;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.Postgres;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class IncrementalSnapshotTests(DatabaseServers servers)
{
    private const string Subject = "incremental snapshot";
    private const string Publish = "ALTER PUBLICATION dbz_publication ADD TABLE later";
    private const string Unpublish = "DROP PUBLICATION dbz_publication";

    [SkippableFact]
    public async Task An_added_table_is_snapshotted_between_changes_without_duplicates_across_kills()
    {
        await using var database =
            new CapturedDatabase(servers, ("incremental.snapshot.chunk.size", "100"), ("max.batch.size", "70"));
        var driver = await StartAsync(
            database,
            "CREATE TABLE later (id INT PRIMARY KEY, n INT)",
            "INSERT INTO later SELECT generate_series(1, 3000), 0");

        database.Run(Publish);
        for (var kill = 1; kill <= 3; kill++)
        {
            await driver.PollUntilAsync(() => GetSnapshotRecords(driver).Count > kill * 500);
            database.Run($"INSERT INTO t VALUES ({kill})", "UPDATE later SET n = n + 1 WHERE id % 10 = 0");
            await driver.KillAsync();
        }

        await PollUntilTopicsMatchTablesAsync(database, driver, "later");
        var rows = GetSnapshotRecords(driver).ConvertAll(row => (int)((Struct)row.Key!)["id"]!);
        Assert.Equal(rows.Distinct().Order(), rows);
        Assert.All(
            GetSnapshotRecords(driver),
            row => Assert.Equal("incremental", ((Struct)((Struct)row.Value!)["source"]!)["snapshot"]));
        Assert.True(
            driver.Records.FindIndex(record => record.Topic == "shop.public.t")
                < driver.Records.IndexOf(GetSnapshotRecords(driver)[^1]));
        // For each key, row versions never go backward.
        Assert.All(
            driver.Records.Where(record => record.Topic == "shop.public.later")
                .Select(record => (Struct)((Struct)record.Value!)["after"]!)
                .GroupBy(row => row["id"], row => (int)row["n"]!),
            versions => Assert.Equal(versions.Order(), versions));
    }

    [SkippableFact]
    public async Task An_offset_of_an_earlier_version_counts_all_captured_tables_as_read()
    {
        await using var database = new CapturedDatabase(servers);
        var driver =
            await StartAsync(database, "CREATE TABLE later (id INT PRIMARY KEY)", "INSERT INTO later VALUES (1)");
        await database.RestartAsync(
            database.Offset!.Where(entry => entry.Key is not ("snapshot_tables" or "snapshot_scope")).ToDictionary());
        await database.WaitForOffsetAsync(offset => offset.ContainsKey("snapshot_tables"));

        database.Run(Publish);

        await PollUntilTopicsMatchTablesAsync(database, driver, "later");
        Assert.Single(driver.Records);
    }

    [SkippableFact]
    public async Task A_new_table_is_read_only_if_the_log_lacks_some_of_its_rows()
    {
        await using var database = new CapturedDatabase(servers, ("table.exclude.list", "public.staged"));
        database.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (0)");
        await database.StartAsync();
        await database.ReadAsync(1);
        var driver = new KillDriver(database, new Random(1), isExactlyOnce: true);

        database.Run(
            "CREATE TABLE created (id INT); INSERT INTO created VALUES (1)",
            "CREATE TABLE staged (id INT PRIMARY KEY); INSERT INTO staged VALUES (1); ALTER TABLE staged RENAME TO swapped",
            "CREATE UNLOGGED TABLE unlogged (id INT PRIMARY KEY); INSERT INTO unlogged VALUES (1); ALTER TABLE unlogged SET LOGGED");

        await PollUntilTopicsMatchTablesAsync(database, driver, "created", "swapped", "unlogged");
        Assert.Equal(
            ["shop.public.swapped", "shop.public.unlogged"],
            GetSnapshotRecords(driver).Select(row => row.Topic).Order());
    }

    [SkippableFact]
    public async Task A_transaction_that_wrote_before_the_table_was_published_delays_the_snapshot_but_not_streaming()
    {
        await using var database = new CapturedDatabase(servers);
        var driver =
            await StartAsync(database, "CREATE TABLE later (id INT PRIMARY KEY)", "INSERT INTO later VALUES (1)");
        using var writer = database.Open();
        CapturedDatabase.Run(writer, "BEGIN; INSERT INTO later VALUES (2)");

        database.Run(Publish);
        await WaitForNoteAsync(database, driver, "must end first");
        database.Run("INSERT INTO t VALUES (1)");
        await driver.PollUntilAsync(() => driver.Records.Count > 0);
        CapturedDatabase.Run(writer, "COMMIT");

        await PollUntilTopicsMatchTablesAsync(database, driver, "later");
    }

    [SkippableFact]
    public async Task A_table_without_read_permission_raises_an_alert_and_does_not_block_other_tables()
    {
        await using var database = new CapturedDatabase(servers, ("database.user", "few_rights"));
        var driver = await StartAsync(
            database, "CREATE ROLE few_rights LOGIN REPLICATION; GRANT SELECT ON t TO few_rights",
            "CREATE TABLE later (id INT PRIMARY KEY); INSERT INTO later VALUES (1)",
            "CREATE TABLE parted (id INT PRIMARY KEY) PARTITION BY RANGE (id); GRANT SELECT ON parted TO few_rights",
            "CREATE TABLE p1 PARTITION OF parted FOR VALUES FROM (0) TO (2); CREATE TABLE p2 PARTITION OF parted DEFAULT",
            "INSERT INTO parted VALUES (1), (2), (3); ALTER PUBLICATION dbz_publication SET (publish_via_partition_root = true)");

        database.Run($"{Publish}, parted");
        await driver.PollUntilAsync(
            () => Show(driver, "parted") == "1;2;3" && database.Failures.GetValueOrDefault(Subject) is not null);
        Assert.Equal(3, driver.Records.Count);
        database.Run("GRANT SELECT ON later TO few_rights");

        await PollUntilTopicsMatchTablesAsync(database, driver, "later");
    }

    [SkippableFact]
    public async Task Tables_without_a_key_with_huge_rows_and_with_a_filter_are_read()
    {
        await using var database = new CapturedDatabase(servers, ("incremental.snapshot.chunk.size", "4"));
        var driver = await StartAsync(
            database, "CREATE TABLE later AS SELECT i % 5 AS id FROM generate_series(1, 10) i",
            "CREATE TABLE huge (id INT PRIMARY KEY, body TEXT); INSERT INTO huge SELECT i, repeat('x', 6000000) FROM generate_series(1, 5) i",
            "CREATE TABLE few (id INT PRIMARY KEY, secret INT, n INT); INSERT INTO few SELECT i, i, i FROM generate_series(1, 9) i");

        database.Run($"{Publish}, huge, few (id, n) WHERE (id < 2 OR id > 8)");

        await driver.PollUntilAsync(() => driver.Records.Count >= 17 && database.Notes[Subject] is null);
        Assert.Equal("0;0;1;1;2;2;3;3;4;4", Show(driver, "later"));
        Assert.Equal("1,1;9,9", Show(driver, "few"));
        Assert.Equal(
            Enumerable.Repeat(6_000_000, 5),
            driver.Topics.RowsOf("shop.public.huge").Select(row => row["body"].Length));
    }

    [SkippableFact]
    public async Task A_table_removed_from_the_publication_and_immediately_added_back_is_read_again()
    {
        await using var database = new CapturedDatabase(servers);
        var driver = await StartAsync(database);

        database.Run(
            "ALTER PUBLICATION dbz_publication DROP TABLE t; INSERT INTO t VALUES (1); ALTER PUBLICATION dbz_publication ADD TABLE t");

        await PollUntilTopicsMatchTablesAsync(database, driver, "t");
    }

    [SkippableFact]
    public async Task Tables_whose_rows_DDL_has_replaced_are_read_again_after_their_older_changes()
    {
        await using var database =
            new CapturedDatabase(servers, ("table.exclude.list", "public.staged"), ("max.batch.size", "1"));
        database.Run(
            "CREATE TABLE altered (id INT PRIMARY KEY, n INT); INSERT INTO altered VALUES (1, 1)",
            "CREATE TABLE swapped (LIKE altered INCLUDING ALL); CREATE TABLE staged (LIKE altered INCLUDING ALL)",
            "CREATE TABLE packed (LIKE altered INCLUDING ALL, note TEXT); INSERT INTO packed VALUES (1, 1)",
            "CREATE TABLE wider (LIKE altered INCLUDING ALL); INSERT INTO wider VALUES (1, 1)");
        await database.StartAsync();
        await database.ReadAsync(3);
        await database.DisposeAsync();
        database.Run(
            "INSERT INTO swapped VALUES (1, 0); INSERT INTO staged VALUES (1, -1)",
            "DO $$ BEGIN FOR i IN 1..300 LOOP UPDATE altered SET n = i; UPDATE swapped SET n = i; COMMIT; END LOOP; END $$",
            "ALTER TABLE altered ALTER n TYPE INT USING n * 10",
            "DROP TABLE swapped; ALTER TABLE staged RENAME TO swapped",
            "VACUUM FULL packed",
            "ALTER TABLE wider ADD note TEXT");

        await database.StartAsync();

        var driver = new KillDriver(database, new Random(1), isExactlyOnce: true);
        await PollUntilTopicsMatchTablesAsync(database, driver, "altered", "swapped");
        Assert.Equal(
            ["shop.public.altered", "shop.public.swapped"],
            GetSnapshotRecords(driver).Select(row => row.Topic).Order());
    }

    [SkippableTheory]
    [InlineData("ALTER TABLE t SET UNLOGGED", "t", "ALTER TABLE t SET LOGGED")]
    [InlineData("ALTER TABLE t RENAME TO away", "away", "ALTER TABLE away RENAME TO t")]
    [InlineData("CREATE SCHEMA away; ALTER TABLE t SET SCHEMA away", "away.t", "ALTER TABLE away.t SET SCHEMA public")]
    [InlineData(
        $"{Unpublish}; CREATE PUBLICATION dbz_publication",
        "t",
        $"{Unpublish}; CREATE PUBLICATION dbz_publication FOR ALL TABLES")]
    public async Task Rows_that_were_written_while_their_table_was_not_captured_are_read(
        string leave, string name, string comeBack)
    {
        await using var database =
            new CapturedDatabase(servers, ("table.include.list", "public.t"), ("max.batch.size", "1"));
        database.Run("CREATE TABLE t (id INT PRIMARY KEY, a TEXT); INSERT INTO t VALUES (0, 'old')");
        await database.StartAsync();
        await database.ReadAsync(1);
        await database.DisposeAsync();
        database.Run(
            leave,
            $"UPDATE {name} SET a = 'new'; INSERT INTO {name} VALUES (1, 'new')",
            comeBack,
            "INSERT INTO t VALUES (2, 'last')");

        await database.StartAsync();
        var last = Assert.Single(await database.ReadAsync(1));
        await database.RestartAsync(last.SourceOffset);

        await PollUntilTopicsMatchTablesAsync(
            database, new KillDriver(database, new Random(1), isExactlyOnce: true), "t");
    }

    [SkippableFact]
    public async Task A_table_that_may_have_been_unlogged_is_reported()
    {
        await using var database = new CapturedDatabase(servers);
        database.Run(
            "CREATE TABLE narrow (id INT PRIMARY KEY); INSERT INTO narrow VALUES (0)", "CREATE TABLE keyless (a TEXT)");
        database.Run("CREATE TABLE packed (id INT PRIMARY KEY, a TEXT)", "CREATE TABLE untouched (id INT)");
        database.Run("CREATE TABLE emptied (id INT PRIMARY KEY)");
        database.Run("CREATE TABLE numbers (id INT)", "CREATE TABLE comments (a TEXT)");
        await database.StartAsync();
        await database.ReadAsync(1);
        await database.DisposeAsync();
        foreach (var table in new[] { "narrow", "keyless", "numbers" })
        {
            database.Run(
                $"ALTER TABLE {table} SET UNLOGGED",
                $"INSERT INTO {table} VALUES (1)",
                $"ALTER TABLE {table} SET LOGGED");
        }

        database.Run("TRUNCATE comments", "VACUUM FULL comments");
        database.Run("VACUUM FULL packed", "TRUNCATE emptied", "INSERT INTO emptied VALUES (1)");
        await database.StartAsync();

        await database.ReadAsync(1);

        // The table "emptied" can be named too, if another database takes a file number during its truncation.
        Assert.EndsWith(
            "public.keyless, public.narrow, public.numbers.",
            database.Failures["rewritten tables"],
            StringComparison.Ordinal);
        Assert.DoesNotContain("public.comments", database.Failures["rewritten tables"], StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_truncation_that_is_sent_raises_no_alert_for_a_table_without_a_key()
    {
        await using var database = new CapturedDatabase(servers, ("skipped.operations", "none"));
        database.Run("CREATE TABLE numbers AS SELECT 1 AS id", "CREATE TABLE comments (a TEXT)");
        await database.StartAsync();
        await database.ReadAsync(1);
        await database.DisposeAsync();
        database.Run("TRUNCATE numbers, comments");
        await database.StartAsync();

        await database.ReadAsync(2);

        Assert.DoesNotContain("rewritten tables", database.Failures);
        Assert.EndsWith("Tables: public.numbers.", database.Notes["logging"], StringComparison.Ordinal);
        await database.DropSlotAsync();
    }

    [SkippableFact]
    public async Task A_table_without_a_key_that_is_renamed_while_the_task_is_stopped_is_read_once()
    {
        await using var database = new CapturedDatabase(servers);
        var driver = await StartAsync(database, "CREATE TABLE later (id INT)", Publish);
        await database.DisposeAsync();
        database.Run("INSERT INTO later VALUES (1)", "ALTER TABLE later RENAME TO renamed");

        await database.StartAsync();

        await driver.PollUntilAsync(() => GetSnapshotRecords(driver).Count > 0);
        Assert.Equal(["shop.public.later", "shop.public.renamed"], driver.Records.Select(record => record.Topic));
    }

    [SkippableFact]
    public async Task A_temporarily_excluded_table_is_snapshotted_again()
    {
        await using var database = new CapturedDatabase(servers, ("max.batch.size", "1"));
        var driver = await StartAsync(database, "CREATE TABLE later (id INT PRIMARY KEY)", Publish);
        await database.DisposeAsync();
        database.Run("INSERT INTO t VALUES (1); INSERT INTO later VALUES (1)");
        database.Set(("table.exclude.list", "public.t"));
        await database.StartAsync();
        await database.ReadAsync(1);

        database.Settings.Remove("table.exclude.list");
        await database.RestartAsync();

        await PollUntilTopicsMatchTablesAsync(database, driver, "t");
    }

    [SkippableFact]
    public async Task A_key_may_be_a_domain_over_a_domain_over_an_enumeration()
    {
        await using var database = new CapturedDatabase(servers, ("incremental.snapshot.chunk.size", "1"));
        var driver = await StartAsync(
            database,
            "CREATE TYPE letter AS ENUM ('b', 'c', 'a'); CREATE DOMAIN inside AS letter; CREATE DOMAIN outside AS inside",
            "CREATE TABLE later (id INT, k outside PRIMARY KEY); INSERT INTO later VALUES (1, 'a'), (2, 'b'), (3, 'c')");

        database.Run(Publish);

        await driver.PollUntilAsync(() => driver.Records.Count >= 3);
        Assert.Equal("1,a;2,b;3,c", Show(driver, "later"));
    }

    [SkippableFact]
    public async Task An_alert_names_tables_that_have_lost_rows_without_records()
    {
        await using var database = new CapturedDatabase(servers);
        var driver = await StartAsync(
            database, "CREATE TABLE later (id INT PRIMARY KEY) PARTITION BY LIST (id)",
            "CREATE TABLE p1 PARTITION OF later FOR VALUES IN (1); CREATE TABLE p2 PARTITION OF later DEFAULT",
            "ALTER PUBLICATION dbz_publication SET (publish_via_partition_root = true)", Publish);

        database.Run("TRUNCATE t");
        await driver.PollUntilAsync(
            () => database.Failures.GetValueOrDefault("removed rows")?.EndsWith("Tables: public.t.") == true);
        database.Run("DROP TABLE p1");
        await driver.PollUntilAsync(
            () => database.Failures["removed rows"]!.EndsWith("Tables: public.t, public.later."));

        Assert.Empty(driver.Records);
    }

    [SkippableFact]
    public async Task A_table_that_is_published_again_at_once_gets_a_notice_and_no_alert()
    {
        await using var database = new CapturedDatabase(servers);
        var driver = await StartAsync(database);

        database.Run(
            "BEGIN; ALTER PUBLICATION dbz_publication DROP TABLE t; "
            + "ALTER PUBLICATION dbz_publication ADD TABLE t; COMMIT");

        await driver.PollUntilAsync(() => GetSnapshotRecords(driver).Count > 0);
        Assert.Null(database.Failures.GetValueOrDefault("removed rows"));
        Assert.EndsWith("Tables: public.t.", database.Notes["republished tables"], StringComparison.Ordinal);
        Assert.Null(database.Failures.GetValueOrDefault("republished tables"));
    }

    /// <summary>Starts with the table <c>t</c> in the publication, and reads its row.</summary>
    private static async Task<KillDriver> StartAsync(CapturedDatabase database, params string[] statements)
    {
        database.Run(
            "CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (0); CREATE PUBLICATION dbz_publication FOR TABLE t");
        database.Run(statements);
        await database.StartAsync();
        await database.ReadAsync(1);
        await database.WaitForStreamingAsync();
        return new KillDriver(database, new Random(1), isExactlyOnce: true);
    }

    private static Task PollUntilTopicsMatchTablesAsync(
        CapturedDatabase database, KillDriver driver, params string[] tables)
    {
        var expected = tables.ToDictionary(
            table => table, table => database.Query($"SELECT * FROM {table} ORDER BY id"));
        return driver.PollUntilAsync(
            () => tables.All(table => Show(driver, table) == expected[table])
                && database.Notes.GetValueOrDefault(Subject) is null);
    }

    private static Task WaitForNoteAsync(CapturedDatabase database, KillDriver driver, string part) =>
        driver.PollUntilAsync(
            () => database.Notes.GetValueOrDefault(Subject)?.Contains(part, StringComparison.Ordinal) == true);

    private static string Show(KillDriver driver, string table) => SnapshotMigrationTests.Show(driver, table);

    private static List<SourceRecord> GetSnapshotRecords(KillDriver driver) =>
        driver.Records.FindAll(record => (record.Value as Struct)?["op"] is "r");
}
