using Microsoft.Extensions.Time.Testing;
using Milena.Connectors.SqlServer;

namespace Milena.Connectors.Tests.SqlServer;

public sealed class CaptureWarningTests
{
    [Fact]
    public async Task A_capture_job_raises_an_alert_while_it_does_not_advance()
    {
        await using var db = new CapturedTables();
        var time = new FakeTimeProvider();
        var warnings = new CaptureWarnings(db, time);
        var alerts = new List<bool>();

        foreach (var commit in new uint[] { 1, 1, 1, 2, 2 })
        {
            time.Advance(TimeSpan.FromMinutes(10));
            warnings.CheckJob(new Lsn(commit));
            alerts.Add(db.Failures.GetValueOrDefault("capture job") is not null);
        }

        Assert.Equal([false, false, true, false, false], alerts);
    }

    [Fact]
    public async Task A_new_column_is_reported_until_it_is_captured()
    {
        await using var db = new CapturedTables();
        await db.StartWithTableAsync();

        db.Commit("ALTER TABLE dbo.t ADD b int");
        await db.ReadNothingUntilAsync(() => db.Failures.GetValueOrDefault("new columns") is not null);
        Assert.EndsWith("dbo.t.b.", db.Notes["columns"]);
        Assert.EndsWith("dbo.t.b.", db.Failures["new columns"]);

        db.Enable("t", "wider");
        await db.ReadNothingUntilAsync(() => db.Failures["new columns"] is null);
        Assert.Null(db.Notes["columns"]);
    }

    [Fact]
    public async Task A_column_that_is_not_captured_at_the_start_raises_no_alert()
    {
        await using var db = new CapturedTables();
        await db.StartWithTableAsync();
        await db.DisposeAsync();
        db.Commit("ALTER TABLE dbo.t ADD b int");

        await db.StartAsync();

        await db.ReadNothingUntilAsync(() => db.Notes.GetValueOrDefault("columns") is not null);
        Assert.False(db.Failures.ContainsKey("new columns"));
    }

    [Fact]
    public async Task A_partitioned_table_has_a_notice_until_its_partitions_cannot_be_switched()
    {
        await using var db = new CapturedTables();
        await StartWithPartitionedTableAsync(db);
        Assert.EndsWith("Tables: dbo.parts.", db.Notes["partitions"]);
        Assert.False(db.Failures.ContainsKey("partition switches"));

        db.Commit(
            "EXEC sys.sp_cdc_enable_table @source_schema = 'dbo', @source_name = 'parts', @role_name = NULL, "
            + "@capture_instance = 'blocking', @allow_partition_switch = 0");
        db.Commit("INSERT INTO dbo.t (id, a) VALUES (1, 'new')");
        await db.ExpectAsync("c 1|new");
        Assert.NotNull(db.Notes["partitions"]);

        db.Disable("parts", "parts");
        await db.ReadNothingUntilAsync(() => db.Notes["partitions"] is null);
    }

    [Fact]
    public async Task A_partitioned_table_raises_an_alert_when_a_partition_is_switched()
    {
        await using var db = new CapturedTables();
        db.Commit("CREATE TABLE dbo.archive (id int PRIMARY KEY)");
        await StartWithPartitionedTableAsync(db);

        db.Commit("ALTER TABLE dbo.parts SWITCH PARTITION 1 TO dbo.archive");

        await db.ReadNothingUntilAsync(() => db.Failures.ContainsKey("partition switches"));
        Assert.EndsWith("Tables: dbo.parts.", db.Failures["partition switches"]);
    }

    [Fact]
    public async Task A_dropped_table_is_reported_and_an_excluded_one_is_not()
    {
        await using var db = new CapturedTables();
        var captures = new Captures(Instances: [], Uncaptured: [], ExistingIds: ["7"]);

        new CaptureWarnings(db, TimeProvider.System).CheckDroppedTables(captures, "7,8");

        Assert.EndsWith(": object 8.", db.Failures["definitions"]);
    }

    private static async Task StartWithPartitionedTableAsync(CapturedTables db)
    {
        if (db.StandIn is null)
        {
            db.Run(
                "CREATE PARTITION FUNCTION halves (int) AS RANGE LEFT FOR VALUES (1)",
                "CREATE PARTITION SCHEME by_id AS PARTITION halves ALL TO ([PRIMARY])");
        }

        db.Commit("CREATE TABLE dbo.parts (id int PRIMARY KEY) ON by_id (id)");
        db.Enable("parts", "parts");
        await db.StartWithTableAsync();
        await db.ReadNothingUntilAsync(() => db.Notes.GetValueOrDefault("partitions") is not null);
    }
}
