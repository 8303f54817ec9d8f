using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Milena.Client.Hosting;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices;

public sealed partial class HostedConsumerTests
{
    private static readonly ConsumerOptions ShortIntervals = new()
    {
        AutoCommitInterval = TimeSpan.FromMilliseconds(20),
        HeartbeatInterval = TimeSpan.FromMilliseconds(50),
    };

    [Fact]
    public async Task Other_keys_overtake_a_slow_key_but_no_offset_is_committed_past_its_record()
    {
        await SendKeysAsync("keys", "fast", "slow", "slow", "fast", "fast");
        var done = CreateSignal();
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "keys",
            group: "keys",
            async (record, _, stopping) =>
            {
                _events.Add($"{record.Value}");
                if (record.Key == "slow")
                {
                    await Task.Delay(Timeout.Infinite, stopping);
                }

                if (record.Value == 4)
                {
                    done.SetResult();
                }
            },
            new HostedConsumerOptions { Workers = 4, Consumer = ShortIntervals }));
        await done.Task.WaitAsync(Deadline);
        await WhenAsync(
            async () => (await GetCommittedOffsetsAsync("keys")).Any(offset => offset > 0) && _events.Contains("1"));
        await host.StopAsync(Deadline);
        Assert.Equal(["0", "1", "3", "4"], _events.Order());
        Assert.Equal([1L], await GetCommittedOffsetsAsync("keys"));
    }

    [Fact]
    public async Task A_rebalance_waits_for_overtaken_records_so_that_none_is_handled_twice()
    {
        await SendKeysAsync("gaps", "slow", "slow", "fast");
        var passed = CreateSignal();
        var release = CreateSignal();
        var requests = new Recorded<ApiKey>();
        await using var watched = MilenaClient.Connect(
            new WatchedTransport { Asking = (key, _) => requests.Add(key) }, Address);
        void AddMember(IServiceCollection services) => services.AddMilenaConsumer<string, int>(
            "gaps",
            group: "gaps",
            async (record, _, _) =>
            {
                if (record.Value == 0)
                {
                    await release.Task;
                }

                _events.Add($"{record.Value}");
                passed.TrySetResult();
            },
            new HostedConsumerOptions
            {
                Workers = 2,
                Consumer = ShortIntervals with { AutoCommitInterval = TimeSpan.FromHours(1) },
            });

        using var first = await StartAsync(services => AddMember(services.AddSingleton(watched)));
        await passed.Task.WaitAsync(Deadline);
        using var second = await StartAsync(services => AddMember(services.AddMilenaClient(Address)));
        await WhenAsync(
            async () => (await Observer.Admin.DescribeGroupAsync("gaps", cancellation: Deadline)).Members.Count == 2);
        // The next heartbeat response announces the rebalance. A second heartbeat proves that the response has arrived.
        var before = requests.Count;
        await requests.WhenAsync(all => all.Skip(before).Count(key => key == ApiKey.Heartbeat) >= 2);
        release.SetResult();
        await WhenAsync(async () => (await GetCommittedOffsetsAsync("gaps")).Any());
        await _events.WhenCountAsync(3);
        await Task.WhenAll(first.StopAsync(Deadline), second.StopAsync(Deadline));
        Assert.Equal(["2", "0", "1"], _events);
    }

    [Theory]
    [Trait("Set", "Full")]
    [InlineData(GroupProtocol.Classic, 1, false)]
    [InlineData(GroupProtocol.Consumer, 7, false)]
    [InlineData(GroupProtocol.Consumer, 7, true)]
    public async Task Rebalances_and_handler_failures_neither_skip_nor_reorder_records(
        GroupProtocol protocol, int batchSize, bool byPartition)
    {
        const int count = 6000;
        var name = $"churn-{protocol}-{byPartition}";
        await Observer.Admin.CreateTopicAsync(name, partitions: 3, cancellation: Deadline);
        for (var value = 0; value < count; value++)
        {
            await Observer.PostAsync(name, $"key-{value % 40}", value, Deadline);
        }

        await Observer.Producer.FlushAsync(Deadline);
        var handled = new ConcurrentQueue<(string, long)>();
        var failed = new ConcurrentDictionary<int, bool>();
        var activeOrderingKeys = new HashSet<string>();
        var values = new ConcurrentDictionary<int, bool>();
        var slowDownAfter = count / 4;
        var progress = new TestSignal();
        string GetOrderingKey(ConsumedRecord<string, int> record) => byPartition ? $"{record.Partition}" : record.Key!;
        async Task HandleAsync(
            IReadOnlyList<ConsumedRecord<string, int>> records, IServiceProvider scope, CancellationToken stopping)
        {
            var orderingKeys = records.Select(GetOrderingKey).ToHashSet();
            lock (activeOrderingKeys)
            {
                if (activeOrderingKeys.Overlaps(orderingKeys))
                {
                    _events.Add("Two workers have one sequence.");
                }

                activeOrderingKeys.UnionWith(orderingKeys);
            }

            // Slow down while the membership changes, so that each rebalance happens with records in flight.
            await Task.Delay(values.Count > Volatile.Read(ref slowDownAfter) ? 20 : 0, CancellationToken.None);
            await Task.Yield();
            lock (activeOrderingKeys)
            {
                activeOrderingKeys.ExceptWith(orderingKeys);
            }

            if (records.Any(record => record.Value % 301 == 0 && failed.TryAdd(record.Value, true)))
            {
                throw new InvalidOperationException("once");
            }

            foreach (var record in records)
            {
                handled.Enqueue((GetOrderingKey(record), record.Offset));
                values[record.Value] = true;
            }

            progress.Notify();
        }

        var options = FastRetries with
        {
            Workers = 4,
            BatchSize = batchSize,
            KeepPartitionOrder = byPartition,
            Consumer = ShortIntervals with { GroupProtocol = protocol },
        };
        void AddMember(IServiceCollection services) =>
            services.AddMilenaClient(Address).AddMilenaBatchConsumer<string, int>([name], name, HandleAsync, options);

        using var first = await StartAsync(AddMember);
        await progress.WhenAsync(() => values.Count >= count / 4);
        using var second = await StartAsync(AddMember);
        await WhenAsync(async () =>
            (await Observer.Admin.DescribeGroupAsync(name, cancellation: Deadline)).Members.Count(
                member => member.Partitions.Count > 0)
                == 2);
        await first.StopAsync(Deadline);
        Volatile.Write(ref slowDownAfter, count);
        await WhenCommittedAsync(name, count);
        await second.StopAsync(Deadline);
        Assert.Equal(count, values.Count);
        Assert.Empty(_events);
        Assert.All(
            handled.Distinct().GroupBy(entry => entry.Item1, entry => entry.Item2),
            offsets => Assert.Equal(offsets.Order(), offsets));
    }

    [Fact]
    public async Task A_batch_fills_from_several_topics_and_only_its_bad_records_become_dead_letters()
    {
        await SendAsync("batch-a", 1, 2);
        var options = FastRetries with
        {
            BatchSize = 4,
            BatchWait = TimeSpan.FromHours(1),
            MaxAttempts = 1,
            DeadLetterTopic = "batch-dead",
        };
        using var host = await StartAsync(
            services => services.AddMilenaClient(Address).AddMilenaBatchConsumer<string, int>(
                ["batch-a", "batch-b"],
                group: "batches",
                (records, _, _) =>
                {
                    _events.Add(string.Join('+', records.Select(record => record.Value).Order()));
                    if (records.Any(record => record.Value == 2))
                    {
                        throw new InvalidOperationException("never");
                    }

                    return Task.CompletedTask;
                },
                options with { Consumer = ShortIntervals }));
        await SendAsync("batch-b", 3, 4);
        await WhenCommittedAsync("batches", 4);
        await Observer.SendAsync("batch-b", "key", "no number", Deadline);
        await SendAsync("batch-b", 5, 6, 7, 8);
        await using var dead = Observer.CreateConsumer<string, byte[]>(["batch-dead"], group: null);
        var letters = new[] { await dead.NextAsync(Deadline), await dead.NextAsync(Deadline) };
        await WhenCommittedAsync("batches", 9);
        await host.StopAsync(Deadline);
        Assert.Equal(["1", "1+2+3+4", "2", "3", "4", "5+6+7+8"], _events.Order(StringComparer.Ordinal));
        Assert.Equal(
            ["batch-a 1", "batch-b 2"],
            letters.Select(
                letter => $"{GetHeaderText(letter, "dead-letter.topic")} {GetHeaderText(letter, "dead-letter.offset")}").Order());
    }

    [Fact]
    public async Task A_partial_batch_is_handled_after_BatchWait()
    {
        await SendAsync("thin", 1);
        var done = CreateSignal();
        using var host = await StartAsync(
            services => services.AddMilenaClient(Address).AddMilenaBatchConsumer<string, int>(
                ["thin"],
                "thin",
                (_, _, _) => Task.FromResult(done.TrySetResult()),
                new() { BatchWait = TimeSpan.FromMilliseconds(50) }));
        await done.Task.WaitAsync(Deadline);
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task A_failing_record_limits_read_ahead_on_its_partition_while_others_continue()
    {
        await Observer.Admin.CreateTopicAsync("bounded", partitions: 2, cancellation: Deadline);
        for (var value = 0; value < 5000; value++)
        {
            await Observer.PostAsync("bounded", "key", value, partition: 0, cancellation: Deadline);
        }

        await Observer.Producer.FlushAsync(Deadline);
        var failing = CreateSignal();
        var other = CreateSignal();
        using var meters = new Meters("bounded");
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "bounded",
            group: "bounded",
            (record, _, _) =>
            {
                (record.TopicPartition == new TopicPartition("bounded", 0) ? failing : other).TrySetResult();
                if (record.Partition == 0)
                {
                    throw new InvalidOperationException("never");
                }

                return Task.CompletedTask;
            }));
        await failing.Task.WaitAsync(Deadline);
        await Observer.SendAsync("bounded", "key", 1, partition: 1, cancellation: Deadline);
        await other.Task.WaitAsync(Deadline);
        Assert.InRange(meters.Lag(), 3000, 4999);
        await host.StopAsync(Deadline);
    }

    private async Task SendKeysAsync(string topic, params string[] keys)
    {
        foreach (var (value, key) in keys.Index())
        {
            await Observer.SendAsync(topic, key, value, Deadline);
        }
    }
}
