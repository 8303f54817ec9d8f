using Microsoft.Extensions.Time.Testing;
using Milena.Bench;
using Milena.Cli.Bench;

namespace Milena.Faults.Tests.Bench;

public sealed class PacerTests
{
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.MinValue);

    [Fact]
    public void Records_are_due_at_even_intervals()
    {
        var pacer = new Pacer(_clock, rate: 1000, _clock.Advance);
        Assert.Equal([0, 1, 2, 3], Enumerable.Range(0, 4).Select(_ => Milliseconds(pacer.Next())));
        Assert.Equal(3, Milliseconds(_clock.GetTimestamp()));
    }

    [Fact]
    public void A_stall_does_not_shift_the_due_times_of_later_records()
    {
        var pacer = new Pacer(_clock, rate: 1000, _clock.Advance);
        var waited = new LatencyHistogram(_clock);
        for (var i = 0; i < 200; i++)
        {
            var due = pacer.Next();
            if (i == 50)
            {
                _clock.Advance(TimeSpan.FromMilliseconds(100));
            }

            waited.Record(due, _clock.GetTimestamp());
        }

        // Record 50 waited 100 ms, the next record 99 ms, and so on. The stall must show in half of the 200 latencies,
        // not in just one.
        var summary = waited.Summary()!;
        Assert.Equal(100, summary.Max, tolerance: 0.2);
        Assert.InRange(summary.P95, 88, 92);
        Assert.Equal(0, summary.P50, tolerance: 2);
    }

    [Fact]
    public void The_pacer_sleeps_again_after_an_early_wakeup()
    {
        var pacer = new Pacer(_clock, rate: 10, time => _clock.Advance(time / 2 + TimeSpan.FromTicks(1)));
        pacer.Next();
        var due = pacer.Next();
        Assert.True(_clock.GetTimestamp() >= due);
        Assert.Equal(100, Milliseconds(due));
    }

    [Fact]
    public void Without_a_rate_each_record_is_due_immediately()
    {
        var pacer =
            new Pacer(_clock, rate: null, _ => throw new InvalidOperationException("There is nothing to wait for."));
        _clock.Advance(TimeSpan.FromMilliseconds(5));
        Assert.Equal(5, Milliseconds(pacer.Next()));
    }

    private static long Milliseconds(long timestamp) => timestamp / TimeSpan.TicksPerMillisecond;
}
