using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Milena.Client.Hosting;
using Milena.Model;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices;

public sealed partial class HostedConsumerTests
{
    [Fact]
    public async Task Aborted_records_are_handled_only_if_the_options_ask_for_them()
    {
        await using var producer = Observer.CreateProducer(new ProducerOptions { TransactionalId = "aborted" });
        await using (await producer.BeginTransactionAsync(Deadline))
        {
            await producer.SendAsync("aborted", "key", 1, Serdes.For<string>(), Serdes.For<int>());
        }

        await SendAsync("aborted", 2);
        // The binder calls every setter, also for keys that the configuration lacks.
        var bound = new ConfigurationBuilder().AddInMemoryCollection([new("Consumer:AutoCommitInterval", "0:0:0.05")])
            .Build()
            .Get<HostedConsumerOptions>()!;
        var uncommitted = new HostedConsumerOptions { Consumer = ShortIntervals with { ReadCommitted = false } };

        Assert.Equal(["2"], await RunAsync("aborted", "unset", new() { Consumer = ShortIntervals }, committed: 3));
        Assert.Equal(["2"], await RunAsync("aborted", "bound", bound, committed: 3));
        Assert.Equal(["1", "2"], await RunAsync("aborted", "uncommitted", uncommitted, committed: 3));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Whatever_a_topic_took_passes_the_retry_topics_and_becomes_a_dead_letter(bool haveSameLimit)
    {
        var name = $"full-{haveSameLimit}";
        string[] existing = haveSameLimit ? [name, $"{name}-1", $"{name}-2", $"{name}-dead"] : [name];
        foreach (var topic in existing)
        {
            await CreateTopicAsync(topic, "max.message.bytes", "20000");
        }

        // A batch with one such record has 86 more bytes, so the first one fills the limit exactly.
        var random = new Random(1);
        List<byte[]> values = [new byte[19_914], new byte[19_800], new byte[19_400], new byte[10]];
        values.ForEach(random.NextBytes);
        values.Add(new byte[2_000_000]);
        await using var gzip = Observer.CreateProducer(
            new ProducerOptions { Compression = CompressionCodec.Gzip, MaxRequestBytes = int.MaxValue });
        foreach (var value in values)
        {
            var producer = value == values[^1] ? gzip : Observer.Producer;
            await producer.SendAsync(name, key: null, value, [new("outbox.id", "a/1"u8.ToArray())]);
        }

        var error = new IOException(random.GetHexString(100_000));
        var options = FastRetries with
        {
            RetryTopics =
                [new($"{name}-1", TimeSpan.Zero), new($"{name}-2", TimeSpan.Zero) { ScheduleTopic = $"{name}-later" }],
            DeadLetterTopic = $"{name}-dead",
        };
        using var host = await StartAsync(services => services.AddMilenaClient(Address)
            .AddMilenaConsumer<string, byte[]>(name, name, (_, _, _) => FailAsync(), options));
        await _events.WhenCountAsync(1);
        await using var dead = Observer.CreateConsumer<string, byte[]>([options.DeadLetterTopic], group: null);
        var letters = await dead.Take(values.Count).ToListAsync(Deadline);
        await host.StopAsync(Deadline);

        Assert.All(values, value => Assert.Single(letters, letter => letter.Value.AsSpan().SequenceEqual(value)));
        Assert.All(letters, letter => Assert.Equal("a/1", GetHeaderText(letter, "outbox.id")));
        var withSpace = letters.Where(letter => !haveSameLimit || letter.Value!.Length is not (19_914 or 19_800));
        Assert.All(withSpace, letter => Assert.Equal(name, GetHeaderText(letter, "dead-letter.topic")));

        Task FailAsync()
        {
            _events.Add("failed");
            return Task.FromException(error);
        }
    }

    [Fact]
    public async Task A_new_retry_topic_outlasts_its_delay_and_is_reported_when_it_is_abandoned()
    {
        await CreateTopicAsync("roomy", "max.message.bytes", "4000000");
        await SendAsync("roomy", 1);
        var options = new HostedConsumerOptions
        {
            Consumer = ShortIntervals,
            RetryTopics = [new("roomy-retry", TimeSpan.FromDays(10))],
        };
        await RunAsync("roomy", "roomy", options, committed: 1, failing: 1);
        var settings = await Observer.Admin.DescribeConfigsAsync(ConfigResource.Topic("roomy-retry"), Deadline);
        Assert.Equal($"{17 * TimeSpan.MillisecondsPerDay}", settings["retention.ms"].Value);
        Assert.Equal("5000000", settings["max.message.bytes"].Value);

        using (var waiting = await StartIdleConsumerAsync("roomy", options, new CapturedLogs()))
        {
            await WhenAsync(async () => (await GetCommittedOffsetsAsync("roomy")).Count() == 2);
            await waiting.StopAsync(Deadline);
        }

        var logs = new CapturedLogs();
        var clock = new FakeTimeProvider();
        using var host = await StartAsync(services => services.AddSingleton<ILoggerFactory>(logs)
            .AddSingleton<TimeProvider>(clock)
            .AddMilenaClient(Address, client => client with { Time = TimeProvider.System })
            .AddHealthChecks().AddMilenaConsumers().Services.AddMilenaConsumer<string, int>(
                "roomy", "roomy", (_, _, _) => Task.CompletedTask, options with { RetryTopics = [] }));
        await logs.WhenLoggedAsync("Failed records wait in the topic 'roomy-retry'");
        await WaitForHealthAsync(host, HealthStatus.Degraded, "'roomy-retry'");

        await Observer.Admin.DeleteGroupOffsetsAsync("roomy", [new TopicPartition("roomy-retry", 0)], Deadline);
        await Wait.UntilAsync(async () =>
        {
            clock.Advance(TimeSpan.FromSeconds(30));
            var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Deadline);
            return report.Status == HealthStatus.Healthy;
        });
        await host.StopAsync(Deadline);
    }

    [Theory]
    [InlineData("cleanup.policy", "compact")]
    [InlineData("retention.ms", "60000")]
    public async Task A_retry_topic_that_would_lose_records_stops_the_consumer(string setting, string value)
    {
        await CreateTopicAsync($"lossy-{value}", setting, value);
        var options = new HostedConsumerOptions { RetryTopics = [new($"lossy-{value}", TimeSpan.FromMinutes(1))] };

        using var host = await StartIdleConsumerAsync("lossy", options, new CapturedLogs());

        var consumer = host.Services.GetServices<IHostedService>().OfType<BackgroundService>().Single();
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => consumer.ExecuteTask!.InTime());
        Assert.Contains(setting, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_service_that_starts_later_can_create_the_topics_of_a_consumer()
    {
        await SendAsync("present", 1);
        using var host = await StartAsync(services => services.AddMilenaClient(Address)
            .AddMilenaConsumer<string, int>("owned", "owned", NoteAsync)
            .AddMilenaConsumer<string, int>(
                "present", "failing", (_, _, _) => Task.CompletedTask, new() { DeadLetterTopic = "owned-dead" })
            .AddMilenaConsumer<string, int>("present", "present", NoteAsync)
            .AddHostedService(_ => new Starter(async () =>
            {
                await _events.WhenCountAsync(1);
                await CreateTopicAsync("owned", "milena.key.index", "true");
                await CreateTopicAsync("owned-dead", "retention.ms", "-1");
            })));

        await SendAsync("owned", 2);
        Assert.Equal(["present", "owned"], await _events.WhenCountAsync(2));
        await host.StopAsync(Deadline);

        Task NoteAsync(ConsumedRecord<string, int> record, IServiceProvider scope, CancellationToken stopping)
        {
            _events.Add(record.Topic);
            return Task.CompletedTask;
        }
    }

    private async Task CreateTopicAsync(string topic, string setting, string value) =>
        await Observer.Admin.CreateTopicAsync(
            topic, partitions: 1, configs: new Dictionary<string, string> { [setting] = value });

    private Task<IHost> StartIdleConsumerAsync(string name, HostedConsumerOptions options, ILoggerFactory logs) =>
        StartAsync(services => services.AddSingleton(logs).AddMilenaClient(Address)
            .AddMilenaConsumer<string, int>(name, name, (_, _, _) => Task.CompletedTask, options));

    private sealed class Starter(Func<Task> start) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => start();

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
