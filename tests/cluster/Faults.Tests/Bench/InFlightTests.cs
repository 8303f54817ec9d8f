using Milena.Bench;
using Milena.Support;

namespace Milena.Faults.Tests.Bench;

[Trait("Set", "Full")]
public sealed class InFlightTests
{
    [Fact]
    public void TryEnter_fails_while_the_limit_is_reached()
    {
        using var inFlight = new InFlight(2);
        Assert.True(inFlight.TryEnter(TimeSpan.Zero));
        Assert.True(inFlight.TryEnter(TimeSpan.Zero));
        Assert.False(inFlight.TryEnter(TimeSpan.FromMilliseconds(1)));
        Assert.Equal(2, inFlight.Count);
        inFlight.Leave();
        Assert.True(inFlight.TryEnter(TimeSpan.Zero));
    }

    [Fact]
    public void WaitUntilEmpty_succeeds_only_after_every_entry_has_left()
    {
        using var inFlight = new InFlight(2);
        Assert.True(inFlight.WaitUntilEmpty(TimeSpan.Zero));
        inFlight.TryEnter(TimeSpan.Zero);
        Assert.False(inFlight.WaitUntilEmpty(TimeSpan.FromMilliseconds(1)));
        inFlight.Leave();
        Assert.True(inFlight.WaitUntilEmpty(TimeSpan.Zero));
    }

    [Fact]
    public async Task A_sender_and_an_acknowledger_never_deadlock()
    {
        var records = Support.TestProfile.IsNightly ? 200_000 : 20_000;
        const int bound = 16;
        using var inFlight = new InFlight(bound);
        var entered = new SemaphoreSlim(0);
        var highest = 0L;
        var acknowledging = Task.Run(async () =>
        {
            for (var i = 0; i < records; i++)
            {
                Assert.True(await entered.WaitAsync(Wait.Timeout), $"The sender stopped after {i} records.");
                highest = Math.Max(highest, inFlight.Count);
                inFlight.Leave();
            }
        });
        await Task.Run(() =>
        {
            for (var i = 0; i < records; i++)
            {
                Assert.True(inFlight.TryEnter(Wait.Timeout), $"No room for record {i} within {Wait.Timeout}.");
                entered.Release();
            }
            Assert.True(inFlight.WaitUntilEmpty(Wait.Timeout), $"Records were still in flight after {Wait.Timeout}.");
        });
        await acknowledging;
        Assert.Equal(0, inFlight.Count);
        Assert.InRange(highest, 1, bound);
    }
}
