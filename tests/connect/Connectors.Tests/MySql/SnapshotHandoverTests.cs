using Milena.Connect.Api;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Connectors.Tests.MySql;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class SnapshotHandoverTests(DatabaseServers servers)
{
    private const string Expressions = "(id INT NOT NULL, j JSON, UNIQUE ((id + 1)), INDEX ((CAST(j->'$.n' AS UNSIGNED ARRAY))), "
        + "INDEX ((CAST(j->'$.s' AS CHAR(9) ARRAY))), INDEX ((CAST(j->'$.n' AS DECIMAL(5,2) ARRAY))), "
        + "INDEX ((CAST(j->'$.t' AS DATETIME(3) ARRAY)), (HEX(id)))); ALTER TABLE t ADD z VARCHAR(5) CHARSET latin1";

    private const string ExpressionRow = """VALUES (1, '{"n": [1, 2], "s": ["a"]}', 'é')""";

    public static TheoryData<string> Kinds => ["mariadb", "mysql"];

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task A_table_that_is_swapped_for_its_copy_during_the_snapshot_keeps_its_rows(string kind)
    {
        await using var db = new CapturedServer(
            servers.Create(kind), "FULL", ("max.batch.size", "1"), ("table.exclude.list", @".*\._.*"));
        db.Run(
            "CREATE TABLE a (id INT PRIMARY KEY)",
            "INSERT INTO a VALUES (1), (2), (3)",
            "CREATE TABLE t LIKE a",
            "INSERT INTO t VALUES (8), (9)",
            "CREATE TABLE _t_gho LIKE t",
            "INSERT INTO _t_gho VALUES (8)");
        await db.StartAsync();
        await db.ExpectAsync("r 1");

        db.Run("INSERT INTO _t_gho VALUES (9)", "RENAME TABLE t TO _t_del, _t_gho TO t", "INSERT INTO t VALUES (10)");

        Assert.Contains("r 9", await db.ReadUntilAsync("c 10"));
    }

    [SkippableTheory]
    [InlineData("mariadb", true)]
    [InlineData("mariadb", false)]
    [InlineData("mysql", true)]
    [InlineData("mysql", false)]
    public async Task An_initial_only_snapshot_starts_over_only_if_a_table_is_swapped(string kind, bool isSwapped)
    {
        await using var db = new CapturedServer(
            servers.Create(kind),
            "FULL",
            ("snapshot.mode", "initial_only"),
            ("max.batch.size", "1"),
            ("table.exclude.list", @".*\._.*"));
        db.Run("CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE t LIKE a", "CREATE TABLE z LIKE a");
        db.Run("INSERT INTO a VALUES (1), (2), (3)", "INSERT INTO t VALUES (8), (9)", "INSERT INTO z VALUES (99)");
        var created = db.Query("SELECT UNIX_TIMESTAMP()");
        Wait.Until(() => db.Query($"SELECT SIGN(UNIX_TIMESTAMP(NOW(3)) - {created} - 1.1)") == "1", () => "a second");
        db.Run("CREATE TABLE _t_gho LIKE t", "INSERT INTO _t_gho VALUES (8)");
        await db.StartAsync();
        await db.ExpectAsync("r 1");

        db.Run("INSERT INTO _t_gho VALUES (9)", "INSERT INTO z VALUES (100)");
        if (isSwapped)
        {
            db.Run("RENAME TABLE t TO _t_del, _t_gho TO t");
        }

        var rows = await db.ReadUntilAsync("r 99");
        Assert.Contains("r 9", rows);
        Assert.Equal(isSwapped, rows.Contains("r 1"));
    }

    [SkippableTheory]
    [InlineData("mariadb", "DROP x", "r 8|2")]
    [InlineData("mysql", "DROP x", "r 8|2")]
    [InlineData("mysql", "RENAME COLUMN x TO y, RENAME COLUMN y TO x", "r 8|one|2")]
    public async Task A_table_that_is_altered_before_the_snapshot_reaches_it_keeps_its_rows(
        string kind, string change, string row)
    {
        await using var db = new CapturedServer(servers.Create(kind), "FULL", ("max.batch.size", "1"));
        db.Run(
            "CREATE TABLE a (id INT PRIMARY KEY)",
            "INSERT INTO a VALUES (1), (2), (3)",
            "CREATE TABLE t (id INT PRIMARY KEY, x TEXT, y INT)",
            "INSERT INTO t VALUES (8, 'one', 2)");
        await db.StartAsync();
        await db.ExpectAsync("r 1");

        db.Run($"ALTER TABLE t {change}", "INSERT INTO a VALUES (10)");

        Assert.Contains(row, await db.ReadUntilAsync("c 10"));
    }

    [SkippableTheory]
    [InlineData("mariadb", "ALTER TABLE t MODIFY n INT")]
    [InlineData("mysql", "ALTER TABLE t MODIFY n INT")]
    [InlineData(
        "mariadb",
        "CREATE TABLE _new LIKE t; INSERT INTO _new SELECT id, ROUND(n) FROM t; RENAME TABLE t TO _old, _new TO t")]
    public async Task The_changes_after_a_repeated_snapshot_do_not_undo_a_migration(string kind, string migration)
    {
        await using var db = new CapturedServer(
            servers.Create(kind), "FULL", ("max.batch.size", "1"), ("table.exclude.list", @".*\._.*"));
        db.Run("CREATE TABLE t (id INT PRIMARY KEY, n DOUBLE)", "INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)");
        await db.StartAsync();
        await db.ExpectAsync("r 1|1");
        await db.DisposeAsync();
        db.Run(["UPDATE t SET n = 5.75 WHERE id = 1", .. migration.Split(';')]);

        await db.StartAsync();

        await db.ReadUntilAsync("u 1|5.75");
        await db.ExpectAsync("r 1|6", "r 2|2", "r 3|3");
    }

    [SkippableFact]
    public async Task A_table_that_is_created_and_migrated_before_a_repeated_snapshot_is_read_after_its_changes()
    {
        await using var db = new CapturedServer(servers.Create("mariadb"), "FULL", ("max.batch.size", "1"));
        db.Run("CREATE TABLE t (id INT PRIMARY KEY, n INT)", "INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)");
        await db.StartAsync();
        await db.ExpectAsync("r 1|1");
        await db.DisposeAsync();
        db.Run(
            "CREATE TABLE u (id INT PRIMARY KEY, n DOUBLE)",
            "INSERT INTO u VALUES (9, 5.75)",
            "ALTER TABLE u MODIFY n INT");

        await db.StartAsync();

        await db.ReadUntilAsync("c 9|5.75");
        await db.ExpectAsync("r 9|6");
    }

    [SkippableFact]
    public async Task A_snapshot_waits_for_an_XA_transaction_that_is_prepared()
    {
        await using var db = new CapturedServer(servers.Create("mariadb"), "FULL", ("max.batch.size", "1"));
        db.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)");
        await using var writer = await db.OpenAsync();
        foreach (var statement in new[]
        {
            "XA START 'w'",
            $"INSERT INTO {db.Name}.t VALUES (2)",
            "XA END 'w'",
            "XA PREPARE 'w'",
        })
        {
            await writer.QueryAsync(statement, default);
        }

        await db.StartAsync();
        try
        {
            Assert.Contains("XA transaction is prepared", await db.WaitForRetryAsync());
        }
        finally
        {
            await writer.QueryAsync("XA COMMIT 'w'", default);
        }

        await db.ExpectAsync("r 1", "r 2");
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Snapshot_mode_always_takes_a_snapshot_and_then_replays_changes_since_the_last_run(string kind)
    {
        await using var db = new CapturedServer(
            servers.Create(kind), "FULL", ("snapshot.mode", "always"), ("snapshot.locking.mode", "none"));
        await db.StartWithTableAsync();
        await db.DisposeAsync();
        db.Run("INSERT INTO t VALUES (1, 'a')", "DELETE FROM t WHERE id = 0");

        await db.StartAsync();

        await db.ExpectAsync("r 1|a", "c 1|a", "d 0|old", "tombstone 0");
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Streaming_can_be_enabled_after_an_initial_only_snapshot(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind), "FULL", ("snapshot.mode", "initial_only"));
        await db.StartWithTableAsync();
        db.Run("INSERT INTO t VALUES (1, 'a')");
        await db.RestartAsync();
        await db.ReadNothingUntilAsync(
            () => db.Notes.GetValueOrDefault("snapshot")?.Contains("no changes follow", StringComparison.Ordinal)
                == true);

        db.Set(("snapshot.mode", "initial"));
        await db.RestartAsync();

        await db.ExpectAsync("c 1|a");
    }

    [SkippableFact]
    public async Task A_new_snapshot_warns_if_deletes_cannot_be_replayed()
    {
        await using var db = new CapturedServer(servers.Create("mariadb"), "FULL", ("snapshot.mode", "always"));
        db.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)");

        await db.RestartAsync(new Dictionary<string, object?> { ["file"] = "purged.000001", ["pos"] = 4L });

        await db.ExpectAsync("r 1");
        Assert.Contains("stay in their topics", db.Notes.GetValueOrDefault("missed"));
    }

    [SkippableFact]
    public async Task Transactions_in_several_GTID_domains_are_emitted_once_across_a_restart()
    {
        // The domains stay on the shared server, as they would on any.
        await using var db = new CapturedServer(servers.Create("mariadb"));
        await db.StartWithTableAsync();
        db.Run(
            "SET gtid_domain_id = 7",
            "INSERT INTO t VALUES (1, 'a'), (2, 'b')",
            "SET gtid_domain_id = 0",
            "INSERT INTO t VALUES (3, 'c')");
        var records = await db.ExpectAsync("c 1|a", "c 2|b", "c 3|c");

        await db.RestartAsync(records[0].SourceOffset);
        await db.ExpectAsync("c 2|b", "c 3|c");
        await db.RestartAsync();
        db.Run("INSERT INTO t VALUES (4, 'd')");
        await db.ExpectAsync("c 4|d");
    }

    [SkippableTheory]
    [InlineData(
        "FULL",
        "(id INT PRIMARY KEY, h INT INVISIBLE DEFAULT 5, v INT AS (id * 2) VIRTUAL, s INT AS (id + 1) STORED)",
        "(id) VALUES (1)")]
    [InlineData(
        "NO_LOG",
        "(id INT PRIMARY KEY, h INT INVISIBLE DEFAULT 5, v INT AS (id * 2) VIRTUAL, s INT AS (id + 1) STORED)",
        "(id) VALUES (1)")]
    [InlineData("FULL", "(id TEXT NOT NULL, n INT, UNIQUE (id))", "VALUES ('a', 1)")]
    [InlineData("FULL", "(id VARCHAR(9) NOT NULL, n INT NOT NULL, UNIQUE (id(3)), UNIQUE (n))", "VALUES ('abcd', 1)")]
    [InlineData("FULL", "(a INT NOT NULL, b INT NOT NULL, UNIQUE (b, a), UNIQUE (a, b))", "VALUES (1, 2)")]
    [InlineData(
        "FULL",
        "(id INT, s DATE, e DATE, PERIOD FOR p(s, e), PRIMARY KEY (id, p WITHOUT OVERLAPS))",
        "VALUES (1, 20200101, 20210101)")]
    [InlineData(
        "FULL",
        "(a UUID, b UUID)",
        "VALUES ('123e4567-e89b-12d3-a456-426655440000', '123e4567-e89b-72d3-a456-426655440000')")]
    [InlineData("FULL", "(a SET('', 'x', 'y'), b SET('x', '', 'y'))", "VALUES (3, 7)")]
    [InlineData(
        "NO_LOG",
        "(a ENUM('a\\\\b', 'it''s', 'x,y', 'ü'), b ENUM('a\\\\b', 'it''s'), `c``.d ü` INT)",
        "VALUES (1, 2, 3)")]
    [InlineData(
        "FULL",
        "(a BIT(3), b BIT(11), y YEAR(2), u INT UNSIGNED, c CHAR(5) CHARSET utf32) ENGINE=MyISAM",
        "VALUES (5, 999, 24, 4e9, 'a ')")]
    [InlineData(
        "NO_LOG", "(id INT PRIMARY KEY, a INT); CREATE TABLE T (x INT, y INT PRIMARY KEY, z INT)", "VALUES (1, 2)")]
    [InlineData(
        "FULL",
        "(id INT, v DECIMAL(4,1) AS (id / 3) VIRTUAL, w TEXT AS (REPEAT('x', id)) VIRTUAL) ENGINE = Aria",
        "(id) VALUES (2)")]
    [InlineData(
        "NO_LOG",
        "(id TEXT NOT NULL, n INT, b BLOB, UNIQUE (id), UNIQUE (b, n)); ALTER TABLE t ADD z INT",
        "VALUES ('a', 1, 'b', 2)")]
    [InlineData("NO_LOG", "(id INT PRIMARY KEY, DB_ROW_HASH_1 INT UNIQUE) ENGINE = MEMORY", "VALUES (1, 2)")]
    [InlineData("FULL", "(a TEXT UNIQUE, DB_ROW_HASH_1 BIGINT)", "VALUES ('a', 2)")]
    [InlineData("FULL", Expressions, ExpressionRow, "mysql")]
    [InlineData("MINIMAL", Expressions, ExpressionRow, "mysql")]
    public async Task A_row_and_its_key_are_the_same_in_the_snapshot_and_in_the_log(
        string metadata, string table, string row, string kind = "mariadb")
    {
        await using var db = new CapturedServer(servers.Create(kind), metadata, ("tombstones.on.delete", "false"));
        db.Run([.. $"CREATE TABLE t {table}".Split(';'), $"INSERT INTO t {row}"]);
        await db.StartAsync();
        var read = Assert.Single(await db.ReadAsync(1));
        var key = CapturedServer.Show((Struct?)read.Key);
        var shown = CapturedServer.Show(read)[2..];

        db.Run("DELETE FROM t", $"INSERT INTO t {row}");

        Assert.All(
            await db.ExpectAsync($"d {shown}", $"c {shown}"),
            record => Assert.Equal(key, CapturedServer.Show((Struct?)record.Key)));
    }
}
