using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Connectors;
using Milena.Operations.Diagnostics;
using Milena.Operations.Groups;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>
/// Tests how alerts are tracked across health checks. The start or end of an alert is reported only after it has lasted
/// for the hold time of 10 seconds.
/// </summary>
public sealed class AlertTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;
    private static readonly Facts Healthy = new() { Brokers = [new(1), new(2)] }, BrokerDown = new()
    {
        Brokers = [new(1), new(2, IsFenced: true)],
    };

    private readonly SettableClock _clock = new(Start);
    private readonly AlertTracker _tracker;

    public AlertTests() => _tracker = new AlertTracker(hold: TimeSpan.FromSeconds(10), _clock);

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public void The_hold_time_is_unaffected_by_wall_clock_changes(int hours)
    {
        RecordFactsAt(0, BrokerDown);
        _clock.StepWallClock(TimeSpan.FromHours(hours));
        Assert.Empty(GetUnreportedAt(9));
        AssertAndReportAlert(10, since: 0, until: null);

        RecordFactsAt(20, Healthy);
        _clock.StepWallClock(TimeSpan.FromHours(hours));
        Assert.Empty(GetUnreportedAt(29));
        Assert.Single(GetUnreportedAt(30));
    }

    [Fact]
    public void The_start_and_end_of_an_alert_are_each_reported_once_after_the_hold_time()
    {
        RecordFactsAt(0, BrokerDown);
        Assert.Equal("SilentBrokers 2", Assert.Single(_tracker.Present).Id);
        Assert.Empty(GetUnreportedAt(9));
        RecordFactsAt(10, BrokerDown);
        // The alert is not marked as reported here, so it is offered again a second later.
        Assert.Single(GetUnreportedAt(10));
        AssertAndReportAlert(11, since: 0, until: null);

        RecordFactsAt(20, Healthy);
        Assert.Empty(_tracker.Present);
        Assert.Empty(GetUnreportedAt(29));
        AssertAndReportAlert(30, since: 0, until: 20);

        RecordFactsAt(40, BrokerDown);
        AssertAndReportAlert(50, since: 40, until: null);
    }

    [Fact]
    public void A_failed_health_check_adds_a_SilentCluster_alert_and_keeps_existing_alerts()
    {
        RecordFactsAt(0, BrokerDown);
        RecordFactsAt(10, BrokerDown with { Problem = "silence" });
        Assert.Equal(["SilentBrokers 2", "SilentCluster"], _tracker.Present.Select(alert => alert.Id));
        RecordFactsAt(20, BrokerDown);
        Assert.Equal("SilentBrokers 2", Assert.Single(_tracker.Present).Id);
    }

    [Fact]
    public void Changes_shorter_than_the_hold_time_are_not_reported()
    {
        RecordFactsAt(0, BrokerDown);
        RecordFactsAt(5, Healthy);
        RecordFactsAt(6, BrokerDown);
        Assert.Empty(GetUnreportedAt(15));
        AssertAndReportAlert(16, since: 6, until: null);
        RecordFactsAt(20, Healthy);
        RecordFactsAt(25, BrokerDown);
        Assert.Empty(GetUnreportedAt(100));
        Assert.Equal(Start.AddSeconds(6), Assert.Single(_tracker.Present).Since);
    }

    [Fact]
    public void An_alert_is_reported_again_when_it_becomes_serious()
    {
        RecordFactsAt(0, Certificate(days: 13));
        AssertAndReportAlert(10, since: 0, until: null);
        RecordFactsAt(20, Certificate(days: 0.5));
        AssertAndReportAlert(20, since: 0, until: null);
        RecordFactsAt(30, Certificate(days: 13));
        Assert.Empty(GetUnreportedAt(100));

        static Facts Certificate(double days) =>
            new()
            {
                At = Start,
                Brokers = [new(1) { Report = new() { Certificates = [new("SSL", Start.AddDays(days))] } }],
            };
    }

    [Fact]
    public void Earlier_facts_are_kept_while_the_cluster_does_not_respond()
    {
        var full = new Facts
        {
            Brokers = [new(1) { Directories = [new("/data", HasFailed: true)] }],
            Groups = [new(1, new("late", []))],
        };
        var silent = new Facts { Brokers = [new(1, IsFenced: true)], GroupsProblem = "silence" }.Following(full);
        Assert.Equal((full.Groups, full.Brokers[0].Directories), (silent.Groups, silent.Brokers[0].Directories));
    }

    [Fact]
    public void Connector_alerts_persist_while_the_worker_does_not_respond()
    {
        var failed = new Facts { Connectors = new([new("shop", Condition.Failed)]) };
        RecordFactsAt(0, new Facts { Connectors = new([], "silence") }.Following(failed));
        Assert.Equal(
            ["FailedConnectors shop", "SilentServices Connectors"], _tracker.Present.Select(alert => alert.Id));

        var served = failed with { Brokers = [new(1), new(2) { Report = new() { HasConnectors = true } }] };
        RecordFactsAt(10, BrokerDown.Following(BrokerDown.Following(served)));
        Assert.Equal(
            ["FailedConnectors shop", "SilentBrokers 2", "SilentServices Connectors"],
            _tracker.Present.Select(alert => alert.Id).Order());
    }

    [Fact]
    public void An_alert_that_ends_while_its_start_is_being_sent_still_gets_its_end_reported()
    {
        RecordFactsAt(0, BrokerDown);
        var sending = Assert.Single(GetUnreportedAt(10));
        RecordFactsAt(11, Healthy);
        _tracker.MarkReported(sending);
        RecordFactsAt(12, Healthy);
        AssertAndReportAlert(22, since: 0, until: 12);
    }

    [Fact]
    public async Task Callers_share_a_running_health_check_and_see_stale_health_until_it_completes()
    {
        var response = new TaskCompletionSource<Facts>();
        var readCount = 0;
        Task<Facts> ReadFactsAsync()
        {
            readCount++;
            if (readCount > 1)
            {
                throw new IOException("silence");
            }

            return response.Task;
        }

        await using var watch = new ClusterMonitor(
            _ => ReadFactsAsync(), _tracker, TimeSpan.FromHours(1), new FakeTimeProvider());
        Assert.False((await watch.GetHealthAsync(TimeSpan.Zero)).IsCurrent);
        var waiting = watch.GetHealthAsync(Timeout.InfiniteTimeSpan);
        response.SetResult(BrokerDown);
        Assert.Equal("SilentBrokers 2", Assert.Single((await waiting).Alerts).Id);
        Assert.True((await watch.GetHealthAsync(TimeSpan.Zero)).IsCurrent);
        Assert.Equal(1, readCount);

        await watch.CheckAsync();
        Assert.Equal(["SilentBrokers 2", "SilentCluster"], _tracker.Present.Select(alert => alert.Id));
    }

    [Theory]
    [InlineData("orders", "here 9")]
    [InlineData("__consumer_offsets", "here 0, gone 9")]
    [InlineData("others", "here 0")]
    public void Earlier_group_lag_is_kept_while_a_relevant_partition_has_no_leader(string topic, string expected)
    {
        var before = new Facts { Groups = [Group("here", end: 9), Group("gone", end: 9)] };
        var leaderless = new TopicDescription(
            topic, default, false, [new PartitionDescription(0, null, 0, [1], [], [], null)], null);
        var now = new Facts
        {
            Groups = [Group("here", end: null)],
            Topics = [new(leaderless, new Dictionary<string, string>())],
        }.Following(before);
        Assert.Equal(expected, string.Join(", ", now.Groups.Select(group => $"{group.Lag.Group} {group.Lag.Records}")));

        static GroupFacts Group(string name, long? end) =>
            new(null, new GroupLag(name, [new PartitionLag(new TopicPartition("orders", 0), 0, end)]));
    }

    private void RecordFactsAt(int second, Facts facts)
    {
        _clock.AdjustTime(Start.AddSeconds(second));
        _tracker.Enter(facts);
    }

    private IReadOnlyList<Alert> GetUnreportedAt(int second)
    {
        _clock.AdjustTime(Start.AddSeconds(second));
        return _tracker.Unreported();
    }

    private void AssertAndReportAlert(int second, int since, int? until)
    {
        var alert = Assert.Single(GetUnreportedAt(second));
        Assert.Equal(
            (Start.AddSeconds(since), until is { } end ? Start.AddSeconds(end) : null), (alert.Since, alert.Until));
        _tracker.MarkReported(alert);
        Assert.Empty(GetUnreportedAt(second + 100));
    }
}
