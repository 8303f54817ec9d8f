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
    private static readonly Facts Healthy = new() { Brokers = [new(1), new(2)] }, Away = new()
    {
        Brokers = [new(1), new(2, IsFenced: true)],
    };

    private readonly SettableClock _clock = new(Start);
    private readonly AlertTracker _tracker;

    public AlertTests() => _tracker = new AlertTracker(hold: TimeSpan.FromSeconds(10), _clock);

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public void Are_held_equally_long_when_the_wall_clock_is_set(int hours)
    {
        Check(0, Away);
        _clock.StepWallClock(TimeSpan.FromHours(hours));
        Assert.Empty(GetUnreportedAt(9));
        AssertAndReportAlert(10, since: 0, until: null);

        Check(20, Healthy);
        _clock.StepWallClock(TimeSpan.FromHours(hours));
        Assert.Empty(GetUnreportedAt(29));
        Assert.Single(GetUnreportedAt(30));
    }

    [Fact]
    public void Are_reported_once_each_when_they_have_lasted()
    {
        Check(0, Away);
        Assert.Equal("SilentBrokers 2", Assert.Single(_tracker.Present).Id);
        Assert.Empty(GetUnreportedAt(9));
        Check(10, Away);
        // The alert is not marked as reported here, so it is offered again a second later.
        Assert.Single(GetUnreportedAt(10));
        AssertAndReportAlert(11, since: 0, until: null);

        Check(20, Healthy);
        Assert.Empty(_tracker.Present);
        Assert.Empty(GetUnreportedAt(29));
        AssertAndReportAlert(30, since: 0, until: 20);

        Check(40, Away);
        AssertAndReportAlert(50, since: 40, until: null);
    }

    [Fact]
    public void Are_joined_by_one_that_says_that_nothing_new_is_heard()
    {
        Check(0, Away);
        Check(10, Away with { Problem = "silence" });
        Assert.Equal(["SilentBrokers 2", "SilentCluster"], _tracker.Present.Select(alert => alert.Id));
        Check(20, Away);
        Assert.Equal("SilentBrokers 2", Assert.Single(_tracker.Present).Id);
    }

    [Fact]
    public void Are_not_reported_when_they_come_and_go()
    {
        Check(0, Away);
        Check(5, Healthy);
        Check(6, Away);
        Assert.Empty(GetUnreportedAt(15));
        AssertAndReportAlert(16, since: 6, until: null);
        Check(20, Healthy);
        Check(25, Away);
        Assert.Empty(GetUnreportedAt(100));
        Assert.Equal(Start.AddSeconds(6), Assert.Single(_tracker.Present).Since);
    }

    [Fact]
    public void Are_reported_again_when_they_become_serious()
    {
        Check(0, Certificate(days: 13));
        AssertAndReportAlert(10, since: 0, until: null);
        Check(20, Certificate(days: 0.5));
        AssertAndReportAlert(20, since: 0, until: null);
        Check(30, Certificate(days: 13));
        Assert.Empty(GetUnreportedAt(100));

        static Facts Certificate(double days) =>
            new()
            {
                At = Start,
                Brokers = [new(1) { Report = new() { Certificates = [new("SSL", Start.AddDays(days))] } }],
            };
    }

    [Fact]
    public void Last_while_the_cluster_does_not_tell()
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
    public void Of_connectors_last_while_their_worker_does_not_respond()
    {
        var failed = new Facts { Connectors = new([new("shop", Condition.Failed)]) };
        Check(0, new Facts { Connectors = new([], "silence") }.Following(failed));
        Assert.Equal(
            ["FailedConnectors shop", "SilentServices Connectors"], _tracker.Present.Select(alert => alert.Id));

        var served = failed with { Brokers = [new(1), new(2) { Report = new() { HasConnectors = true } }] };
        Check(10, Away.Following(Away.Following(served)));
        Assert.Equal(
            ["FailedConnectors shop", "SilentBrokers 2", "SilentServices Connectors"],
            _tracker.Present.Select(alert => alert.Id).Order());
    }

    [Fact]
    public void That_end_while_their_start_is_sent_are_reported_to_have_passed()
    {
        Check(0, Away);
        var sending = Assert.Single(GetUnreportedAt(10));
        Check(11, Healthy);
        _tracker.MarkReported(sending);
        Check(12, Healthy);
        AssertAndReportAlert(22, since: 0, until: 12);
    }

    [Fact]
    public async Task Are_not_current_while_a_look_is_under_way_and_all_that_ask_share_it()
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
        response.SetResult(Away);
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
    public void Of_late_groups_last_while_a_partition_has_no_leader_to_tell(string topic, string expected)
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

    private void Check(int second, Facts facts)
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
