using Milena.Streams;

namespace Milena.Sql.Tests.Views;

public sealed class WatermarkTimeTests
{
    private const long Future = 200_000_000_000_000;

    [Theory]
    [InlineData(7L, 5L, Future, 7L)]
    [InlineData(7L, Future, 7L, Future + 1)]
    [InlineData(5L, 5L, Future, Future + 1)]
    [InlineData(Future + 2, Future + 1, Future, Future + 2)]
    [InlineData(Future + 1, Future + 1, Future, 5L)]
    public void A_future_time_counts_only_in_a_stream_that_begins_there(
        long expectedMs, long firstMs, long secondMs, long thirdMs)
    {
        var latest = new LatestRowTime(long.MinValue);

        latest.Observe(firstMs);
        latest.Observe(secondMs);
        latest.Observe(thirdMs);

        Assert.Equal(expectedMs, latest.Ms);
    }

    [Fact]
    public void Idle_partitions_follow_the_slowest_busy_one_or_else_the_latest()
    {
        Assert.Equal(5, IdlePartitionMonitor.FindIdleTime([new(true, 1), new(false, 5), new(false, 9)]));
        Assert.Equal(9, IdlePartitionMonitor.FindIdleTime([new(true, null), new(true, 5), new(true, 9)]));
        Assert.Null(IdlePartitionMonitor.FindIdleTime([new(true, 1), new(false, null), new(false, 9)]));
    }
}
