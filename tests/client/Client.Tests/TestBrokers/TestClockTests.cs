using Confluent.Kafka;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.TestBrokers;

/// <summary>Advancing the test clock affects retention, sessions and timers, but not the cluster's health.</summary>
public sealed class TestClockTests
{
    [Fact]
    public async Task Records_expire_when_their_retention_has_passed()
    {
        var topic = new TestTopic("orders")
        {
            Settings = new Dictionary<string, string> { ["retention.ms"] = "86400000" },
        };
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = [topic] });
        await broker.Client.SendAsync("orders", "alice", "2 apples");
        broker.Clock.Advance(TimeSpan.FromHours(23));
        Assert.Equal(0, await FirstOffsetAsync(broker));
        broker.Clock.Advance(TimeSpan.FromHours(2));
        // A retention check that was already running saw the old time. Keep advancing to trigger the next check.
        await Wait.UntilAsync(async () =>
        {
            broker.Clock.Advance(TimeSpan.FromMinutes(5));
            return await FirstOffsetAsync(broker) == 1;
        });
        // The record expired through the topic's retention, not through the broker's default of seven days.
        Assert.InRange(broker.Clock.Advanced, TimeSpan.Zero, TimeSpan.FromDays(6));
        var position = await broker.Client.SendAsync("orders", "bob", "3 pears");
        Assert.Equal(1, position.Offset);
    }

    [Fact]
    public async Task A_member_without_heartbeats_is_removed_after_its_session_timeout()
    {
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["orders"] });
        await broker.Client.SendAsync("orders", "alice", "2 apples");
        using var consumer = new ConsumerBuilder<string, string>(new ConsumerConfig
        {
            BootstrapServers = broker.BootstrapServers,
            GroupId = "billing",
            AutoOffsetReset = AutoOffsetReset.Earliest,
            // A commit would renew the session.
            EnableAutoCommit = false,
            SessionTimeoutMs = 300_000,
            HeartbeatIntervalMs = 290_000,
            MaxPollIntervalMs = 400_000,
        }).Build();
        consumer.Subscribe("orders");
        Assert.Equal("2 apples", consumer.Consume(Wait.Timeout)?.Message.Value);
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.BootstrapServers })
            .Build();
        Assert.Single((await DescribeAsync()).Members);
        broker.Clock.Advance(TimeSpan.FromMinutes(3));
        Assert.Single((await DescribeAsync()).Members);
        broker.Clock.Advance(TimeSpan.FromMinutes(3));
        await Wait.WhenAsync(
            broker.NextChangeAsync,
            async () => (await DescribeAsync()).Members.Count == 0,
            expected: "the member is gone");

        async Task<Confluent.Kafka.Admin.ConsumerGroupDescription> DescribeAsync() =>
            (await admin.DescribeConsumerGroupsAsync(["billing"])).ConsumerGroupDescriptions[0];
    }

    [Fact]
    public async Task All_replicas_stay_in_sync_while_the_clock_advances_by_a_month()
    {
        await using var broker = await MilenaTestBroker.StartAsync(
            new TestBrokerOptions { Nodes = 3, Topics = ["orders"], Settings = StableCluster.Settings });
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.BootstrapServers })
            .Build();
        for (var day = 0; day < 30; day++)
        {
            broker.Clock.Advance(TimeSpan.FromDays(1));
            await broker.Client.SendAsync("orders", "day", day);
            var partition = admin.GetMetadata("orders", Wait.Timeout).Topics[0].Partitions[0];
            Assert.Equal([1, 2, 3], partition.InSyncReplicas.Order());
        }
    }

    [Fact]
    public async Task Timers_fire_in_real_time_and_when_the_clock_is_advanced_past_them()
    {
        var clock = new TestClock();
        var began = clock.GetTimestamp();
        var hour = Task.Delay(TimeSpan.FromHours(1), clock);
        var day = Task.Delay(TimeSpan.FromDays(1), clock);
        await Task.Delay(TimeSpan.FromMilliseconds(20), clock).InTime();
        Assert.InRange(clock.GetElapsedTime(began), TimeSpan.FromMilliseconds(20), Wait.Timeout);
        Assert.False(hour.IsCompleted);
        clock.Advance(TimeSpan.FromHours(2));
        await hour.InTime();
        Assert.False(day.IsCompleted);
        Assert.InRange(
            clock.GetUtcNow() - DateTimeOffset.UtcNow,
            TimeSpan.FromHours(2) - Wait.Timeout,
            TimeSpan.FromHours(2) + Wait.Timeout);
        clock.Advance(TimeSpan.FromHours(22));
        await day.InTime();
    }

    [Fact]
    public async Task A_periodic_timer_fires_once_for_all_skipped_periods()
    {
        var clock = new TestClock();
        var count = 0;
        using var fired = new SemaphoreSlim(0);
        using var timer = clock.CreateTimer(
            _ => { Interlocked.Increment(ref count); fired.Release(); },
            null,
            TimeSpan.FromHours(1),
            TimeSpan.FromHours(1));
        clock.Advance(TimeSpan.FromDays(1));
        Assert.True(await fired.WaitAsync(Wait.Timeout));
        clock.Advance(TimeSpan.FromMinutes(59));
        Assert.Equal(1, Volatile.Read(ref count));
        clock.Advance(TimeSpan.FromMinutes(1));
        Assert.True(await fired.WaitAsync(Wait.Timeout));
        Assert.Equal(2, Volatile.Read(ref count));
    }

    private static async Task<long?> FirstOffsetAsync(MilenaTestBroker broker) =>
        (await broker.Client.Admin.ListOffsetsAsync("orders", OffsetSpec.Earliest))[0].Offset;
}
