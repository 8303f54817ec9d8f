using Milena.Connectors.Changes;
using Milena.Connectors.Postgres;
using Milena.Connectors.Tests.SqlServer;

namespace Milena.Connectors.Tests;

public sealed class RemovedRowNotesTests
{
    [Theory]
    [InlineData("table.sync", "false", true)]
    [InlineData("table.sync", "true", false)]
    [InlineData("skipped.operations", "d,t", false)]
    public async Task Removed_rows_raise_an_alert_unless_a_setting_deals_with_them(
        string setting, string value, bool isAlert)
    {
        await using var context = new CapturedTables();
        var settings = new Dictionary<string, string?>
        {
            ["database.hostname"] = "127.0.0.1",
            ["database.user"] = "capture",
            ["database.dbname"] = "shop",
            ["topic.prefix"] = "shop",
            [setting] = value,
        };
        var notes = new RemovedRowNotes(new CaptureSettings(CaptureConfig.Definition().Parse(settings)), context);

        notes.Report(["public.t"]);

        Assert.EndsWith("Tables: public.t.", context.Notes["removed rows"], StringComparison.Ordinal);
        Assert.Equal(isAlert, context.Failures["removed rows"] is not null);
    }
}
