using Microsoft.Extensions.Time.Testing;

namespace Milena.Metrics.Tests;

public sealed class Measuring_durations
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void A_quantile_is_at_most_a_quarter_above_the_true_one()
    {
        var random = new Random(7);
        var durations = new Durations(_time);
        var all = Enumerable.Range(0, 10_000).Select(_ => TimeSpan.FromMicroseconds(Math.Exp(random.NextDouble() * 18))).ToList();
        all.ForEach(durations.Add);
        all.Sort();
        double[] quantiles = [0, 0.5, 0.9, 0.99, 1];
        foreach (var (quantile, found) in quantiles.Zip(durations.Quantiles(quantiles)))
        {
            var right = all[Math.Max(0, (int)Math.Ceiling(quantile * all.Count) - 1)];
            Assert.InRange(found.TotalMicroseconds, Math.Floor(right.TotalMicroseconds), (right.TotalMicroseconds * 1.25) + 1);
        }

        Assert.Equal((all.Count, TimeSpan.FromTicks(all.Sum(one => one.Ticks))), ((int)durations.Count, durations.Sum));
    }

    [Fact]
    public void What_was_slow_long_ago_is_forgotten_and_still_counted()
    {
        var durations = new Durations(_time);
        Assert.Equal([TimeSpan.Zero], durations.Quantiles(0.5));
        durations.Add(TimeSpan.FromHours(2));
        Assert.True(durations.Quantiles(0.5)[0] > TimeSpan.FromMinutes(30), "It is not known.");
        for (var minute = 0; minute < 2; minute++)
        {
            _time.Advance(TimeSpan.FromMinutes(1));
            durations.Quantiles(0.5);
        }

        durations.Add(TimeSpan.FromMilliseconds(1));
        Assert.InRange(durations.Quantiles(1)[0], TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(1.25));
        Assert.Equal(2, durations.Count);
    }
}
