using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Time.Testing;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Quotas;
using Milena.Support;
using Milena.Wire;

namespace Milena.Broker.Tests.Network;

public sealed class ThrottleTests
{
    private const short Produce = (short)ApiKey.Produce;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(-600)]
    [InlineData(600)]
    public void A_wall_clock_jump_does_not_affect_throttle_times(int stepSeconds)
    {
        var clock = new SteppingClock(_time);
        var rates = ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>>.Empty
            .Add(new(new QuotaPart(null), null, null), ImmutableSortedDictionary<string, double>.Empty.Add(
                QuotaKeys.ProducerByteRate, 1));
        var quotas = new ClientQuotas(() => rates, 10 * Second, clock);
        var throttle = new ConnectionThrottle(clock);
        var connections = new ConnectionQuota(clock);
        connections.Change(ConnectionLimits.None with { MaxNewPerSecond = 1 });
        connections.RecordConnectionAttempt();
        throttle.Pause(Produce, quotas.Take(QuotaKeys.ProducerByteRate, Principal.Anonymous, null, 11));

        clock.Step = stepSeconds * Second;
        _time.Advance(Second / 2);

        Assert.Equal(Second / 2, throttle.GetTimeLeft());
        Assert.Equal(Second / 2, quotas.Take(QuotaKeys.ProducerByteRate, Principal.Anonymous, null, 0));
        Assert.Equal(Second / 2, connections.RecordConnectionAttempt());
    }

    [Fact]
    public async Task On_a_shared_connection_only_the_throttled_API_waits_and_keeps_its_order()
    {
        var client = new ClientConnection("test", "PLAINTEXT", "memory", default) { Time = _time };
        var started = new ConcurrentQueue<int>();
        var requests = new ThrottledRequests<int>(client, started.Enqueue, fail: (_, error) => Assert.Fail($"{error}"));
        client.Throttle.Pause(Produce, Second);
        for (var request = 1; request < 100; request++)
        {
            requests.StartWhenAllowed(Produce, request);
        }

        requests.StartWhenAllowed((short)ApiKey.Heartbeat, 0);
        Assert.Equal(0, Assert.Single(started));

        _time.Advance(Second);
        requests.StartWhenAllowed(Produce, 100);
        await AdvanceUntilAsync(() => started.Count == 101, Second);
        Assert.Equal(Enumerable.Range(0, 101), started);
    }

    [Fact]
    public async Task A_request_times_out_only_after_the_throttle_time()
    {
        var timeouts = new ResponseTimeouts(_time);
        var waiting = timeouts.WaitAsync(new TaskCompletionSource<int>().Task, 30 * Second, CancellationToken.None)
            .AsTask();
        timeouts.RecordThrottleTime(new ProduceResponse { ThrottleTimeMs = 300_000 });

        await AdvanceUntilAsync(() => waiting.IsCompleted, 30 * Second);

        await Assert.ThrowsAsync<TimeoutException>(() => waiting);
        Assert.True(_time.GetUtcNow() >= _time.Start + (330 * Second));
    }

    /// <summary>One step is not enough, because another thread may set its timer after that step.</summary>
    private Task AdvanceUntilAsync(Func<bool> isDone, TimeSpan step) => Wait.UntilAsync(() =>
    {
        _time.Advance(step);
        return isDone();
    });

    private sealed class SteppingClock(TimeProvider monotonic) : TimeProvider
    {
        public TimeSpan Step { get; set; }

        public override long TimestampFrequency => monotonic.TimestampFrequency;

        public override long GetTimestamp() => monotonic.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => monotonic.GetUtcNow() + Step;
    }
}
