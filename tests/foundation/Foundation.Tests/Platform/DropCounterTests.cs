using Microsoft.Extensions.Time.Testing;
using Milena.Platform;

namespace Milena.Foundation.Tests.Platform;

public sealed class DropCounterTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void Drops_expire_from_the_recent_count_but_stay_in_the_total()
    {
        var counter = new DropCounter(_time, new DropReport(5, 5, 5, null));
        counter.AddRead(202);
        counter.AddDropped(new DropCause("bad"), 200);
        _time.Advance(DropReport.Window);
        counter.AddRead(8);
        Assert.Equal((205, 200, 210), Counts(counter));

        _time.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal((205, 0, 8), Counts(counter));
        Assert.Equal("bad", counter.Report().Last!.Cause);
    }

    [Fact]
    public void AddDropped_requests_logging_when_the_total_reaches_a_power_of_two()
    {
        var counter = new DropCounter(_time);
        long[] counts = [0, 1, 1, 1, 100, 1];
        Assert.Equal(
            [false, true, true, false, true, false],
            counts.Select(count => counter.AddDropped(new DropCause("bad"), count)));
    }

    [Fact]
    public void A_long_cause_is_truncated_without_splitting_a_surrogate_pair()
    {
        var counter = new DropCounter(_time);
        counter.AddDropped(new DropCause($"a{string.Concat(Enumerable.Repeat("😀", 100_000))}"));
        Assert.Equal($"a{string.Concat(Enumerable.Repeat("😀", 249))}…", counter.Report().Last!.Cause);
    }

    private static (long, long, long) Counts(DropCounter counter)
    {
        var report = counter.Report();
        return (report.Total, report.Recent, report.RecentRead);
    }
}
