using Milena.Connect.Api;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Connectors.Tests.MySql;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class BinlogTests(DatabaseServers servers)
{
    public static TheoryData<string> Kinds => ["mariadb", "mysql"];

    public static TheoryData<string, string> KindsAndMetadata =>
        new() { { "mariadb", "FULL" }, { "mariadb", "NO_LOG" }, { "mysql", "FULL" }, { "mysql", "MINIMAL" } };

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Snapshot_rows_are_followed_by_changes_in_Debeziums_envelope(string kind)
    {
        await using var db = new CapturedServer(
            servers.Create(kind), "FULL", ("skipped.operations", "none"), ("table.exclude.list", @".*\.other"));
        await db.StartWithTableAsync();
        db.Run(
            "CREATE TABLE other (id INT)",
            "INSERT INTO other VALUES (1)",
            "INSERT INTO t VALUES (1, 'apple')",
            "UPDATE t SET a = 'pear' WHERE id = 1",
            "UPDATE t SET id = 2 WHERE id = 1",
            "DELETE FROM t WHERE id = 0",
            "TRUNCATE TABLE t");

        var records = await db.ExpectAsync(
            "c 1|apple", "u 1|pear", "d 1|pear", "tombstone 1", "c 2|pear", "d 0|old", "tombstone 0", "t ");

        var update = (Struct)records[1].Value!;
        var source = (Struct)((Struct)records[1].Value!)["source"]!;
        Assert.Equal("1|apple", CapturedServer.Show((Struct?)update["before"]));
        Assert.Equal(($"shop.{db.Name}.t", $"shop.{db.Name}.t.Envelope"), (records[1].Topic, update.Schema.Name));
        Assert.Equal($"io.debezium.connector.{kind}.Source", source.Schema.Name);
        Assert.Equal(
            [kind, db.Name, "t", db.End[0]],
            new[] { source["connector"], source["db"], source["table"], source["file"] });
        Assert.Matches(@"^(0-\d+-\d+|[-0-9a-f]{36}:\d+)$", (string)source["gtid"]!);
        Assert.InRange((long)source["ts_ms"]!, (long)update["ts_ms"]! - 3_600_000, (long)update["ts_ms"]!);
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task A_task_restarted_mid_transaction_resumes_after_its_last_row(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind), "FULL", ("provide.transaction.metadata", "true"));
        await db.StartWithTableAsync();
        db.Run("BEGIN", "INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c')", "DELETE FROM t WHERE id = 0", "COMMIT");
        string[] all = ["BEGIN ", "c 1|a", "c 2|b", "c 3|c", "d 0|old", "tombstone 0", "END 4"];
        var records = await db.ExpectAsync(all);

        await db.RestartAsync(records[2].SourceOffset);
        await db.ExpectAsync(all[3..]);
        // A delete is repeated unless its tombstone was delivered too.
        await db.RestartAsync(records[4].SourceOffset);
        await db.ExpectAsync(all[4..]);
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task An_interrupted_snapshot_restarts_and_emits_deletes_for_rows_removed_in_between(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind), "FULL", ("max.batch.size", "1"));
        db.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1), (2), (3)");
        await db.StartAsync();
        await db.ExpectAsync("r 1");
        await db.DisposeAsync();
        db.Run("DELETE FROM t WHERE id = 1");

        await db.StartAsync();

        await db.ExpectAsync("r 2", "r 3", "d 1", "tombstone 1");
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Rows_written_while_the_snapshot_starts_are_emitted_exactly_once(string kind)
    {
        const int Rows = 400;
        await using var db = new CapturedServer(servers.Create(kind));
        db.Run("CREATE TABLE t (id INT PRIMARY KEY)");
        await db.StartAsync();
        var writing = Task.Run(
            () => db.Run([.. Enumerable.Range(0, Rows).Select(id => $"INSERT INTO t SELECT {id} + SLEEP(0.001)")]));

        var records = await db.ReadAsync(Rows);

        await writing;
        Assert.Equal(Enumerable.Range(0, Rows), records.Select(record => (int)((Struct)record.Key!)["id"]!));
    }

    [SkippableTheory]
    [MemberData(nameof(KindsAndMetadata))]
    public async Task Records_follow_a_table_that_is_changed_or_swapped(string kind, string metadata)
    {
        await using var db = new CapturedServer(servers.Create(kind), metadata, ("table.include.list", @".*\.t"));
        await db.StartWithTableAsync();
        db.Run(
            "INSERT INTO t VALUES (1, 'a')",
            "ALTER TABLE t ADD n INT NOT NULL DEFAULT 7 FIRST",
            "INSERT INTO t VALUES (8, 2, 'b')");
        var added = await db.ExpectAsync("c 1|a", "c 8|2|b");
        Assert.Equal(7, added[1].ValueSchema!.FieldOf("after")!.Schema.FieldOf("n")!.Schema.Default);

        db.Run(
            "CREATE TABLE fresh (n INT, id INT, b VARCHAR(500), PRIMARY KEY (id, n))",
            "RENAME TABLE t TO gone, fresh TO t");
        db.Run("INSERT INTO t VALUES (9, 3, 'c')");

        // The name t now refers to another table, so that table is snapshotted too.
        var swapped = (await db.ExpectAsync("c 9|3|c", "r 9|3|c"))[0];
        Assert.Equal(
            ["n", "id", "b"], swapped.ValueSchema!.FieldOf("after")!.Schema.Fields.Select(field => field.Name));
        Assert.Equal("3|9", CapturedServer.Show((Struct?)swapped.Key));
    }

    [SkippableTheory]
    [MemberData(nameof(KindsAndMetadata))]
    public async Task A_row_logged_before_ALTER_TABLE_keeps_its_old_columns_or_fails_the_task(
        string kind, string metadata)
    {
        await using var db = new CapturedServer(servers.Create(kind), metadata);
        db.Run("CREATE TABLE t (id INT PRIMARY KEY, price INT, weight INT)", "INSERT INTO t VALUES (0, 0, 0)");
        await db.StartAsync();
        await db.ExpectAsync("r 0|0|0");
        await db.DisposeAsync();
        // The stored types stay the same, so only the statement tells that the columns have changed places.
        db.Run("INSERT INTO t VALUES (1, 10, 20)", "FLUSH BINARY LOGS", "ALTER TABLE t MODIFY price INT AFTER weight");

        await db.StartAsync();

        if (metadata == "FULL")
        {
            Assert.Equal(10, ((Struct)((Struct)Assert.Single(await db.ReadAsync(1)).Value!)["after"]!)["price"]);
        }
        else
        {
            Assert.Matches(
                "cannot be known: the table was changed later.*binlog_row_metadata=FULL",
                await db.ExpectFailureAsync());
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Binlog_rotation_is_followed_and_purged_changes_fail_the_task(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind));
        await db.StartWithTableAsync();
        db.Run("FLUSH BINARY LOGS", "INSERT INTO t VALUES (1, 'a')", "FLUSH BINARY LOGS");
        await db.ExpectAsync("c 1|a");
        await db.WaitForOffsetAsync(offset => Equals(offset["file"], db.End[0]));
        await db.DisposeAsync();
        db.Run("INSERT INTO t VALUES (2, 'b')");
        // The server keeps a file until it notices that its reader is gone, which takes a write.
        Wait.Until(
            () =>
            {
                db.Run("FLUSH BINARY LOGS", "FLUSH ENGINE LOGS");
                var last = db.End[0];
                db.Run($"PURGE BINARY LOGS TO '{last}'");
                return string.CompareOrdinal(db.Query("SHOW BINARY LOGS").Split(',')[0], (string)db.Offset!["file"]!)
                    > 0;
            },
            () => "the old files are purged");

        await db.StartAsync();
        Assert.StartsWith("Changes are missed: the server cannot send its log", await db.ExpectFailureAsync());

        db.Set(("snapshot.mode", "when_needed"));
        await db.RestartAsync();
        await db.ExpectAsync("r 0|old", "r 1|a", "r 2|b");
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task The_source_resumes_from_a_Debezium_offset_by_file_or_GTIDs(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind));
        db.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)");
        var end = db.End;
        var gtids = db.Query(db.IsMariaDb ? "SELECT @@gtid_binlog_pos" : "SELECT @@gtid_executed");
        db.Run("INSERT INTO t VALUES (2)");
        var offset = new Dictionary<string, object?>
        {
            ["ts_sec"] = 1L,
            ["file"] = end[0],
            ["pos"] = long.Parse(end[1], System.Globalization.CultureInfo.InvariantCulture),
            ["server_id"] = 1L,
        };

        await db.RestartAsync(offset);
        await db.ExpectAsync("c 2");
        await db.RestartAsync(
            new Dictionary<string, object?>(offset) { ["file"] = "elsewhere.000009", ["gtids"] = gtids });
        await db.ExpectAsync("c 2");
        await db.RestartAsync(new Dictionary<string, object?>(offset) { ["log_of_server"] = "another" });
        Assert.Contains("Only GTIDs are valid on another server", await db.ExpectFailureAsync());
    }

    [SkippableTheory]
    [InlineData("mariadb", "SET binlog_row_image = MINIMAL;UPDATE t SET a = 'b'", "binlog_row_image=FULL")]
    [InlineData("mariadb", "SET binlog_format = STATEMENT;UPDATE t SET a = 'b'", "binlog_format=ROW")]
    [InlineData("mariadb", "ALTER TABLE t ADD SYSTEM VERSIONING;UPDATE t SET a = 'b'", "system-versioned")]
    [InlineData(
        "mariadb",
        "SET sql_log_bin = 0;ALTER TABLE t ADD n INT;SET sql_log_bin = 1;UPDATE t SET a = 'b'",
        "they differ")]
    [InlineData("mariadb", "ALTER TABLE t ADD e ENUM('😀');UPDATE t SET e = 1", "does not show label 1")]
    [InlineData("mysql", "SET binlog_row_image = MINIMAL;UPDATE t SET a = 'b'", "binlog_row_image=FULL")]
    [InlineData("mysql", "SET binlog_format = STATEMENT;UPDATE t SET a = 'b'", "binlog_format=ROW")]
    [InlineData(
        "mysql",
        "ALTER TABLE t ADD j JSON;SET binlog_row_value_options = PARTIAL_JSON;UPDATE t SET a = 'b'",
        "parts of JSON")]
    public async Task Incompletely_logged_changes_fail_the_task_with_the_cause(
        string kind, string statements, string named)
    {
        await using var db = new CapturedServer(servers.Create(kind), "MINIMAL");
        await db.StartWithTableAsync();
        // Wait for one change, to be sure that the connector has loaded the table definition before the statements run.
        db.Run("INSERT INTO t VALUES (1, 'a')");
        await db.ExpectAsync("c 1|a");

        db.Run(statements.Split(';'));

        Assert.Contains(named, await db.ExpectFailureAsync());
    }

    [SkippableFact]
    public async Task Rolled_back_rows_are_either_omitted_or_fail_the_task()
    {
        await using var db = new CapturedServer(servers.Create("mariadb"), "FULL", ("table.include.list", @".*\.t"));
        await db.StartWithTableAsync();
        db.Run(
            "BEGIN",
            "INSERT INTO t VALUES (1, 'a')",
            "SAVEPOINT s",
            "INSERT INTO t VALUES (2, 'b')",
            "ROLLBACK TO s",
            "COMMIT");
        await db.ExpectAsync("c 1|a");

        db.Run(
            "CREATE TABLE m (id INT) ENGINE = MyISAM", "BEGIN", "INSERT INTO t VALUES (3, 'c')", "SAVEPOINT s",
            "INSERT INTO m VALUES (1)", "INSERT INTO t VALUES (4, 'd')", "ROLLBACK TO s", "COMMIT");

        await db.ExpectAsync("c 3|c", "c 4|d");
        Assert.Contains("takes back rows", await db.ExpectFailureAsync());
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Compressed_events_are_read(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind), "MINIMAL");
        await db.StartWithTableAsync();
        var text = new string('x', 400);
        var setting = db.IsMariaDb ? "GLOBAL log_bin_compress" : "binlog_transaction_compression";

        db.Run(
            $"SET {setting} = ON",
            $"ALTER TABLE t ADD n INT COMMENT '{text}'",
            $"INSERT INTO t VALUES (1, '{text}', 1), (2, '{text}', 2)",
            "UPDATE t SET n = 3 WHERE id = 1",
            "DELETE FROM t WHERE id = 2",
            $"SET {setting} = OFF");

        await db.ExpectAsync($"c 1|{text}|1", $"c 2|{text}|2", $"u 1|{text}|3", $"d 2|{text}|2", "tombstone 2");
        Assert.Matches("_compressed|Transaction_payload", db.Query($"SHOW BINLOG EVENTS IN '{db.End[0]}'"));
    }

    [SkippableTheory]
    [InlineData("mariadb", "disable", "")]
    [InlineData("mysql", "disabled", ", LOCK TABLES")]
    [InlineData("mysql", "required", ", RELOAD")]
    public async Task A_user_with_the_documented_rights_logs_in_with_a_password(string kind, string tls, string more)
    {
        await using var db = new CapturedServer(servers.Create(kind), "MINIMAL", ("database.ssl.mode", tls));
        db.Run(
            $"CREATE USER {db.Name}@localhost IDENTIFIED BY 'a long secret with ü in it'",
            $"GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT{more} ON *.* TO {db.Name}@localhost");
        db.Set(("database.user", db.Name), ("database.password", "a long secret with ü in it"));
        await db.StartWithTableAsync();
        db.Run("INSERT INTO t VALUES (1, 'a')");
        await db.ExpectAsync("c 1|a");

        db.Set(("database.password", "wrong"));
        await db.RestartAsync();
        Assert.Contains("Access denied", await db.ExpectFailureAsync());
        // One server has no TLS, and the other has a self-signed certificate.
        db.Set(("database.ssl.mode", "verify_ca"));
        await db.RestartAsync();
        Assert.Contains("TLS", await db.ExpectFailureAsync());
    }
}
