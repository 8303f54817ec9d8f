using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Milena.Client.EntityFrameworkCore;
using Milena.Client.Hosting;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices.Databases;

public abstract partial class OutboxAndInboxTests
{
    [SkippableFact]
    public async Task An_outbox_id_marks_a_copy_only_together_with_the_same_content()
    {
        await Observer.Admin.CreateTopicAsync(
            Name, partitions: 1, configs: new Dictionary<string, string> { ["retention.ms"] = "-1" });
        await StoreInOutboxAsync(("alice", "apples"));
        var logs = new CapturedLogs();
        using var host = await StartSellingAsync(
            services => services.AddSingleton<ILoggerFactory>(logs).AddHealthChecks().AddMilenaConsumers());
        await WaitForOutboxCountAsync(0);
        var original = Assert.Single(await ReadAsync());

        foreach (var item in new[] { "apples", "follow-up", "follow-up" })
        {
            await Observer.SendAsync(Name, original.Key, item, original.Headers);
        }

        await WhenCommittedAsync(Name, 4);
        Assert.Equal(["apples", "follow-up"], await ListSoldItemsAsync());
        await logs.WhenLoggedAsync("keeps records for longer than the inbox's Retention");
        await Wait.UntilAsync(async () =>
        {
            var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            var entry = report.Entries["milena-consumers"];
            return entry.Status == HealthStatus.Healthy
                && entry.Description!.Contains("the inbox's Retention", StringComparison.Ordinal);
        });
        await host.StopAsync();
    }

    [SkippableFact]
    public async Task The_inbox_warns_once_of_transactions_that_are_read_uncommitted()
    {
        await Observer.Admin.CreateTopicAsync(Name, partitions: 1);
        await Observer.SendAsync(Name, "alice", "plain");
        await using var producer = Observer.CreateProducer(new ProducerOptions { TransactionalId = Name });
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(Name, key: null, "first"u8.ToArray());
        await producer.SendAsync(Name, key: null, "second"u8.ToArray());
        await transaction.CommitAsync();
        var logs = new CapturedLogs();
        var options = new DbContextOptionsBuilder<SalesDb>().UseLoggerFactory(logs);
        Connect(options);
        await using var database = new SalesDb(options.Options);
        await database.Database.EnsureCreatedAsync();
        List<int> warningCounts = [];

        foreach (var reading in new ConsumerOptions[] { new() { ReadCommitted = true }, new() })
        {
            await using var consumer = Observer.CreateConsumer<string, string>([Name], group: null, options: reading);
            foreach (var record in await consumer.Take(3).ToListAsync(Deadline))
            {
                await database.HandleOnceAsync(record, Name, () => Task.CompletedTask);
                warningCounts.Add(logs.Messages.Count(text => text.Contains("aborted", StringComparison.Ordinal)));
            }
        }

        var shareGroup = $"{Name}-shared";
        await using var worker = Observer.CreateShareConsumer<string, string>([Name], shareGroup);
        foreach (var record in await worker.Take(3).ToListAsync(Deadline))
        {
            await database.HandleOnceAsync(record, shareGroup, () => Task.CompletedTask);
            warningCounts.Add(logs.Messages.Count(text => text.Contains("aborted", StringComparison.Ordinal)));
        }

        Assert.Equal([0, 0, 0, 0, 1, 1, 1, 1, 1], warningCounts);
    }

    [SkippableTheory]
    [InlineData(20, new[] { 0, 1, 1 })]
    [InlineData(60, new[] { 0, 0, 0 })]
    [InlineData(null, new[] { 0, 0, 0 })]
    public async Task The_inbox_warns_once_of_records_that_are_older_than_its_retention(
        int? retentionDays, int[] expectedCounts)
    {
        var logs = new CapturedLogs();
        using var host = await StartInstanceAsync(AddServices, hasRelay: false);
        List<int> warningCounts = [];

        foreach (var ageDays in new[] { 15, 25, 30 })
        {
            await using var scope = host.Services.CreateAsyncScope();
            var database = scope.ServiceProvider.GetRequiredService<SalesDb>();
            var timestamp = DateTimeOffset.UtcNow.AddDays(-ageDays);
            var record = new ConsumedRecord<string, string>(Name, 0, ageDays, timestamp, "alice", "apples", []);
            Assert.True(await database.HandleOnceAsync(record, Name, () => Task.CompletedTask));
            warningCounts.Add(logs.Messages.Count(text => text.Contains("its Retention", StringComparison.Ordinal)));
        }

        Assert.Equal(expectedCounts, warningCounts);
        await host.StopAsync();

        void AddServices(IServiceCollection services)
        {
            services.AddSingleton<ILoggerFactory>(logs);
            if (retentionDays is { } days)
            {
                services.AddMilenaInbox<SalesDb>(options => options.Retention = TimeSpan.FromDays(days));
            }
        }
    }

    [SkippableFact]
    public async Task A_tombstone_in_the_outbox_creates_its_topic()
    {
        await using var database = Open();
        await database.AddToOutboxAsync<string, string>(Name, "cancelled", null);
        await database.SaveChangesAsync();

        using var host = await StartInstanceAsync();

        await WaitForOutboxCountAsync(0);
        Assert.Null(Assert.Single(await ReadValuesAsync()));
        await host.StopAsync();
    }

    [SkippableFact]
    public async Task A_schedule_waits_in_the_outbox_until_its_topic_exists()
    {
        var later = $"{Name}-later";
        await Observer.Admin.CreateTopicAsync(Name, partitions: 1);
        await using var database = Open();
        await database.AddToOutboxAsync<string, string>(later, "cancelled", null);
        await database.AddToOutboxAsync(later, "bob", "pears", headers: [new("milena.deliver.after", [.. "0s"u8])]);
        await database.AddToOutboxAsync(Name, "alice", "apples");
        await database.SaveChangesAsync();

        using var host = await StartInstanceAsync();
        await WhenAsync(
            stored => stored.Set<OutboxRecord>().AnyAsync(row => row.Error!.Contains("is missing")), "sending fails");
        await WaitForOutboxCountAsync(2);
        Dictionary<string, string> settings =
            new() { ["milena.schedule.target"] = Name, ["cleanup.policy"] = "compact" };
        await Observer.Admin.CreateTopicAsync(later, partitions: 1, configs: settings);

        await using var target = Observer.CreateConsumer<string, string>([Name], group: null);
        Assert.Equal(["apples", "pears"], await target.Take(2).Select(record => record.Value).ToListAsync(Deadline));
        await host.StopAsync();
    }

    [SkippableTheory]
    [InlineData(false, new[] { "caught", "good" })]
    [InlineData(true, new[] { "before", "good" })]
    public async Task Inner_middleware_that_catches_exceptions_commits_nothing_of_a_failed_handler(
        bool changesBefore, string[] expected)
    {
        await Observer.SendAsync(Name, "alice", "bad");
        await Observer.SendAsync(Name, "alice", "good");

        using var host = await StartSellingAsync(services => services.AddScoped<IConsumerMiddleware>(
            scope => new Catching(scope.GetRequiredService<SalesDb>(), changesBefore)));

        await WhenCommittedAsync(Name, 2);
        Assert.Equal(expected, await ListSoldItemsAsync());
        await host.StopAsync();
    }

    private Task<IHost> StartSellingAsync(Action<IServiceCollection> more)
    {
        var options = new HostedConsumerOptions
        {
            Consumer = new ConsumerOptions { AutoCommitInterval = TimeSpan.FromMilliseconds(50) },
            MaxAttempts = 1,
            DeadLetterTopic = $"{Name}-dead",
        };
        return StartInstanceAsync(services => more(
            services.AddMilenaInbox<SalesDb>(Name).AddMilenaConsumer<string, string>(Name, Name, BookAsync, options)));

        static async Task BookAsync(
            ConsumedRecord<string, string> record, IServiceProvider scope, CancellationToken stopping)
        {
            var database = scope.GetRequiredService<SalesDb>();
            database.Add(new Sale { Item = record.Value! });
            await database.SaveChangesAsync(stopping);
            if (record.Value == "bad")
            {
                database.Add(new Sale { Item = "unsaved" });
                throw new IOException("The handler fails.");
            }
        }
    }

    private sealed class Catching(SalesDb database, bool changesBefore) : IConsumerMiddleware
    {
        public async Task InvokeAsync(HandlerContext context, Func<Task> next, CancellationToken stopping)
        {
            if (changesBefore)
            {
                database.Add(new Sale { Item = "before" });
            }

            try
            {
                await next();
            }
            catch (IOException)
            {
                database.Add(new Sale { Item = "caught" });
            }
        }
    }
}
