using Milena.Client.Sql;
using Milena.Operations.Sql;

namespace Milena.Operations.Tests.Sql;

public sealed class ResultSeriesTests
{
    // Rows are separated by "|". The expected chart lines are written as "name=value,value"; null means no chart.
    [Theory]
    [InlineData(
        "TIMESTAMP DOUBLE",
        "2026-05-01T12:01:00.000 2.5|2026-05-01T12:00:00.000 1|2026-05-01T12:02:00.000 NaN",
        false,
        "=1,2.5")]
    [InlineData(
        "STRING BIGINT BIGINT",
        "a 1777636800000 1|b 1777636800000 5|a 1777636860000 2|b 1777636860000 6",
        false,
        "b=5,6 a=1,2")]
    [InlineData(
        "INTEGER DATE BIGINT", "7 2026-05-01 1|8 2026-05-01 5|7 2026-05-02 2|8 2026-05-02 6", false, "8=5,6 7=1,2")]
    [InlineData("STRING DATE BIGINT", "id1 2026-05-01 1|id2 2026-05-02 2|id3 2026-05-03 3", false, "=1,2,3")]
    [InlineData("STRING BIGINT BIGINT", "a 1777636860000 1|a 1777636800000 2|a 1777636800000 1", true, "a=2,1")]
    [InlineData("BIGINT BIGINT", "1 10|2 20", false, null)]
    [InlineData("DATE STRING", "2026-05-01 a|2026-05-02 b", false, null)]
    [InlineData("DATE BIGINT", "2026-05-01 1|2026-05-01 2", false, null)]
    public void Series_are_built_from_a_time_column_and_a_numeric_column(
        string types, string rows, bool areChanges, string? lines)
    {
        var output = new StatementOutput(
            [.. types.Split(' ').Select((type, index) => new SqlColumn($"C{index}", type))],
            [.. rows.Split('|').Select(row => row.Split(' '))],
            Count: 0, IsCut: false, IsRunning: false, TimeSpan.Zero, Message: null, Failure: null);
        var found = SqlSeries.Of(output, null, areChanges)?.Lines
            .Select(
                line => $"{line.Name}={string.Join(',', line.Points.Select(point => FormattableString.Invariant($"{point.Value}")))}");
        Assert.Equal(lines, found is null ? null : string.Join(' ', found));
    }
}
