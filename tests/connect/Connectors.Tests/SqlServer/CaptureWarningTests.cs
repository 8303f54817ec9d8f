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
    public async Task A_dropped_table_is_reported_and_an_excluded_one_is_not()
    {
        await using var db = new CapturedTables();
        var captures = new Captures(Instances: [], Uncaptured: [], ExistingIds: ["7"]);

        new CaptureWarnings(db, TimeProvider.System).CheckDroppedTables(captures, "7,8");

        Assert.EndsWith(": object 8.", db.Failures["definitions"]);
    }
}
