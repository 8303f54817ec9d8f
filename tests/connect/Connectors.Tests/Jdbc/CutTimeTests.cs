using Milena.Connectors.Jdbc;
using Milena.Connectors.Tests.SqlServer;

namespace Milena.Connectors.Tests.Jdbc;

public sealed class CutTimeTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_time_that_is_cut_raises_an_alert_only_in_the_primary_key(bool isKey)
    {
        const string Subject = "column precision of readings.taken";
        await using var status = new CapturedTables();

        new ValueNotices(status, "readings").ReportCutTime(new Column("taken", "timestamp", IsNullable: false, isKey));

        Assert.Contains("cut to milliseconds", status.Notes[Subject], StringComparison.Ordinal);
        Assert.Equal(isKey, status.Failures[Subject] is not null);
    }
}
