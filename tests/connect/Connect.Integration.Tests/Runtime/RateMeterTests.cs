using Microsoft.Extensions.Time.Testing;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class RateMeterTests
{
    [Fact]
    public void A_steady_rate_stays_unchanged_and_an_idle_task_reaches_zero_in_few_steps()
    {
        var time = new FakeTimeProvider();
        var meter = new RateMeter(time);
        Assert.Null(meter.Sample());

        // 500 to 540 records every 5 seconds are reported as a steady 100 per second.
        Assert.Equal([100], GetDistinctRates(Enumerable.Range(0, 100).Select(step => 500 + (step % 3 * 20))));

        var falling = GetDistinctRates(Enumerable.Repeat(0, 18));
        Assert.Equal(0, falling[^1]);
        Assert.InRange(falling.Count, 2, 4);

        List<double?> GetDistinctRates(IEnumerable<int> batches) => [.. batches.Select(AddAndSample).Distinct()];

        double? AddAndSample(int records)
        {
            meter.Add(records);
            time.Advance(TimeSpan.FromSeconds(5));
            return meter.Sample();
        }
    }
}
