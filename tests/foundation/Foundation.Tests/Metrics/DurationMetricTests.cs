using Microsoft.Extensions.Time.Testing;
using Milena.Metrics;

namespace Milena.Foundation.Tests.Metrics;

public sealed class DurationMetricTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void A_quantile_is_at_most_a_quarter_above_the_true_one()
    {
        var random = new Random(7);
        var durations = new Durations(_time);
        var all = Enumerable.Range(0, 10_000)
            .Select(_ => TimeSpan.FromMicroseconds(Math.Exp(random.NextDouble() * 18)))
            .ToList();
        all.ForEach(durations.Add);
        all.Sort();
        var reading = durations.Read();
        foreach (var quantile in new[] { 0, 0.5, 0.9, 0.99, 1 })
        {
            var found = reading.Quantile(quantile);
            var exact = all[Math.Max(0, (int)Math.Ceiling(quantile * all.Count) - 1)];
            Assert.InRange(
                found.TotalMicroseconds, Math.Floor(exact.TotalMicroseconds), (exact.TotalMicroseconds * 1.25) + 1);
        }

        Assert.Equal(
            (all.Count, TimeSpan.FromTicks(all.Sum(duration => duration.Ticks))), ((int)reading.Count, reading.Sum));
    }

    [Fact]
    public void Old_samples_leave_the_quantiles_and_mean_but_stay_in_the_count()
    {
        var durations = new Durations(_time);
        Assert.Equal(TimeSpan.Zero, durations.Read().Quantile(0.5));
        durations.Add(TimeSpan.FromHours(2));
        Assert.True(durations.Read().Quantile(0.5) > TimeSpan.FromMinutes(30), "It is not known.");
        for (var minute = 0; minute < 2; minute++)
        {
            _time.Advance(TimeSpan.FromMinutes(1));
            durations.Read();
        }

        durations.Add(TimeSpan.FromMilliseconds(1));
        Assert.InRange(durations.Read().Quantile(1), TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(1.25));
        Assert.Equal((2, TimeSpan.FromMilliseconds(1)), (durations.Read().Count, durations.Read().Mean));
    }

    [Fact]
    public void Two_readings_add_up_and_durations_of_zero_stay_zero()
    {
        var zeroDurations = new Durations(_time);
        var nonZeroDurations = new Durations(_time);
        zeroDurations.Add(TimeSpan.Zero);
        nonZeroDurations.Add(TimeSpan.FromMilliseconds(4));
        var both = zeroDurations.Read().With(nonZeroDurations.Read());
        Assert.Equal((2, TimeSpan.FromMilliseconds(2), TimeSpan.Zero), (both.Count, both.Mean, both.Quantile(0.5)));
        Assert.InRange(both.Quantile(1).TotalMilliseconds, 4, 5);
    }
}
