using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Host;
using Milena.Host.Membership;
using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

public sealed class ExpiryClockTests
{
    private static readonly DateTimeOffset Start = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly SettableClock _time = new(Start);
    private readonly ExpiryClock _clock;

    public ExpiryClockTests() => _clock = new ExpiryClock(_time, NullLogger.Instance);

    [Fact]
    public void Nothing_has_expired_before_the_first_comparison() =>
        Assert.Equal(DateTimeOffset.UnixEpoch, _clock.GetUtcNow());

    [Theory]
    [InlineData(new int[0], 0)]
    [InlineData(new[] { -30 }, -30)]
    [InlineData(new[] { 30 }, 0)]
    [InlineData(new[] { -30, -30 }, -30)]
    [InlineData(new[] { -30, 0 }, 0)]
    [InlineData(new[] { 30, 30 }, 0)]
    [InlineData(new[] { -30, -30, 0, 0 }, 0)]
    public void It_is_ahead_of_neither_this_machine_nor_the_majority(int[] otherDays, int expectedDays)
    {
        _clock.CompareWith(otherDays.Select(days => new ExpiryClock.Reading(Start.AddDays(days), _time.GetTimestamp())));

        _time.Advance(TimeSpan.FromDays(100));

        Assert.Equal(Start.AddDays(100 + expectedDays), _clock.GetUtcNow());
    }

    [Fact]
    public void A_jump_that_is_corrected_within_a_day_never_counts()
    {
        _clock.CompareWith([]);
        for (var day = 0; day < 3; day++)
        {
            _time.StepWallClock(TimeSpan.FromDays(30));
            Assert.Equal(Start.AddDays(day), _clock.GetUtcNow());
            _time.Advance(TimeSpan.FromHours(23));
            Assert.Equal(Start.AddDays(day).AddHours(23), _clock.GetUtcNow());
            _time.StepWallClock(TimeSpan.FromDays(-30));
            Assert.Equal(_time.GetUtcNow(), _clock.GetUtcNow());
            _time.Advance(TimeSpan.FromHours(1));
        }
    }

    [Fact]
    public void A_machine_that_sleeps_every_night_does_not_fall_ever_further_behind()
    {
        _clock.CompareWith([]);
        for (var day = 0; day < 100; day++)
        {
            _time.StepWallClock(TimeSpan.FromHours(16));
            Assert.InRange(_time.GetUtcNow() - _clock.GetUtcNow(), TimeSpan.Zero, TimeSpan.FromDays(5));
            _time.Advance(TimeSpan.FromHours(8));
        }
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_broker_whose_clock_is_a_month_ahead_deletes_only_what_has_expired_for_the_other_broker()
    {
        var wrongClock = new ShiftedClock();
        await using var cluster = new InProcessCluster(1)
        {
            StartNode = (configuration, logs, stopping) => MilenaNode.StartAsync(
                configuration, logs, configuration.NodeId == 2 ? wrongClock : TimeProvider.System, stopping),
        };
        string[] settings = ["--set", "log.retention.check.interval.ms=50"];
        await Task.WhenAll(cluster.StartAsync(1, more: settings), cluster.StartAsync(2, more: settings));
        await cluster[1].WhenBrokersAreAsync([1, 2]);
        await using var client = cluster[1].CreateClient();
        string[] topics = ["kept", "expiring"];
        foreach (var topic in topics)
        {
            Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, topic, replicationFactor: 2).ErrorCode);
            await client.SendAsync(topic, "key", "value");
        }

        await cluster.StopAsync(2);
        wrongClock.Lead = TimeSpan.FromDays(30);
        var replicas = (await cluster.StartAsync(2, more: settings)).Replicas;
        await Wait.UntilAsync(() => replicas.ExpiryTime.GetUtcNow() > DateTimeOffset.UnixEpoch);
        await client.Admin.AlterConfigsAsync(ConfigResource.Topic("expiring"), [ConfigChange.Set("retention.ms", "1")]);

        await Wait.UntilAsync(() => replicas.Find(new TopicPartition("expiring", 0)) is { Log.LogStartOffset: > 0 });
        Assert.Equal(0, replicas.Find(new TopicPartition("kept", 0))!.Log.LogStartOffset);
        Assert.True(replicas.ExpiryTime.GetUtcNow() < DateTimeOffset.UtcNow.AddDays(1));
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Lead { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Lead;
    }
}
