using Microsoft.Extensions.Time.Testing;
using Milena.Metadata.Configs;
using Milena.Replication;
using Milena.Settings;

namespace Milena.Broker.Tests.Replication;

public sealed class IdleFetchTests
{
    private const int Follower = 2;

    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SilentAfter = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);

    private readonly FakeTimeProvider _time = new();
    private readonly FollowerLiveness _liveness;

    public IdleFetchTests() => _liveness = new FollowerLiveness(_time, SilentAfter);

    [Theory]
    [InlineData("num.partitions", "1", 6000)]
    [InlineData("replica.fetch.wait.max.ms", "500", 500)]
    [InlineData("replica.fetch.min.bytes", "2", 500)]
    [InlineData("replica.lag.time.max.ms", "10000", 500)]
    [InlineData("replica.socket.timeout.ms", "10000", 500)]
    public void An_idle_fetch_waits_longer_only_where_that_changes_nothing(
        string setting, string value, int expectedMs)
    {
        Assert.Equal(expectedMs, ChooseWaitMs(new StaticSettings([new(setting, value)])));
    }

    [Theory]
    [InlineData(1, 5999)]
    [InlineData(5000, 1000)]
    [InlineData(5999, 6001)]
    public void Idle_fetches_end_together_but_never_at_once(int startMs, int expectedMs)
    {
        _time.Advance(TimeSpan.FromMilliseconds(startMs));
        Assert.Equal(expectedMs, ChooseWaitMs(StaticSettings.Defaults));
    }

    [Fact]
    public void A_follower_is_not_silent_while_its_fetch_waits()
    {
        _liveness.BeginLongFetch(Follower, LongWait);
        _time.Advance(LongWait);
        Assert.False(_liveness.IsSilent(Follower));
    }

    [Fact]
    public void The_silence_counts_from_an_early_response()
    {
        var dueAt = _liveness.BeginLongFetch(Follower, LongWait);
        _liveness.EndLongFetch(Follower, dueAt);
        _time.Advance(SilentAfter + Moment);
        Assert.True(_liveness.IsSilent(Follower));
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(5, false)]
    public void Silence_counts_for_less_while_many_followers_are_late(int followers, bool isSilent)
    {
        for (var id = 0; id < followers; id++)
        {
            _liveness.RecordFetch(id);
        }

        for (var second = 0; second < 4; second++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            _liveness.AnySilent(isExpected: _ => true);
        }

        Assert.Equal(isSilent, _liveness.IsSilent(0));
    }

    [Fact]
    public void The_end_of_an_abandoned_fetch_does_not_shorten_the_wait_of_its_successor()
    {
        var abandoned = _liveness.BeginLongFetch(Follower, LongWait);
        _time.Advance(Moment);
        _liveness.BeginLongFetch(Follower, LongWait);
        _liveness.EndLongFetch(Follower, abandoned);
        _time.Advance(LongWait);
        Assert.False(_liveness.IsSilent(Follower));
    }

    private double ChooseWaitMs(StaticSettings brokerSettings)
    {
        var settings = ReplicationSettings.From(new ConfigResolver(brokerSettings, Follower));
        return IdleFetchWait.Choose(settings, _time.GetUtcNow()).TotalMilliseconds;
    }
}
