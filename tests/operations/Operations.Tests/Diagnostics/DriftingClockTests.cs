using Milena.Operations.Diagnostics;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class DriftingClockTests
{
    [Fact]
    public void The_brokers_whose_clocks_are_furthest_apart_are_named()
    {
        var finding = Assert.Single(Check(Read(1, clock: 3), Read(2, clock: 61), Read(3, clock: 0), new(4)));

        Assert.StartsWith(
            "The clock of broker 2 is at least 60 s ahead of that of broker 3.",
            finding.Problem,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_slow_or_repeated_request_is_no_drift() => Assert.Empty(
        Check(Read(1, clock: 0), Read(2, clock: 19, receivedAt: 20), Read(3, clock: 30, sentAt: 30, receivedAt: 31)));

    [Fact]
    [FollowsAdvice(typeof(DriftingClocks))]
    public void The_alert_ends_once_the_clocks_are_synchronized()
    {
        var alerts = new AlertTracker(hold: TimeSpan.Zero, TimeProvider.System);

        alerts.Enter(new Facts { Brokers = [Read(1, clock: 0), Read(2, clock: 60)] });
        Assert.Contains(alerts.Present, alert => alert.Id == nameof(DriftingClocks));

        alerts.Enter(new Facts { Brokers = [Read(1, clock: 0), Read(2, clock: 0)] });
        Assert.DoesNotContain(alerts.Present, alert => alert.Id == nameof(DriftingClocks));
    }

    private static IEnumerable<Finding> Check(params BrokerFacts[] brokers) =>
        new DriftingClocks().Check(new Facts { Brokers = brokers });

    /// <summary>All times are in seconds.</summary>
    private static BrokerFacts Read(int id, int clock, int sentAt = 0, int receivedAt = 1) => new(id)
    {
        Clock = ClockRange.Of(
            DateTimeOffset.UnixEpoch.AddSeconds(clock), TimeSpan.FromSeconds(sentAt), TimeSpan.FromSeconds(receivedAt)),
    };
}
