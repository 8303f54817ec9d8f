using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Connectors.Tests.MySql;

public sealed class MySqlFailureTests
{
    private const string NightlySkipReason = "it starts servers of its own; PROFILE=nightly has it";

    [SkippableTheory]
    [InlineData("mariadb", "--binlog-checksum=CRC32")]
    [InlineData("mysql", "--gtid-mode=OFF")]
    [InlineData("mysql", "--binlog-checksum=NONE")]
    public async Task Streaming_resumes_after_a_killed_server_restarts(string kind, string option)
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        using var server = new MySqlServer(kind, option, "--innodb-flush-log-at-trx-commit=1");
        await using var db = new CapturedServer(server.Create("shop"));
        await db.StartWithTableAsync();
        db.Run("INSERT INTO t VALUES (1, 'a')");
        await db.ExpectAsync("c 1|a");

        server.Kill();
        server.Start();
        db.Run("INSERT INTO t VALUES (2, 'b')");

        await db.ExpectAsync("c 2|b");
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task The_source_resumes_mid_transaction_after_failover_to_a_replica(string kind)
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        using var primary = new MySqlServer(kind);
        using var replica =
            new MySqlServer(kind, "--log-bin=other", "--relay-log=relay", "--binlog-row-event-max-size=256");
        await using var db = new CapturedServer(primary.Create("shop"), "MINIMAL");
        await db.StartWithTableAsync();
        var text = new string('x', 200);
        db.Run($"INSERT INTO t VALUES (1, '{text}'), (2, '{text}'), (3, '{text}')");
        var records = await db.ExpectAsync($"c 1|{text}", $"c 2|{text}", $"c 3|{text}");

        db.Set(("database.port", $"{replica.Port}"));
        await db.RestartAsync(records[1].SourceOffset);
        Assert.Contains("the server lacks transactions that were read already", await db.ExpectFailureAsync());

        replica.Open().Run(
            db.IsMariaDb
                ? $"CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = {primary.Port}, MASTER_USER = 'root', MASTER_USE_GTID = slave_pos"
                : $"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {primary.Port}, SOURCE_USER = 'root', "
                    + "SOURCE_AUTO_POSITION = 1",
            "START REPLICA");
        var executed = db.IsMariaDb ? "SELECT @@gtid_binlog_pos" : "SELECT @@gtid_executed";
        Wait.Until(() => replica.Open().Query(executed)[0] == db.Query(executed), () => "the replica has caught up");
        primary.Kill();
        replica.Open("shop").Run("STOP REPLICA", "INSERT INTO t VALUES (4, 'new')");
        await db.RestartAsync(records[1].SourceOffset);

        await db.ExpectAsync($"c 3|{text}", "c 4|new");
    }

    [SkippableTheory]
    [InlineData("mariadb", "--binlog-checksum=CRC32", false, "")]
    [InlineData("mariadb", "--binlog-checksum=CRC32", true, "")]
    [InlineData("mariadb", "--binlog-checksum=CRC32", false, " TO 100")]
    [InlineData("mysql", "--gtid-mode=ON", false, "")]
    [InlineData("mysql", "--gtid-mode=ON", false, " TO 100")]
    [InlineData("mysql", "--gtid-mode=OFF", true, "")]
    public async Task A_binlog_reset_is_detected_even_if_the_new_log_has_grown_past_the_offset(
        string kind, string option, bool rotates, string to)
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        using var server = new MySqlServer(kind, option);
        await using var db = new CapturedServer(server.Create("shop"));
        await db.StartWithTableAsync();
        db.Run(rotates ? "FLUSH BINARY LOGS" : "DO 0", "INSERT INTO t VALUES (1, 'a')");
        await db.ExpectAsync("c 1|a");
        await db.DisposeAsync();
        WaitForNextSecond(db);
        db.Run((db.IsMariaDb ? "RESET MASTER" : "RESET BINARY LOGS AND GTIDS") + to, "DELETE FROM t");
        db.Run([.. Enumerable.Range(2, 9).Select(id => $"INSERT INTO t VALUES ({id}, 'new')")]);

        await db.StartAsync();
        Assert.Matches("^Changes are missed: .*log was reset", await db.ExpectFailureAsync());

        db.Set(("snapshot.mode", "when_needed"));
        await db.RestartAsync();
        await db.ExpectAsync([.. Enumerable.Range(2, 9).Select(id => $"r {id}|new")]);
        db.Run("INSERT INTO t VALUES (11, 'b')");
        await db.RestartAsync();
        await db.ExpectAsync("c 11|b");
    }

    [SkippableTheory]
    [InlineData("mariadb", "RESET MASTER")]
    [InlineData("mariadb", "RESET MASTER TO 100")]
    [InlineData("mysql", "RESET BINARY LOGS AND GTIDS")]
    [InlineData("mysql", "RESET BINARY LOGS AND GTIDS TO 100")]
    public async Task A_binlog_reset_is_detected_while_streaming(string kind, string reset)
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        using var server = new MySqlServer(kind);
        await using var db = new CapturedServer(server.Create("shop"));
        await db.StartWithTableAsync();
        db.Run("INSERT INTO t VALUES (1, 'a')");
        await db.ExpectAsync("c 1|a");
        WaitForNextSecond(db);

        db.Run([reset, .. Enumerable.Range(2, 9).Select(id => $"INSERT INTO t VALUES ({id}, 'new')")]);

        Assert.StartsWith("Changes are missed", await db.ExpectFailureAsync());
    }

    [SkippableFact]
    public async Task An_uppercase_TRUNCATE_uses_the_usual_topic_on_a_case_insensitive_server()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlySkipReason);
        using var server = new MySqlServer("mariadb", "--lower-case-table-names=1");
        await using var db = new CapturedServer(server.Create("shop"), "FULL", ("skipped.operations", "none"));
        await db.StartWithTableAsync();

        db.Run("TRUNCATE SHOP.T");

        Assert.Equal("shop.shop.t", Assert.Single(await db.ExpectAsync("t ")).Topic);
    }

    /// <summary>A connector that reconnects tells binlog files apart by their creation times, in seconds.</summary>
    private static void WaitForNextSecond(CapturedServer db)
    {
        var now = db.Query("SELECT UNIX_TIMESTAMP()");
        Wait.Until(() => db.Query("SELECT UNIX_TIMESTAMP()") != now, () => "the next second");
    }
}
