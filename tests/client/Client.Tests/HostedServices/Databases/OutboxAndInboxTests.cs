using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using Milena.Client.EntityFrameworkCore;
using Milena.Client.Hosting;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices.Databases;

public abstract partial class OutboxAndInboxTests(NodeFixture node) : DatabaseTest(node)
{
    [SkippableFact]
    public async Task A_record_is_sent_when_its_transaction_commits_and_not_when_it_is_rolled_back()
    {
        // The relay does not poll within this test, so only commits wake it.
        using var host =
            await StartInstanceAsync(
                services => services.Configure<OutboxOptions>(options => options.PollInterval = TimeSpan.FromDays(1)));
        using var trace = new Activity("sale").Start();
        foreach (var outcome in new[] { "rolled back", "committed" })
        {
            await using var scope = host.Services.CreateAsyncScope();
            var database = scope.ServiceProvider.GetRequiredService<SalesDb>();
            await database.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
            {
                await using var transaction = await database.Database.BeginTransactionAsync();
                await database.AddToOutboxAsync(
                    Name, "", outcome, headers: [new("empty", []), new("none", null), new("größe", [1, 2])]);
                await database.SaveChangesAsync();
                await (outcome == "committed" ? transaction.CommitAsync() : transaction.RollbackAsync());
            });
        }

        await WaitForOutboxCountAsync(0);
        await using var last = host.Services.CreateAsyncScope();
        await last.ServiceProvider.GetRequiredService<SalesDb>().AddToOutboxAsync<string, string>(Name, null, null);
        last.ServiceProvider.GetRequiredService<SalesDb>().SaveChanges();
        await WaitForOutboxCountAsync(0);

        var records = await ReadAsync();
        Assert.Equal([("", "committed"), (null, null)], records.Select(record => (record.Key, record.Value)));
        var headers = records[0].Headers.ToDictionary();
        Assert.Equal([[], null, [1, 2]], new[] { headers["empty"], headers["none"], headers["größe"] });
        Assert.Equal(trace.Id, Encoding.UTF8.GetString(headers["traceparent"]!));
        await host.StopAsync();
    }

    [SkippableFact]
    public async Task Three_instances_send_each_record_once_and_keep_the_order_per_key()
    {
        await Observer.Admin.CreateTopicAsync(Name, partitions: 3);
        var hosts = new[] { await StartInstanceAsync(), await StartInstanceAsync(), await StartInstanceAsync() };
        var records = Enumerable.Range(0, 900)
            .Select(number => (Key: (string?)$"key {number % 7}", Value: $"{number}"))
            .ToList();
        foreach (var chunk in records.Chunk(300))
        {
            await StoreInOutboxAsync(chunk);
        }

        await WaitForOutboxCountAsync(0);
        await Task.WhenAll(hosts.Select(host => host.StopAsync()));
        Array.ForEach(hosts, host => host.Dispose());

        Assert.Equal(records.OrderBy(record => record.Key),
            (await ReadAsync()).Select(record => (record.Key, record.Value!)).OrderBy(entry => entry.Key));
    }

    [SkippableFact]
    public async Task Records_resent_after_a_relay_failure_are_deduplicated_by_the_inbox()
    {
        await StoreInOutboxAsync(("alice", "apples"), ("alice", "pears"));

        // The first relay sends both records, then hangs before it deletes their rows.
        TaskCompletionSource firstRelayBlocked = new(), releaseFirstRelay = new();
        using var first = await StartInstanceAsync(
            before: command => command.StartsWith("DELETE", StringComparison.Ordinal)
                && firstRelayBlocked.TrySetResult()
                ? releaseFirstRelay.Task
                : Task.CompletedTask);
        await firstRelayBlocked.Task.WaitAsync(Deadline);
        await StoreInOutboxAsync(("alice", "plums"));

        // The clock of the second instance is a year ahead, which does not end the lease.
        var time = new SteppedClock(DateTimeOffset.UtcNow.AddYears(1));
        var tries = 0;
        using var second = await StartInstanceAsync(time: time, before: command =>
            Task.FromResult(
                command.StartsWith("UPDATE", StringComparison.Ordinal) ? Interlocked.Increment(ref tries) : 0));
        await WhenAsync(_ => Task.FromResult(Volatile.Read(ref tries) >= 3), "the second relay asks for the lease");
        Assert.Equal(["apples", "pears"], await ReadValuesAsync());
        time.Advance(Lease);
        await WaitForOutboxCountAsync(0);
        Assert.Equal(["apples", "pears", "apples", "pears", "plums"], await ReadValuesAsync());

        foreach (var record in await ReadAsync())
        {
            await SellAsync(record);
        }

        Assert.Equal(["apples", "pears", "plums"], await ListSoldItemsAsync());
        releaseFirstRelay.SetResult();
        await Task.WhenAll(first.StopAsync(), second.StopAsync());
    }

    [SkippableFact]
    public async Task A_rejected_record_stays_in_the_outbox_and_blocks_only_its_key()
    {
        await Observer.Admin.CreateTopicAsync(Name, partitions: 1);
        await Observer.Admin.AlterConfigAsync(ConfigResource.Topic(Name), "max.message.bytes", "2000");
        await Node.WhenAsync(
            async () => (await Observer.Admin.DescribeConfigsAsync(
                ConfigResource.Topic(Name)))["max.message.bytes"].Value
                == "2000",
            expected: "the broker knows the limit");
        // Queue more records behind the oversized one than the relay reads in one pass.
        var blockedRecords = Enumerable.Range(0, 300).Select(number => ((string?)"alice", $"{number}")).ToList();
        await StoreInOutboxAsync([("alice", new Random(1).GetHexString(5000)), .. blockedRecords, ("bob", "pears")]);
        using var host = await StartInstanceAsync(
            services => services.AddHealthChecks().AddMilenaOutbox<SalesDb>(maxWait: TimeSpan.Zero));

        await WaitForOutboxCountAsync(301);
        Assert.Equal(["pears"], await ReadValuesAsync());
        var health =
            (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["milena-outbox"];
        await using var database = Open();
        var rejected = await database.Set<OutboxRecord>().SingleAsync(row => row.Failures > 0);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.EndsWith(rejected.Error!, health.Description, StringComparison.Ordinal);

        await database.Set<OutboxRecord>().Where(row => row.Id == rejected.Id).ExecuteDeleteAsync();
        await WaitForOutboxCountAsync(0);
        Assert.Equal(["pears", .. blockedRecords.Select(entry => entry.Item2)], await ReadValuesAsync());
        Assert.Equal(
            HealthStatus.Healthy,
            (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status);
        await host.StopAsync();
    }

    [SkippableFact]
    public async Task The_inbox_handles_each_record_once_per_group_in_any_order()
    {
        int[] offsets = [5, 3, 5, 4, 3];
        Assert.Equal([true, true, false, true, false], await offsets.ToAsyncEnumerable().Select(
            async (int offset, CancellationToken _) => await SellAsync(Record(offset))).ToListAsync());
        Assert.True(await SellAsync(Record(5), "another group"));
        Assert.True(
            await SellAsync(Record(5) with { Timestamp = DateTimeOffset.UtcNow, Value = "5 of the topic made again" }));
        KeyValuePair<string, byte[]?>[] copied = [new("outbox.id", "elsewhere/1"u8.ToArray())];
        Assert.True(
            await SellAsync(Record(6) with { Headers = copied })
                && await SellAsync(Record(7) with { Headers = copied }));

        Assert.Equal(["5", "3", "4", "5", "5 of the topic made again", "6", "7"], await ListSoldItemsAsync());
    }

    [SkippableFact]
    public async Task A_failing_handler_rolls_back_its_changes_outbox_records_and_inbox_entry()
    {
        await using var database = Open();
        var attempts = 0;
        await Assert.ThrowsAsync<TimeoutException>(() => database.HandleOnceAsync(Record(1), Name, async () =>
        {
            attempts++;
            await database.AddToOutboxAsync(Name, "alice", "sold");
            await database.SaveChangesAsync();
            database.Sales.Add(new Sale { Item = "half" });
            throw new TimeoutException("The provider's strategy would retry this error.");
        }));
        await database.SaveChangesAsync();

        Assert.Equal((1, 0), (attempts, await database.Set<OutboxRecord>().CountAsync()));
        Assert.True(await SellAsync(Record(1)));
        Assert.Equal(["1"], await ListSoldItemsAsync());
    }

    [SkippableFact]
    public async Task Only_one_of_two_concurrent_consumers_of_a_record_runs_its_handler()
    {
        await using var database = Open();
        await using var other = Open();
        // The second consumer closes its connection after it has found no inbox row for the record. The first consumer
        // waits for that event before it commits.
        var secondCheckedInbox = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        other.Database.GetDbConnection().StateChange += (_, change) =>
        {
            if (change.CurrentState == System.Data.ConnectionState.Closed)
            {
                secondCheckedInbox.TrySetResult();
            }
        };
        Task<bool> second = null!;
        Assert.True(await database.HandleOnceAsync(Record(1), Name, () =>
        {
            second = Task.Run(
                () => other.HandleOnceAsync(
                    Record(1), Name, () => throw new InvalidOperationException("Handled twice.")));
            return secondCheckedInbox.Task.WaitAsync(Deadline);
        }));

        Assert.False(await second);
    }

    [SkippableFact]
    public async Task Hosted_handlers_take_effect_once_with_workers_batches_and_a_retry_topic()
    {
        using (var sender = await StartInstanceAsync(services => services.AddSingleton(Serdes.Json())))
        {
            await using var scope = sender.Services.CreateAsyncScope();
            var database = scope.ServiceProvider.GetRequiredService<SalesDb>();
            for (var number = 0; number < 12; number++)
            {
                await database.AddToOutboxAsync(Name, $"key {number % 4}", new Sale { Item = $"{number:00}" });
            }

            await database.SaveChangesAsync();
            await WaitForOutboxCountAsync(0);
            await sender.StopAsync();
        }

        // Duplicate the last 6 of the 12 records, which makes 18 in total.
        var originals = await ReadAsync();
        foreach (var copy in originals.Skip(6))
        {
            await Observer.SendAsync(Name, copy.Key, copy.Value, copy.Headers);
        }

        var failures = 0;
        var options = new HostedConsumerOptions
        {
            Workers = 3,
            BatchSize = 4,
            RetryTopics = [new RetryTopic($"{Name}-retry", TimeSpan.FromMilliseconds(1))],
            Consumer = new ConsumerOptions { AutoCommitInterval = TimeSpan.FromMilliseconds(50) },
            RetryBackoff = TimeSpan.FromMilliseconds(10),
        };
        using var host = await StartInstanceAsync(
            hasRelay: false, more: services => services.AddSingleton(Serdes.Json())
                .AddMilenaInbox<SalesDb>(group: Name).AddMilenaInbox<SalesDb>(group: "another group")
                .AddMilenaConsumer<string, string>($"{Name}-other", "another group", (_, _, _) => Task.CompletedTask)
                .AddMilenaBatchConsumer<string, Sale>([Name], Name, SellAllAsync, options));

        await WhenAsync(
            async database =>
                (await GetCommittedOffsetsAsync(Name)).Contains(18) && await database.Sales.CountAsync() >= 12,
            "all are handled");
        await host.StopAsync();
        Assert.Equal(Enumerable.Range(0, 12).Select(number => $"{number:00}"), (await ListSoldItemsAsync()).Order());

        // One record fails after saving, in its batch and then alone, which sends it to the retry topic.
        async Task SellAllAsync(
            IReadOnlyList<ConsumedRecord<string, Sale>> records, IServiceProvider scope, CancellationToken stopping)
        {
            scope.GetRequiredService<SalesDb>().Sales.AddRange(records.Select(record => record.Value!));
            if (records.Any(record => record.Value!.Item == "02") && Interlocked.Increment(ref failures) <= 2)
            {
                await scope.GetRequiredService<SalesDb>().SaveChangesAsync(stopping);
                throw new InvalidOperationException("The handler fails.");
            }
        }
    }

    [SkippableFact]
    public async Task Another_record_with_a_reused_offset_and_timestamp_is_handled_once()
    {
        var time = DateTimeOffset.UtcNow;
        foreach (var second in new[] { "lost", "new", "new" })
        {
            await Observer.Admin.CreateTopicAsync(Name, partitions: 1);
            await Observer.SendAsync(Name, "alice", "shared", timestamp: time);
            await Observer.SendAsync(Name, "alice", second, timestamp: time);
            using var host = await StartInstanceAsync(
                hasRelay: false,
                more: services => services.AddMilenaInbox<SalesDb>(group: Name)
                    .AddMilenaConsumer<string, string>(Name, Name, SellInScopeAsync, new HostedConsumerOptions
                    {
                        Consumer = new ConsumerOptions { AutoCommitInterval = TimeSpan.FromMilliseconds(50) },
                    }));
            await WhenAsync(async _ => (await GetCommittedOffsetsAsync(Name)).Contains(2), "both are handled");
            await host.StopAsync();
            await Observer.Admin.DeleteGroupsAsync([Name]);
            await Observer.Admin.DeleteTopicAsync(Name);
        }

        Assert.Equal(["shared", "lost", "new"], await ListSoldItemsAsync());

        static async Task SellInScopeAsync(
            ConsumedRecord<string, string> record, IServiceProvider scope, CancellationToken stopping) =>
            await scope.GetRequiredService<SalesDb>().AddAsync(new Sale { Item = record.Value! }, stopping);
    }

    [SkippableFact]
    public async Task A_deserialized_record_gets_the_single_row_of_release_0_4_which_matches_any_content()
    {
        var releasedId = new Guid(SHA256.HashData(Encoding.UTF8.GetBytes($"{Name}\0{Name} 0 1 0")).AsSpan(0, 16));
        await using var database = Open();
        Assert.True(await database.HandleOnceAsync(Record(1), Name, () => Task.CompletedTask));
        Assert.Equal(releasedId, (await database.Set<InboxRecord>().SingleAsync()).Id);

        var bytes = new ConsumedRecord<byte[], byte[]>(Name, 0, 1, DateTimeOffset.UnixEpoch, [1], [2], []);
        Assert.False(await database.HandleOnceAsync(bytes, Name, () => Task.CompletedTask));
    }

    [SkippableFact]
    public async Task The_inbox_forgets_records_after_its_retention()
    {
        await SellAsync(Record(1));
        await SellAsync(Record(2));
        await using var database = Open();
        var longAgo = DateTimeOffset.UtcNow.AddDays(-15).ToUnixTimeMilliseconds();
        await database.Set<InboxRecord>()
            .Where(row => row.Offset == 1)
            .ExecuteUpdateAsync(set => set.SetProperty(row => row.HandledAtMs, longAgo));

        using var host = await StartInstanceAsync(services => services.AddMilenaInbox<SalesDb>(), hasRelay: false);

        await WhenAsync(async db => await db.Set<InboxRecord>().CountAsync() == 1, "the old row is deleted");
        Assert.False(await SellAsync(Record(2)));
        await host.StopAsync();
    }

    protected ConsumedRecord<string, string> Record(int offset) =>
        new(Name, 0, offset, DateTimeOffset.UnixEpoch, "alice", $"{offset}", []);

    private async Task<bool> SellAsync(ConsumedRecord<string, string> record, string? group = null)
    {
        await using var database = Open();
        return await database.HandleOnceAsync(
            record, group ?? Name, () => database.Sales.AddAsync(new Sale { Item = record.Value! }).AsTask());
    }

    protected async Task<List<string>> ListSoldItemsAsync()
    {
        await using var database = Open();
        return await database.Sales.OrderBy(sale => sale.Id).Select(sale => sale.Item).ToListAsync();
    }
}

public sealed class SqliteOutboxAndInboxTests(NodeFixture node, DatabaseFixture databases) : OutboxAndInboxTests(node)
{
    [Fact]
    public async Task An_inbox_for_a_group_without_a_hosted_consumer_fails_the_start()
    {
        var error = await Assert.ThrowsAsync<OptionsValidationException>(
            () => StartInstanceAsync(hasRelay: false, more: services => services
                .AddMilenaInbox<SalesDb>(group: "biling")
                .AddMilenaConsumer<string, string>(Name, "shipping", (_, _, _) => Task.CompletedTask)
                .AddMilenaConsumer<string, string>(Name, "billing", (_, _, _) => Task.CompletedTask)));
        Assert.Contains("'biling'", error.Message, StringComparison.Ordinal);
        Assert.Contains("'billing', 'shipping'", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Records_are_sent_in_order_after_a_broker_outage_even_if_the_failed_relay_had_a_wrong_clock()
    {
        await StoreInOutboxAsync(("alice", "apples"), ("alice", "pears"));
        await using (var database = Open())
        {
            // A cleanup script might delete the lease row. The relay must cope with that.
            Assert.Equal(1, await database.Set<OutboxLease>().ExecuteDeleteAsync());
        }

        using (var disconnectedHost = await StartInstanceAsync(
            time: new SteppedClock(DateTimeOffset.UtcNow.AddYears(1)), more: services => services
                .Configure<MilenaOptions>(options => options.Addresses = $"127.0.0.1:{FreePorts.One()}")
                .Configure<OutboxOptions>(options => options.Lease = TimeSpan.FromSeconds(1))))
        {
            await WhenAsync(
                database => database.Set<OutboxRecord>().AnyAsync(row => row.Error != null), "sending fails");
            await disconnectedHost.StopAsync();
        }

        using var host = await StartInstanceAsync();
        await WaitForOutboxCountAsync(0);
        Assert.Equal(["apples", "pears"], await ReadValuesAsync());
        await host.StopAsync();
    }

    [Fact]
    public async Task A_record_rejected_mid_batch_is_not_overtaken_by_later_records_of_its_key()
    {
        await Observer.Admin.CreateTopicAsync(Name, partitions: 1);
        await StoreInOutboxAsync(
            ("alice", "a1"), ("alice", "a2"), ("alice", "a3"), ("alice", "a4"), ("bob", "b1"), ("bob", "b2"));
        await using var database = Open();
        var third = await database.Set<OutboxRecord>().OrderBy(row => row.Id).Skip(2).FirstAsync();
        var farAhead = DateTimeOffset.UtcNow.AddYears(1).ToUnixTimeMilliseconds();
        await database.Set<OutboxRecord>().Where(row => row.Id == third.Id)
            .ExecuteUpdateAsync(set => set.SetProperty(row => row.TimestampMs, farAhead));

        using var host = await StartInstanceAsync();
        await WhenAsync(db => db.Set<OutboxRecord>().AnyAsync(row => row.Failures > 0), "the record is rejected");
        await host.StopAsync();

        Assert.Equal(["a1", "a2", "b1", "b2"], (await ReadValuesAsync()).OrderBy(value => value![0]));
        Assert.Equal(third.Id, (await database.Set<OutboxRecord>().SingleAsync(row => row.Failures > 0)).Id);
    }

    [Fact]
    public async Task Invalid_usage_and_configuration_fail_fast()
    {
        await using var database = Open();
        await Assert.ThrowsAsync<ArgumentException>(
            "topic", () => database.AddToOutboxAsync("new orders", "alice", "apples"));
        database.Sales.Add(new Sale());
        await Assert.ThrowsAsync<InvalidOperationException>(() => database.HandleOnceAsync(
            new ConsumedRecord<string, string>(Name, 0, 0, default, null, null, []), Name, () => Task.CompletedTask));

        var option = await Assert.ThrowsAsync<OptionsValidationException>(
            () => StartInstanceAsync(
                services => services.Configure<OutboxOptions>(options => options.Lease = TimeSpan.Zero)));
        Assert.Contains("Lease", option.Message, StringComparison.Ordinal);
        var model = await Assert.ThrowsAsync<InvalidOperationException>(
            () => StartAsync(
                services =>
                    services.AddMilenaClient(Address).AddDbContext<DbContext>(Connect).AddMilenaOutbox<DbContext>()));
        Assert.Contains("modelBuilder.AddMilenaOutbox()", model.Message, StringComparison.Ordinal);
    }

    protected override void Connect(DbContextOptionsBuilder options) => databases.Sqlite(Name)(options);
}

[Trait("Set", "Full")]
public sealed class PostgreSqlOutboxAndInboxTests(NodeFixture node, DatabaseFixture databases)
    : OutboxAndInboxTests(node)
{
    [SkippableFact]
    public async Task A_transaction_that_commits_after_one_with_higher_ids_is_sent_too()
    {
        using var host = await StartInstanceAsync();
        await using var slow = Open();
        await slow.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            await using var transaction = await slow.Database.BeginTransactionAsync();
            await slow.AddToOutboxAsync(Name, "alice", "begun first");
            await slow.SaveChangesAsync();
            await StoreInOutboxAsync(("alice", "committed first"));
            await WaitForOutboxCountAsync(0);
            await transaction.CommitAsync();
        });

        await WaitForOutboxCountAsync(0);
        Assert.Equal(["committed first", "begun first"], await ReadValuesAsync());
        await host.StopAsync();
    }

    [SkippableFact]
    public async Task HandleOnce_throws_if_the_handler_swallowed_an_error_that_aborted_the_transaction()
    {
        await using var database = Open();
        await Assert.ThrowsAsync<Npgsql.PostgresException>(() => database.HandleOnceAsync(Record(1), Name, async () =>
        {
            database.Sales.Add(new Sale { Item = "lost" });
            await database.SaveChangesAsync();
            await Xunit.Record.ExceptionAsync(() => database.Database.ExecuteSqlRawAsync("SELECT 1 / 0"));
        }));
    }

    protected override void Connect(DbContextOptionsBuilder options) => databases.PostgreSql(Name)(options);
}
