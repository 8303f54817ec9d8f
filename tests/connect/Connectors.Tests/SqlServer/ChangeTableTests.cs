using System.Text.Json;
using Milena.Connect.Api;
using Milena.Connectors.SqlServer;
using Milena.Connectors.Tests.Changes;
using Milena.Connectors.Tests.MySql;

namespace Milena.Connectors.Tests.SqlServer;

/// <summary>
/// Runs against the mock, or against the server given to <c>with-a-real-server.sh</c>. An expected record is written as
/// its operation (r = snapshot read, c = create, u = update, d = delete) and its column values, separated by "|".
/// </summary>
[Trait("Set", "Full")]
public sealed class ChangeTableTests
{
    [Fact]
    public async Task Snapshot_rows_are_followed_by_changes_in_the_Debezium_envelope()
    {
        await using var db = new CapturedTables();
        db.Commit("CREATE TABLE dbo.forgotten (id int)");
        await db.StartWithTableAsync();

        db.Commit(
            "INSERT INTO dbo.t (id, a) VALUES (1, 'a')",
            "UPDATE dbo.t SET a = 'b' WHERE id = 1",
            "DELETE FROM dbo.t WHERE id = 0");

        var update = (await db.ExpectAsync("c 1|a", "u 1|b", "d 0|old", "tombstone 0"))[1];
        var source = (Struct)((Struct)update.Value!)["source"]!;
        Assert.Equal(
            ($"live.{db.Name}.dbo.t", $"live.{db.Name}.dbo.t.Envelope"), (update.Topic, update.ValueSchema!.Name));
        Assert.Equal(
            $$"""{"server":"live","database":"{{db.Name}}"}""", JsonSerializer.Serialize(update.SourcePartition));
        Assert.Equal("1|a", FormatRowBefore(update));
        Assert.Equal(
            [
                "sqlserver", db.Name, "dbo", "t", update.SourceOffset["change_lsn"], update.SourceOffset["commit_lsn"],
                2L,
            ],
            source.Schema.Fields.Where((_, at) => at is 1 or 5 or > 8).Select(field => source[field.Name]));
        Assert.Matches("^[0-9a-f]{8}:[0-9a-f]{8}:[0-9a-f]{4}$", (string)source["commit_lsn"]!);
        var committed = DateTimeOffset.FromUnixTimeMilliseconds((long)source["ts_ms"]!);
        var expected = db.StandIn is null
            ? DateTimeOffset.UtcNow
            : new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
        Assert.InRange(committed, expected.AddMinutes(-10), expected.AddMinutes(10));
        Assert.EndsWith("dbo.forgotten.", db.Notes["capture"]);
    }

    [Fact]
    public async Task A_table_that_has_briefly_had_an_excluded_name_is_read_again()
    {
        // The tables are listed after sixty polls, so both renames usually fall between two listings.
        await using var db = new CapturedTables(("table.exclude.list", "dbo.away"), ("poll.interval.ms", "50"));
        db.Create("other");
        await db.StartWithTableAsync();
        db.Commit("INSERT INTO dbo.other (id, a) VALUES (0, 'streamed')");
        await db.ExpectAsync("c 0|streamed");

        db.Commit("EXEC sys.sp_rename @objname = 't', @newname = 'away'");
        db.Commit("UPDATE dbo.away SET a = 'new' WHERE id = 0", "INSERT INTO dbo.other (id, a) VALUES (1, 'passed')");
        await db.ExpectAsync("c 1|passed");
        db.Commit("EXEC sys.sp_rename @objname = 'away', @newname = 't'");

        await db.ExpectAsync("r 0|new");
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_partly_read_table_that_has_briefly_had_an_excluded_name_is_read_whole(bool captureLags)
    {
        Skip.If(RealServer.IsGiven, "only the stand-in can hold its capture job back");
        const string RenameAway = "EXEC sys.sp_rename @objname = 'later', @newname = 'away'";
        // With batches of one record, the source waits at the last record that the test has read.
        await using var db = new CapturedTables(
            ("table.exclude.list", "dbo.away"), ("max.batch.size", "1"), ("incremental.snapshot.chunk.size", "1"));
        await db.StartWithTableAsync();
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (1, 'streamed')");
        await db.ExpectAsync("c 1|streamed");
        db.Commit("CREATE TABLE dbo.later (id int PRIMARY KEY, a nvarchar(50))");
        db.Commit("INSERT INTO dbo.later (id, a) VALUES (1, 'a'), (2, 'b'), (3, 'c')");
        db.Enable("later", "later");
        await db.RestartAsync();
        await db.ExpectAsync("r 1|a");

        if (captureLags)
        {
            db.StandIn!.RunAheadOfCapture(RenameAway);
            await db.WaitForOffsetAsync(offset => !offset.ContainsKey("chunk_table"));
        }
        else
        {
            db.Commit(RenameAway);
        }

        db.Commit("UPDATE dbo.away SET a = 'new' WHERE id = 1", "INSERT INTO dbo.away (id, a) VALUES (4, 'd')");
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (2, 'passed')");
        await db.ExpectAsync("c 2|passed");
        db.Commit("EXEC sys.sp_rename @objname = 'away', @newname = 'later'");

        await db.ExpectAsync("r 1|new", "r 2|b", "r 3|c", "r 4|d");
    }

    [Theory]
    [InlineData("1")]
    [InlineData("2048")]
    public async Task A_restart_at_any_point_of_a_two_table_transaction_repeats_and_skips_nothing(
        string batch)
    {
        await using var db = new CapturedTables(
            ("max.batch.size", batch), ("provide.transaction.metadata", "true"), ("tombstones.on.delete", "false"));
        db.Create("other");
        await db.StartWithTableAsync();
        db.Commit(
            "INSERT INTO dbo.t (id, a) VALUES (1, 'a')",
            "INSERT INTO dbo.other (id, a) VALUES (7, 'x')",
            "UPDATE dbo.t SET a = 'b' WHERE id = 1",
            "UPDATE dbo.t SET id = id + 1",
            "UPDATE dbo.other SET a = 'y'");
        db.Commit("DELETE FROM dbo.other");

        // The row 1 must be deleted before the former row 0 takes its key.
        string[] all =
            [
                "BEGIN ", "c 1|a", "c 7|x", "u 1|b", "d 0|old", "d 1|b", "c 1|old", "c 2|b", "u 7|y", "END 8",
                "BEGIN ", "d 7|y", "END 1",
            ];
        var records = await db.ExpectAsync(all);

        foreach (var at in Enumerable.Range(0, all.Length - 1).Where(at => all[at] != "BEGIN "))
        {
            await db.RestartAsync(records[at].SourceOffset);
            await db.ExpectAsync(all[(at + 1)..]);
        }
    }

    [Fact]
    public async Task A_Debezium_offset_replays_its_transaction_unless_it_marks_a_completed_snapshot()
    {
        await using var db = new CapturedTables();
        await db.StartWithTableAsync();
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (1, 'a'), (2, 'b')");
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (3, 'c')");
        var milenaOffset = (await db.ExpectAsync("c 1|a", "c 2|b", "c 3|c"))[0].SourceOffset;
        var offset = milenaOffset.Where(pair => pair.Key is "commit_lsn" or "change_lsn" or "event_serial_no")
            .ToDictionary();

        await db.RestartAsync(offset);
        await db.ExpectAsync("c 1|a", "c 2|b", "c 3|c");

        await db.RestartAsync(
            new Dictionary<string, object?>(offset)
            {
                ["change_lsn"] = "NULL",
                ["snapshot"] = "INITIAL",
                ["snapshot_completed"] = true,
            });
        await db.ExpectAsync("c 3|c");

        await db.RestartAsync(new Dictionary<string, object?>(offset) { ["commit_lsn"] = "00000000:00000000:0001" });
        Assert.StartsWith("Changes are missed: the server does not know the commit", await db.ExpectFailureAsync());
    }

    [Fact]
    public async Task A_snapshot_that_was_cut_off_is_read_again_and_followed_by_the_deletes_since_its_start()
    {
        await using var db = new CapturedTables(("max.batch.size", "1"));
        db.Create();
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (1, 'a'), (2, 'b')");
        await db.StartAsync();
        await db.ExpectAsync("r 1|a");
        await db.DisposeAsync();

        db.Commit("DELETE FROM dbo.t WHERE id = 1");
        await db.StartAsync();

        await db.ExpectAsync("r 2|b", "d 1|a", "tombstone 1");
    }

    [Fact]
    public async Task A_second_capture_instance_replaces_the_first_and_a_new_table_is_picked_up()
    {
        await using var db = new CapturedTables(("snapshot.include.collection.list", "dbo.t"));
        await db.StartWithTableAsync();
        await db.DisposeAsync();
        db.Commit("ALTER TABLE dbo.t ADD b int NOT NULL DEFAULT 5");
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (1, 'a')");
        db.Enable("t", "t2");
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (2, 'b')");

        await db.StartAsync();
        var row = (Struct)((Struct)(await db.ExpectAsync("c 1|a", "c 2|b|5"))[1].Value!)["after"]!;
        Assert.Equal(5, row.Schema.FieldOf("b")!.Schema.Default);

        db.Disable("t", "t");
        db.Commit("ALTER TABLE dbo.t DROP COLUMN a");
        db.Create("late", "n int, twice AS n * 2");
        db.Commit("INSERT INTO dbo.t (id) VALUES (3)", "INSERT INTO dbo.late (n) VALUES (4)");
        Assert.Null((await db.ExpectAsync("c 3|null|5", "c 4"))[1].Key);
    }

    [Theory]
    [InlineData("nvarchar(9)")]
    [InlineData("varchar(9)")]
    public async Task A_table_captured_later_is_snapshotted_incrementally_despite_changes_and_crashes(string type)
    {
        await using var db = new CapturedTables(("incremental.snapshot.chunk.size", "7"), ("max.batch.size", "5"));
        await db.StartWithTableAsync();
        var table = Enumerable.Range(0, 100).ToDictionary(id => id, _ => 0);
        db.Commit($"CREATE TABLE dbo.later (tenant {type} NOT NULL, id int NOT NULL, n int, PRIMARY KEY (tenant, id))");
        db.Commit(
            $"INSERT INTO dbo.later (tenant, id, n) VALUES {string.Join(", ", table.Keys.Select(id => $"('x{id % 3}', {id}, 0)"))}");
        db.Enable("later", "later");
        var random = new Random(1);
        var driver = new KillDriver(db, random, isExactlyOnce: false);

        for (var step = 1; step <= 6; step++)
        {
            var count = driver.Records.Count;
            var deleted = random.Next(50);
            var updated = random.Next(50, 100);
            db.Commit(
                $"DELETE FROM dbo.later WHERE id = {deleted}", $"UPDATE dbo.later SET n = {step} WHERE id = {updated}");
            table.Remove(deleted);
            table[updated] = step;
            await driver.KillAsync();
            await driver.PollUntilAsync(() => driver.Records.Count > count + 12 || !FindDifferences().Any());
        }

        await driver.PollUntilEqualAsync(FindDifferences);
        Assert.DoesNotContain(driver.Records, record => record.Topic.EndsWith(".t", StringComparison.Ordinal));

        IEnumerable<string> FindDifferences() => driver.Topics.FindDifferences(
            $"live.{db.Name}.dbo.later",
            table.Select(row => new Dictionary<string, string> { ["id"] = $"{row.Key}", ["n"] = $"{row.Value}" }),
            "id");
    }

    [Fact]
    public async Task Null_in_an_old_change_stays_null_when_its_column_is_NOT_NULL_by_now()
    {
        await using var db = new CapturedTables();
        await db.StartWithTableAsync();
        await db.DisposeAsync();
        db.Commit("INSERT INTO dbo.t (id) VALUES (1)", "UPDATE dbo.t SET a = 'set' WHERE id = 1");
        db.Commit("ALTER TABLE dbo.t ALTER COLUMN a nvarchar(50) NOT NULL");

        await db.StartAsync();

        Assert.Equal("1|null", FormatRowBefore((await db.ExpectAsync("c 1|null", "u 1|set"))[1]));
    }

    [Fact]
    public async Task Large_values_that_the_server_leaves_out_of_old_rows_are_filled_in_or_marked()
    {
        await using var db =
            new CapturedTables(("unavailable.value.placeholder", "?"), ("tombstones.on.delete", "false"));
        db.Create("t", "id int PRIMARY KEY, n int, large nvarchar(max), ancient text");
        db.Commit("INSERT INTO dbo.t (id, n, ancient) VALUES (1, 1, 'x')");
        await db.StartAsync();
        await db.ExpectAsync("r 1|1|null|x");

        db.Commit(
            "UPDATE dbo.t SET large = 'L'",
            "UPDATE dbo.t SET n = 2",
            "UPDATE dbo.t SET ancient = 'y'",
            "DELETE FROM dbo.t");

        var records = await db.ExpectAsync("u 1|1|L|x", "u 1|2|L|x", "u 1|2|L|y", "d 1|2|L|?");
        Assert.Equal(["1|1|null|x", "1|1|L|x", "1|2|L|?"], records.Take(3).Select(FormatRowBefore));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Missed_changes_fail_the_task_unless_the_snapshot_mode_is_when_needed(bool isCleanedUp)
    {
        await using var db = new CapturedTables();
        db.Create("other");
        await db.StartWithTableAsync();
        await db.DisposeAsync();
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (1, 'a')");
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (2, 'b')");
        if (isCleanedUp)
        {
            db.CleanUp("t");
        }
        else
        {
            db.Disable("t", "t");
            db.Enable("t", "t");
        }

        await db.StartAsync();
        Assert.StartsWith("Changes are missed: the changes of dbo.t after", await db.ExpectFailureAsync());

        db.Set(("snapshot.mode", "when_needed"));
        await db.RestartAsync();
        await db.ExpectAsync("r 0|old", "r 1|a", "r 2|b");
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (3, 'c')");
        await db.ExpectAsync("c 3|c");
    }

    [SkippableFact]
    public async Task A_cleanup_just_before_the_change_table_is_queried_is_detected()
    {
        Skip.If(RealServer.IsGiven, "only the stand-in can clean up at that moment");
        await using var db = new CapturedTables();
        await db.StartWithTableAsync();
        await db.DisposeAsync();
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (1, 'a')");
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (2, 'b')");
        db.StandIn!.Before = statement =>
        {
            if (statement.Contains("[t_CT]", StringComparison.Ordinal))
            {
                db.CleanUp("t");
            }
        };

        await db.StartAsync();

        Assert.StartsWith("Changes are missed", await db.ExpectFailureAsync());
    }

    [Fact]
    public async Task Each_database_gets_a_task_and_wrong_settings_and_offsets_are_refused()
    {
        await using var db =
            new CapturedTables(("database.names", "a,b"), ("driver.sendStringParametersAsUnicode", "false"));
        await using var connector = new SqlServerConnector();
        await connector.StartAsync(db, connector.Config.Parse(db.Settings), default);

        Assert.Equal(["a", "b"], (await connector.DivideAsync(3, default)).Select(task => task["database.names"]));
        Assert.Contains(
            "tasks.max",
            (await Assert.ThrowsAsync<ConfigException>(async () => await connector.DivideAsync(1, default))).Message);
        Assert.Contains("driver.sendStringParametersAsUnicode", db.Notes["settings"]);
        var partition = new Dictionary<string, object?> { ["server"] = "live", ["database"] = "a" };
        Assert.Throws<ConnectException>(
            () => connector.CheckOffset(partition, new Dictionary<string, object?> { ["commit_lsn"] = "27" }));
        Assert.Throws<ConnectException>(
            () => connector.CheckOffset(new Dictionary<string, object?> { ["server"] = "live" }, null));
        db.Set(("database.names", "a,A"), ("driver.trustStore", "trusted.jks"));
        Assert.Equal(2, (await connector.FindProblemsAsync(connector.Config.Parse(db.Settings), default)).Count);
    }

    private static string FormatRowBefore(SourceRecord record) =>
        CapturedServer.Show((Struct?)((Struct)record.Value!)["before"]);
}
