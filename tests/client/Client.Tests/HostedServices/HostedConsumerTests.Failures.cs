using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Milena.Client.Hosting;
using Milena.Model;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.HostedServices;

public sealed partial class HostedConsumerTests
{
    [Fact]
    public async Task Offsets_of_a_deleted_topic_are_not_committed_for_the_recreated_topic()
    {
        await SendAsync("reborn", 1);
        // One record fills the partition's buffer, so the consumer sends no fetch for it while the handler runs.
        var begun = CreateSignal();
        var paused = ShortIntervals with { MaxPartitionBytes = 1, MaxWait = TimeSpan.FromMilliseconds(1) };
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "reborn",
            group: "reborn",
            async (_, _, stopping) =>
            {
                begun.TrySetResult();
                await Task.Delay(Timeout.Infinite, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            },
            new() { Consumer = paused with { AutoCommitInterval = TimeSpan.FromHours(1) } }));
        await begun.Task.WaitAsync(Deadline);
        await Observer.Admin.DeleteTopicAsync("reborn", Deadline);
        await Observer.Admin.CreateTopicAsync("reborn", partitions: 1, cancellation: Deadline);
        await using (var sender = MilenaClient.Connect(Address))
        {
            await sender.SendAsync("reborn", "key", 2, Deadline);
            await sender.SendAsync("reborn", "key", 3, Deadline);
        }

        await host.StopAsync(Deadline);
        Assert.Equal(["2", "3"], await RunAsync("reborn", "reborn", new() { Consumer = ShortIntervals }, committed: 2));
    }

    [Fact]
    public async Task A_record_whose_dead_letter_is_rejected_is_not_committed_even_with_acks_0()
    {
        await Observer.Admin.CreateTopicAsync(
            "narrow-dead",
            configs: new Dictionary<string, string> { ["max.message.bytes"] = "70" },
            cancellation: Deadline);
        await SendAsync("narrow", 1);
        using var host =
            await StartWithFailingHandlerAsync("narrow", new ProducerOptions { Acks = 0, Idempotent = false });
        await WhenAsync(async () => _events.Count > 2 || (await GetCommittedOffsetsAsync("narrow")).Sum() > 0);
        await host.StopAsync(Deadline);
        Assert.Equal(0, (await GetCommittedOffsetsAsync("narrow")).Sum());
    }

    [Fact]
    public async Task Dead_letters_are_written_outside_the_transactions_of_the_application()
    {
        await SendAsync("apart", 1);
        using var host = await StartWithFailingHandlerAsync("apart", new ProducerOptions { TransactionalId = "apart" });
        await using (await host.Services.GetRequiredService<MilenaClient>().Producer.BeginTransactionAsync(Deadline))
        {
            await WhenCommittedAsync("apart", 1);
        }

        await using var dead = Observer.CreateConsumer<string, int>(
            ["apart-dead"], group: null, new() { ReadCommitted = true });
        Assert.Equal(1, (await dead.NextAsync(Deadline)).Value);
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task A_handler_that_fails_because_the_host_stops_makes_no_dead_letter()
    {
        await SendAsync("cut", 1, 2);
        var begun = CreateSignal();
        using (var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "cut",
            group: "cut",
            async (record, _, stopping) =>
            {
                if (record.Value == 2 && begun.TrySetResult())
                {
                    await Task.Delay(Timeout.Infinite, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }

                throw new IOException("Some drivers report a cancelled call with an error of their own.");
            },
            new() { MaxAttempts = 1, DeadLetterTopic = "cut-dead" })))
        {
            await begun.Task.WaitAsync(Deadline);
            await host.StopAsync(Deadline);
        }

        Assert.Equal([1L], await GetCommittedOffsetsAsync("cut"));
        // Offset 1 shows that the topic holds only one dead letter, that of the first record.
        Assert.Equal(1, (await Observer.SendAsync("cut-dead", "key", 0, Deadline)).Offset);
    }

    [Fact]
    public async Task Constantly_retried_records_do_not_starve_other_partitions()
    {
        await Observer.Admin.CreateTopicAsync("hungry", partitions: 3, cancellation: Deadline);
        await Observer.SendAsync("hungry", "key", 0, partition: 0, cancellation: Deadline);
        await Observer.SendAsync("hungry", "key", 1, partition: 1, cancellation: Deadline);
        var failing = CreateSignal();
        var thirdPartitionHandled = CreateSignal();
        var backoff = TimeSpan.FromMilliseconds(1);
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "hungry",
            group: "hungry",
            async (record, _, stopping) =>
            {
                (record.Value == 2 ? thirdPartitionHandled : failing).TrySetResult();
                await Task.Delay(backoff * 50, stopping);
                ArgumentOutOfRangeException.ThrowIfLessThan(record.Value, 2);
            },
            new() { RetryBackoff = backoff, RetryBackoffMax = backoff }));
        await failing.Task.WaitAsync(Deadline);
        await Observer.SendAsync("hungry", "key", 2, partition: 2, cancellation: Deadline);
        await thirdPartitionHandled.Task.WaitAsync(Deadline);
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task A_rebalance_commits_even_with_auto_commit_disabled()
    {
        await SendAsync("manual", 1);
        void AddMember(IServiceCollection services) => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "manual",
            group: "manual",
            (record, _, _) => Task.Run(() => _events.Add($"{record.Value}"), CancellationToken.None),
            new() { Consumer = ShortIntervals with { AutoCommitInterval = TimeSpan.Zero } });
        using var first = await StartAsync(AddMember);
        await _events.WhenCountAsync(1);
        using var second = await StartAsync(AddMember);
        await WhenAsync(async () => _events.Count > 1 || (await GetCommittedOffsetsAsync("manual")).Any());
        await Task.WhenAll(first.StopAsync(Deadline), second.StopAsync(Deadline));
        Assert.Equal(["1"], _events);
    }

    [Fact]
    public async Task The_health_check_reports_a_deleted_topic()
    {
        await SendAsync("gone", 1);
        using var host = await StartWithHealthCheckAsync("gone");
        await WhenCommittedAsync("gone", 1);
        await WaitForHealthAsync(host, HealthStatus.Healthy);
        await Observer.Admin.DeleteTopicAsync("gone", Deadline);
        await WaitForHealthAsync(host, HealthStatus.Degraded, "'gone' does not exist");
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task The_health_check_reports_a_rebalance_blocked_by_another_member()
    {
        using var host = await StartWithHealthCheckAsync("held");
        await WaitForHealthAsync(host, HealthStatus.Healthy);
        await SendAsync("held-other", 1);
        // This member polls only once, so it never rejoins and blocks the next rebalance.
        await using (var busy = Observer.CreateConsumer<string, int>(["held-other"], "held", ShortIntervals))
        {
            await busy.NextAsync(Deadline);
            await WaitForHealthAsync(host, HealthStatus.Healthy);
            await Observer.Admin.CreatePartitionsAsync("held", 2, Deadline);
            await WaitForHealthAsync(host, HealthStatus.Degraded, "rebalance");
        }

        await WaitForHealthAsync(host, HealthStatus.Healthy);
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task The_health_check_names_a_partition_that_cannot_be_fetched()
    {
        await SendAsync("pending", 1);
        // The coordinator returns no committed offset for a partition while an open transaction has one pending.
        await using var other = MilenaClient.Connect(
            Address, new() { Producer = new() { TransactionalId = "pending" } });
        await using var reader = other.CreateConsumer<string, int>(
            "pending", new() { AutoCommitInterval = TimeSpan.Zero });
        reader.Assign(new TopicPartition("pending", 0));
        await reader.NextAsync(Deadline);
        await using var transaction = await other.Producer.BeginTransactionAsync(Deadline);
        await transaction.AddPositionsAsync(reader, Deadline);

        using var host = await StartWithHealthCheckAsync("pending");
        await WaitForHealthAsync(host, HealthStatus.Degraded, "pending-0 cannot be fetched");
        await transaction.CommitAsync(Deadline);
        await WaitForHealthAsync(host, HealthStatus.Healthy);
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task Consumers_stop_concurrently()
    {
        await SendAsync("abreast", 1);
        var begun = new[] { CreateSignal(), CreateSignal() };
        var cancelled = new[] { CreateSignal(), CreateSignal() };
        void Add(IServiceCollection services, int index) => services.AddMilenaConsumer<string, int>(
            "abreast",
            $"abreast-{index}",
            async (_, _, stopping) =>
            {
                begun[index].TrySetResult();
                await Task.Delay(Timeout.Infinite, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancelled[index].TrySetResult();
                await cancelled[1 - index].Task.WaitAsync(Deadline);
            });
        using var host = await StartAsync(services =>
        {
            services.AddMilenaClient(Address)
                .Configure<HostOptions>(options => options.ShutdownTimeout = Timeout.InfiniteTimeSpan);
            Add(services, 0);
            Add(services, 1);
        });
        await Task.WhenAll(begun.Select(completion => completion.Task)).WaitAsync(Deadline);
        await host.StopAsync(Deadline);
        Assert.Equal([1L], await GetCommittedOffsetsAsync("abreast-0"));
        Assert.Equal([1L], await GetCommittedOffsetsAsync("abreast-1"));
    }

    [Fact]
    public async Task A_stopping_consumer_abandons_its_commit_and_dead_letter_when_no_broker_responds()
    {
        await using var broker = await MilenaTestBroker.StartAsync(cancellation: Deadline);
        var sent = CreateSignal();
        var killed = CreateSignal();
        var endless = TimeSpan.FromHours(1);
        var logs = new CapturedLogs
        {
            Heard = message =>
                _ = message.StartsWith("Records wait", StringComparison.Ordinal) && killed.TrySetResult(),
        };
        using var host = await StartAsync(services => services
            .Configure<HostOptions>(options => options.ShutdownTimeout = endless)
            .AddMilenaClient(
                broker.BootstrapServers,
                options => options with { Logs = logs, CallTimeout = endless, RequestTimeout = endless })
            .AddMilenaConsumer<string, int>(
                "orphan",
                group: "orphan",
                async (record, _, stopping) =>
                {
                    await sent.Task.WaitAsync(stopping);
                    // The first dead letter is written, and the second waits in the producer.
                    if (record.Value == 2)
                    {
                        await broker.KillAsync();
                    }

                    throw new InvalidOperationException("never");
                },
                new()
                {
                    MaxAttempts = 1,
                    DeadLetterTopic = "orphan-dead",
                    Consumer = ShortIntervals with { AutoCommitInterval = endless },
                }));
        var client = host.Services.GetRequiredService<MilenaClient>();
        await client.SendAsync("orphan", "key", 1, Deadline);
        await client.SendAsync("orphan", "key", 2, Deadline);
        sent.SetResult();
        await killed.Task.WaitAsync(Deadline);

        await host.StopAsync(CancellationToken.None).WaitAsync(Deadline);

        await host.Services.GetServices<IHostedService>().OfType<BackgroundService>().Single().ExecuteTask!;
    }

    private Task<IHost> StartWithHealthCheckAsync(string name) => StartAsync(services => services
        .AddMilenaClient(
            Address,
            options =>
                options with { CallTimeout = TimeSpan.FromSeconds(1), MetadataMaxAge = TimeSpan.FromMilliseconds(100) })
        .AddHealthChecks().AddMilenaConsumers().Services.AddMilenaConsumer<string, int>(
            name,
            name,
            (_, _, _) => Task.CompletedTask,
            new() { Consumer = ShortIntervals with { MaxPollInterval = TimeSpan.FromMilliseconds(100) } }));

    private Task<IHost> StartWithFailingHandlerAsync(string name, ProducerOptions producer) =>
        StartAsync(services => services
            .AddMilenaClient(Address, options => options with { Producer = producer }).AddMilenaConsumer<string, int>(
                name,
                name,
                (record, _, _) =>
                {
                    _events.Add($"{record.Value}");
                    throw new InvalidOperationException("never");
                },
                FastRetries with { MaxAttempts = 1, DeadLetterTopic = $"{name}-dead", Consumer = ShortIntervals }));
}
