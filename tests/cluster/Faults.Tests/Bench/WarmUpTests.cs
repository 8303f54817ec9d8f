using Milena.Bench.Compare;

namespace Milena.Faults.Tests.Bench;

public sealed class WarmUpTests
{
    [Fact]
    public void A_steady_system_needs_only_the_least_warm_up()
    {
        var warmUp = RunPasses(_ => 1000);

        Assert.Equal(5, warmUp.Elapsed.TotalSeconds);
        Assert.Equal(0, warmUp.Change);
    }

    [Fact]
    public void A_system_is_warm_when_half_of_its_warm_up_gave_nearly_the_same_figure()
    {
        // The figure rises for 30 s, and is within a tenth of its end from 27.3 s on.
        var warmUp = RunPasses(seconds => Math.Min(seconds, 30));

        Assert.InRange(warmUp.Elapsed.TotalSeconds, 2 * 27, 2 * 30);
        Assert.True(WarmUp.IsWarm(warmUp.Change!.Value));
    }

    [Fact]
    public void A_steady_figure_does_not_end_the_warm_up_while_the_compiler_is_busy()
    {
        var warmUp = RunPasses(seconds => seconds < 20 ? 300 : 1000, compilesUntil: 20);

        Assert.InRange(warmUp.Elapsed.TotalSeconds, 35, 45);
    }

    [Fact]
    public void A_figure_that_keeps_rising_ends_cold_at_the_limit()
    {
        var warmUp = RunPasses(seconds => seconds);
        var measurements = new Measurements();
        measurements.AddWarmUp("rising", "kafka", warmUp.Elapsed, warmUp.Change);
        measurements.AddWarmUp("steady", "kafka", warmUp.Elapsed, change: 0.09);

        Assert.Equal(120, warmUp.Elapsed.TotalSeconds);
        Assert.Equal(["rising"], measurements.FindColdRows());
    }

    [Fact]
    public void A_warm_up_of_zero_has_no_pass_and_no_result()
    {
        var warmUp = new WarmUp(TimeSpan.Zero);

        Assert.False(warmUp.NeedsPass);
        Assert.Null(warmUp.Change);
    }

    private static WarmUp RunPasses(Func<double, double> figureAfterSeconds, double compilesUntil = 0)
    {
        var warmUp = new WarmUp(TimeSpan.FromSeconds(5));
        while (warmUp.NeedsPass)
        {
            var seconds = warmUp.Elapsed.TotalSeconds;
            warmUp.AddPass(figureAfterSeconds(seconds), TimeSpan.FromSeconds(0.5), seconds < compilesUntil ? 0.3 : 0);
        }

        return warmUp;
    }
}
