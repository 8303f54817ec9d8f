using Microsoft.Extensions.Time.Testing;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Settings;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests replication quotas and the selection of throttled replicas (KIP-73).</summary>
public sealed class ReplicationQuotaTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void A_quota_is_exceeded_until_time_has_brought_the_rate_down()
    {
        var quota = new ReplicationQuota(_time, windows: 11, window: Second) { BytesPerSecond = 100 };
        quota.Record(100);
        Assert.False(quota.IsExceeded);
        quota.Record(400);
        Assert.True(quota.IsExceeded);
        _time.Advance(TimeSpan.FromSeconds(4.9));
        Assert.True(quota.IsExceeded);
        _time.Advance(TimeSpan.FromSeconds(0.2));
        Assert.False(quota.IsExceeded);
    }

    [Fact]
    public void Idle_time_before_the_first_bytes_earns_no_credit()
    {
        var quota = new ReplicationQuota(_time, windows: 11, window: Second) { BytesPerSecond = 100 };
        _time.Advance(TimeSpan.FromSeconds(10));
        quota.Record(400);
        Assert.True(quota.IsExceeded);
    }

    [Fact]
    public void Bytes_in_expired_windows_are_not_counted()
    {
        var quota = new ReplicationQuota(_time, windows: 3, window: Second) { BytesPerSecond = 100 };
        quota.Record(100_000);
        _time.Advance(Second);
        quota.Record(50);
        _time.Advance(TimeSpan.FromSeconds(1.5));
        Assert.True(quota.IsExceeded);
        _time.Advance(Second);
        Assert.False(quota.IsExceeded);
        quota.Record(1_000);
        Assert.True(quota.IsExceeded);
        quota.BytesPerSecond = ReplicationQuota.Unlimited;
        Assert.False(quota.IsExceeded);
    }

    /// <summary>
    /// The quota must be exceeded one millisecond before the pause ends, and no longer when it ends.
    /// </summary>
    [Theory]
    [InlineData(100, new[] { 500 }, 5000)]
    [InlineData(100, new[] { 100, 0, 0, 700 }, 5000)]
    [InlineData(100, new[] { 100_000 }, 11_000)]
    [InlineData(100, new[] { 0, 0, 0, 100_000 }, 11_000)]
    // The first window, and with it most of what was sent, is gone before the rate falls; the second one is not.
    [InlineData(100, new[] { 5000, 900 }, 10_000)]
    [InlineData(7, new[] { 100 }, 11_000)]
    [InlineData(0, new[] { 1, 1 }, 11_000)]
    [InlineData(100, new[] { 50, 50 }, 0)]
    [InlineData(3, new[] { 10 }, 3334)]
    public void The_pause_ends_when_the_limit_allows_more(int bytesPerSecond, int[] sentInEachSecond, int expectedMs)
    {
        var quota = new ReplicationQuota(_time, windows: 11, window: Second) { BytesPerSecond = bytesPerSecond };
        for (var second = 0; second < sentInEachSecond.Length; second++)
        {
            _time.Advance(second == 0 ? TimeSpan.Zero : Second);
            quota.Record(sentInEachSecond[second]);
        }

        var pause = quota.Pause;
        Assert.Equal(expectedMs, pause.TotalMilliseconds);
        if (pause > TimeSpan.Zero)
        {
            _time.Advance(pause - TimeSpan.FromMilliseconds(1));
            Assert.True(quota.IsExceeded);
            _time.Advance(TimeSpan.FromMilliseconds(1));
        }

        Assert.False(quota.IsExceeded);
    }

    [Fact]
    public void A_sender_that_observes_the_pause_exceeds_the_limit_only_by_one_burst()
    {
        const int burstBytes = 3_000;
        const int limit = 1_000;
        var quota = new ReplicationQuota(_time, windows: 11, window: Second) { BytesPerSecond = limit };
        var sent = 0L;
        var passed = TimeSpan.Zero;
        for (var piece = 0; piece < 100; piece++)
        {
            passed += quota.Pause;
            _time.Advance(quota.Pause);
            quota.Record(burstBytes);
            sent += burstBytes;
            Assert.InRange(sent, passed.TotalSeconds * limit, (passed.TotalSeconds * limit) + burstBytes + limit);
        }
    }

    [Theory]
    [InlineData("*", "0,1,2")]
    [InlineData("0:2,*", "0,1,2")]
    [InlineData("0:1,2:1,1:2", "0,2")]
    [InlineData("0:2", "")]
    [InlineData("", "")]
    [InlineData(null, "")]
    public void The_topic_config_selects_the_throttled_replicas(string? setting, string expected)
    {
        var delta = new MetadataDelta(MetadataImage.Empty);
        delta.Replay(
            new ConfigRecord
            {
                ResourceType = (sbyte)ConfigResourceType.Topic,
                ResourceName = "orders",
                Name = "leader.replication.throttled.replicas",
                Value = setting
            });
        var throttle = ReplicationThrottle.Leading(1, new ReplicationQuota(_time, 11, Second));
        throttle.ApplySettings(delta.Apply(1, 1), new ConfigResolver(StaticSettings.Defaults, 1));
        Assert.Equal(
            expected,
            string.Join(
                ',', Enumerable.Range(0, 3).Where(index => throttle.IsThrottled(new TopicPartition("orders", index)))));
        Assert.False(throttle.IsThrottled(new TopicPartition("payments", 0)));
        Assert.Equal(ReplicationQuota.Unlimited, throttle.Quota.BytesPerSecond);
    }
}
