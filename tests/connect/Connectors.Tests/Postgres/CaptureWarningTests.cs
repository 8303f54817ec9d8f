using Milena.Connectors.Tests.Jdbc;
using Milena.Connectors.Tests.MySql;
using Milena.Support;

namespace Milena.Connectors.Tests.Postgres;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class CaptureWarningTests(DatabaseServers servers)
{
    private const string LoggingSubject = "logging without snapshot";

    [SkippableFact]
    public async Task Tables_that_share_a_topic_raise_an_alert()
    {
        await using var database = new CapturedDatabase(servers, ("snapshot.mode", "initial_only"));
        database.Run("CREATE TABLE a_b AS SELECT 1 AS id", "CREATE TABLE a$b AS SELECT 1 AS id");
        await database.StartAsync();

        await database.ReadAsync(2);

        Assert.Contains("public.a$b", database.Failures["topics"]);
    }

    [SkippableFact]
    public async Task A_mask_hides_its_column_or_is_reported()
    {
        await using var database = new CapturedDatabase(
            servers,
            ("snapshot.mode", "initial_only"),
            ("column.truncate.to.2.chars", "public.t.(secret|note)"),
            ("column.mask.with.3.chars", "public.t.(mail|secret|pin)"));
        database.Run(
            "CREATE TABLE t (mail TEXT PRIMARY KEY, secret TEXT, pin INT, note TEXT)",
            "INSERT INTO t VALUES ('ann', 'secret', 1234, 'a😀b')");
        await database.StartAsync();

        Assert.Equal("r ***|***|1234|a", CapturedServer.Show(Assert.Single(await database.ReadAsync(1))));
        Assert.EndsWith("public.t.mail, public.t.pin.", database.Notes["masks"]);
    }

    [SkippableFact]
    public async Task A_publication_that_overrides_the_settings_is_reported()
    {
        await using var database = new CapturedDatabase(servers, ("publish.via.partition.root", "true"));
        database.Run(
            "CREATE TABLE t AS SELECT 1 AS id",
            "CREATE PUBLICATION dbz_publication FOR TABLE t WITH (publish = 'insert')");
        await database.StartAsync();

        await database.ReadAsync(1);

        Assert.Matches(@"updates, deletes\..*publish.via.partition.root", database.Notes["publication"]);
        await database.DropSlotAsync();
    }

    [SkippableTheory]
    [InlineData("snapshot.mode", "no_data")]
    [InlineData("snapshot.mode", "never")]
    [InlineData("snapshot.include.collection.list", "public.other")]
    public async Task A_table_without_a_snapshot_gets_a_notice_if_it_was_unlogged(string setting, string value)
    {
        await using var database = new CapturedDatabase(servers, (setting, value));
        database.Run("CREATE TABLE narrow (id INT PRIMARY KEY)", "CREATE TABLE wide (id INT PRIMARY KEY, a TEXT)");
        database.Run("CREATE TABLE packed (id INT PRIMARY KEY, a TEXT)", "CREATE TABLE untouched (id INT)");
        await database.StartAsync();
        await database.WaitForStreamingAsync();

        database.Run("VACUUM FULL packed", "ALTER TABLE wide SET UNLOGGED");
        database.Run("ALTER TABLE narrow SET UNLOGGED", "ALTER TABLE narrow SET LOGGED");
        await database.ReadNothingUntilAsync(() => database.Notes.ContainsKey(LoggingSubject));
        Assert.EndsWith("Tables: public.narrow.", database.Notes[LoggingSubject]);

        // That listing has lacked the other table, because a publication has no unlogged tables.
        database.Run("ALTER TABLE wide SET LOGGED");
        await database.ReadNothingUntilAsync(() => database.Notes[LoggingSubject]!.Contains("public.wide"));
        Assert.EndsWith("Tables: public.narrow, public.wide.", database.Notes[LoggingSubject]);
        Assert.Null(database.Failures[LoggingSubject]);
        await database.DropSlotAsync();
    }

    [SkippableFact]
    public async Task A_rewritten_table_gets_no_notice_if_the_publication_names_it()
    {
        await using var database = new CapturedDatabase(
            servers, ("snapshot.mode", "no_data"), ("table.include.list", "public.t,public.later"));
        database.Run("CREATE TABLE t (id INT PRIMARY KEY, a TEXT)", "CREATE PUBLICATION dbz_publication FOR TABLE t");
        await database.StartAsync();
        await database.WaitForStreamingAsync();

        // The alert about the unpublished table comes and goes, which shows that the tables were listed again.
        database.Run("ALTER TABLE t ALTER id TYPE BIGINT", "CREATE TABLE later (id INT PRIMARY KEY)");
        await database.ReadNothingUntilAsync(() => database.Failures.GetValueOrDefault("tables") is not null);
        database.Run("ALTER PUBLICATION dbz_publication ADD TABLE later");
        await database.ReadNothingUntilAsync(() => database.Failures["tables"] is null);

        Assert.DoesNotContain(LoggingSubject, database.Notes);
        await database.DropSlotAsync();
    }

    [SkippableFact]
    public async Task A_slot_that_holds_much_log_raises_an_alert_while_the_task_is_paused()
    {
        Skip.IfNot(TestProfile.IsNightly, "it writes 64 MiB of log; PROFILE=nightly has it");
        await using var database = new CapturedDatabase(servers);
        database.Run("SELECT pg_create_logical_replication_slot('abandoned', 'pgoutput')");
        await database.StartAsync();
        await database.WaitForStreamingAsync();
        await database.PauseAsync();
        try
        {
            database.Run("ALTER SYSTEM SET max_wal_size = '32MB'", "SELECT pg_reload_conf()");
            database.Run([.. Enumerable.Repeat("SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal()", 4)]);

            Wait.Until(() => database.Failures.GetValueOrDefault("slots") is not null, () => "the alert");
            Assert.Matches($"abandoned.*{database.Slot}", database.Failures["slots"]);
        }
        finally
        {
            database.Run("ALTER SYSTEM RESET max_wal_size", "SELECT pg_reload_conf()");
            database.Run("SELECT pg_drop_replication_slot('abandoned')");
            await database.DropSlotAsync();
        }
    }
}
