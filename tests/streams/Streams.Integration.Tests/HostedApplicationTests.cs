using System.Buffers;
using System.Diagnostics.Metrics;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Milena.Client;
using Milena.Client.Hosting;
using Milena.Schemas;
using Milena.Schemas.Serdes;
using Milena.Streams.Hosting;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>
/// Tests streams applications in a .NET generic host, querying and controlling them as a web controller would.
/// </summary>
[Trait("Set", "Full")]
public sealed class HostedApplicationTests(BrokerFixture milena) : IClassFixture<BrokerFixture>, IDisposable
{
    private const int Words = 12;

    private readonly string _id = Guid.NewGuid().ToString("N")[..8];

    private MilenaClient Client => milena.Broker.Client;

    private string Topic => $"words-{_id}";

    private CancellationToken Deadline { get; } = Wait.Token();

    [Fact]
    public async Task The_application_starts_with_the_host_and_commits_when_the_host_stops()
    {
        using var host = BuildHost();
        var app = host.Services.GetRequiredService<StreamsApplication>();
        await host.StartAsync(Deadline);
        Assert.Equal(HealthStatus.Degraded, (await CheckHealthAsync(host)).Status);
        var early = await app.LookupAsync<string, long>("counts", "word 0", Deadline);
        Assert.Equal(StoreResultKind.NotReady, early.Kind);
        Assert.Contains("waits for its topics", early.Reason, StringComparison.Ordinal);

        await SendAsync(createTopic: true);
        await WhenCountedAsync(app, 1);
        await app.WhenRunningAsync(Deadline);
        Assert.Equal(HealthStatus.Healthy, (await CheckHealthAsync(host)).Status);
        var unknown = await Wait.WhenAsync(
            app.NextChange,
            () => app.LookupAsync<string, long>("counts", "unknown", Deadline),
            result => result.Kind != StoreResultKind.NotReady);
        Assert.Equal(StoreResultKind.Absent, unknown.Kind);
        var from = DateTimeOffset.UnixEpoch;
        var to = DateTimeOffset.UtcNow.AddDays(1);
        await WhenAsync(
            app,
            async () => (await app.LookupWindowsAsync<string, long>("windows", "word 3", from, to, Deadline)).Value
                is [{ Value: 1 }]);
        await WhenAsync(
            app,
            async () => (await app.LookupSessionsAsync<string, long>("sessions", "word 3", from, to, Deadline)).Value
                is [{ Value: 1 }]);
        await Assert.ThrowsAsync<StreamsException>(() => app.LookupAsync<string, string>("counts", "word 0", Deadline));
        await app.WhenAsync(() => ReadMetric("stream-thread-metrics.process-total") == Words);

        await host.StopAsync(Deadline);
        Assert.Equal(Words, await SumCommittedOffsetsAsync());
        Assert.Equal(HealthStatus.Unhealthy, (await CheckHealthAsync(host)).Status);
        Assert.Equal(
            StoreResultKind.NotReady, (await app.LookupAsync<string, long>("counts", "word 0", Deadline)).Kind);
    }

    [Fact]
    public async Task Lookups_still_work_under_their_previously_released_method_names()
    {
        using var host = BuildHost();
        var app = host.Services.GetRequiredService<StreamsApplication>();
        await host.StartAsync(Deadline);
        var early = await app.LookupAsync<string, long>("counts", "word 0", Deadline);
        Assert.Equal(StoreResultKind.NotReady, early.Kind);
        Assert.Contains("waits for its topics", early.Reason, StringComparison.Ordinal);

        await SendAsync(createTopic: true);
        var found = new StoreResult<long>(StoreResultKind.Found, 1);
        var from = DateTimeOffset.UnixEpoch;
        var to = DateTimeOffset.UtcNow.AddDays(1);
        await WhenAsync(app, async () => await app.LookupAsync<string, long>("counts", "word 3", Deadline) == found);
        await WhenAsync(
            app,
            async () => (await app.LookupWindowsAsync<string, long>("windows", "word 3", from, to, Deadline)).Value
                is [{ Value: 1 }]);
        await WhenAsync(
            app,
            async () => (await app.LookupSessionsAsync<string, long>("sessions", "word 3", from, to, Deadline)).Value
                is [{ Value: 1 }]);
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task A_lookup_returns_the_value_or_the_address_of_the_owning_instance()
    {
        await SendAsync(createTopic: true);
        using var first = BuildHost(options => options with { ApplicationServer = "first" });
        using var second = BuildHost(options => options with { ApplicationServer = "second" });
        await Task.WhenAll(first.StartAsync(Deadline), second.StartAsync(Deadline));
        var one = first.Services.GetRequiredService<StreamsApplication>();
        var other = second.Services.GetRequiredService<StreamsApplication>();
        await Wait.WhenAsync(
            () => Task.WhenAny(one.NextChange(), other.NextChange(), milena.Broker.NextChangeAsync()), async () =>
            {
                var results = await Task.WhenAll(Enumerable.Range(0, Words).Select(async word => (
                    await one.LookupAsync<string, long>("counts", $"word {word}", Deadline),
                    await other.LookupAsync<string, long>("counts", $"word {word}", Deadline))));
                var ownedByFirst = results.Count(
                    pair => pair is ({ Value: 1 }, { Kind: StoreResultKind.Elsewhere, Address: "first" }));
                var ownedBySecond = results.Count(
                    pair => pair is ({ Kind: StoreResultKind.Elsewhere, Address: "second" }, { Value: 1 }));
                return ownedByFirst > 0 && ownedBySecond > 0 && ownedByFirst + ownedBySecond == Words;
            });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Changing_the_thread_count_neither_loses_nor_duplicates_records(bool exactlyOnce)
    {
        await SendAsync(createTopic: true);
        // A static member whose session outlasts the test: its tasks move only if the removed thread leaves the group.
        using var host = BuildHost(options => options with
        {
            ExactlyOnce = exactlyOnce,
            InstanceId = "till",
            Consumer = options.Consumer with { SessionTimeout = TimeSpan.FromMinutes(5) },
        });
        await host.StartAsync(Deadline);
        var app = host.Services.GetRequiredService<StreamsApplication>();
        await WhenCountedAsync(app, 1);
        var round = 1;
        foreach (var threads in new[] { 3, 1 })
        {
            await Task.WhenAll(app.SetThreadCountAsync(threads, Deadline), SendAsync());
            Assert.Equal(threads, app.ThreadCount);
            await milena.Broker.WhenAsync(async () =>
            {
                var group = await Client.Admin.DescribeGroupAsync(_id, cancellation: Deadline);
                return group.Members.Count == threads && group.Members.All(member => member.Partitions.Count > 0);
            });
            await WhenCountedAsync(app, ++round);
        }

        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => app.SetThreadCountAsync(0, Deadline));
        await host.StopAsync(Deadline);
        // A transaction's marker may reach the group after the stop.
        Assert.Equal(round * Words, await milena.Broker.WhenCommittedAsync(_id, atLeast: round * Words));
        await Assert.ThrowsAsync<StreamsException>(() => app.SetThreadCountAsync(2, Deadline));
    }

    [Fact]
    public async Task A_pause_waits_for_the_current_record_and_lets_no_other_through()
    {
        await SendAsync(createTopic: true);
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var releaseStep = new TaskCompletionSource();
        var seen = 0;
        using var host = BuildHost(
            options => options with { CommitInterval = TimeSpan.FromMilliseconds(20) }, step: () =>
            {
                seen++;
                entered.TrySetResult();
                releaseStep.Task.Wait(Deadline);
            });
        await host.StartAsync(Deadline);
        var app = host.Services.GetRequiredService<StreamsApplication>();
        await entered.Task.WaitAsync(Deadline);
        var pausing = app.PauseAsync(Deadline);
        Assert.False(pausing.IsCompleted);
        releaseStep.SetResult();
        await pausing;

        // Each commit shows that the thread's loop has run again, and could have processed a record if not paused.
        var commits = ReadMetric("stream-thread-metrics.commit-total");
        await app.WhenAsync(
            () => ReadMetric("stream-thread-metrics.commit-total") >= commits + 3 && app.State == StreamsState.Running);
        Assert.Equal((1, 1), (seen, await SumCommittedOffsetsAsync()));
        Assert.Equal($"The application {_id} is paused.", (await CheckHealthAsync(host)).Description);
        app.Resume();
        await WhenCountedAsync(app, 1);
    }

    [Fact]
    public async Task A_thread_that_restarts_shows_its_error_and_a_final_failure_stops_the_host_with_exit_code_1()
    {
        await SendAsync(createTopic: true);
        var response = FailureResponse.Restart;
        using var host = BuildHost(
            options => options with { OnFailure = _ => response },
            step: () => throw new InvalidOperationException("No ink."));
        await host.StartAsync(Deadline);
        var app = host.Services.GetRequiredService<StreamsApplication>();
        await WhenAsync(
            app, async () => await CheckHealthAsync(host) is { Status: HealthStatus.Degraded, Description: { } text }
                && text.Contains("No ink.", StringComparison.Ordinal));
        Assert.True(ReadMetric("stream-metrics.failed-stream-threads") > 0);
        Assert.Equal(0, Environment.ExitCode);
        response = FailureResponse.Stop;
        var stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(Timeout.Infinite, stopping).InTime());
        var health = await CheckHealthAsync(host);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.Contains("No ink.", health.Description, StringComparison.Ordinal);
        Assert.Equal(1, Environment.ExitCode);
    }

    [Fact]
    public async Task The_host_stops_after_its_shutdown_timeout_even_if_the_application_hangs()
    {
        await SendAsync(createTopic: true);
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var releaseStep = new TaskCompletionSource();
        var host = BuildHost(step: () =>
        {
            entered.TrySetResult();
            releaseStep.Task.Wait();
        });
        var service = ServiceOf(host);
        try
        {
            await host.StartAsync(Deadline);
            await entered.Task.WaitAsync(Deadline);
            await host.StopAsync(new CancellationToken(canceled: true)).WaitAsync(Deadline);
            await ((IAsyncDisposable)host).DisposeAsync().AsTask().WaitAsync(Deadline);
            Assert.Equal(0, await SumCommittedOffsetsAsync());
        }
        finally
        {
            releaseStep.SetResult();
            await WhenEndedAsync(service);
        }
    }

    [Theory]
    [InlineData("Treads", "2", "Treads")]
    [InlineData("Threads", "0", "Threads is 0")]
    [InlineData("Producer:Linger", "soon", "Streams:Producer:Linger")]
    public async Task An_invalid_setting_fails_startup_with_its_name(string key, string value, string named)
    {
        using var host = BuildHost(settings: new() { [$"Streams:{key}"] = value });
        var error = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync(Deadline));
        Assert.Contains(named, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Configure_applies_after_the_configuration_section_and_updates_dependent_defaults()
    {
        using var host = BuildHost(
            settings: new() { ["Streams:Threads"] = "2", ["Streams:Tags:zone"] = "a" }, add: services =>
                services.Configure<MilenaStreamsOptions>(
                    _id, options => options.Streams = options.Streams with { ExactlyOnce = true }));
        var options = host.Services.GetRequiredService<IOptionsMonitor<MilenaStreamsOptions>>().Get(_id).Streams;
        Assert.Equal(
            (2, true, TimeSpan.FromMilliseconds(100)), (options.Threads, options.ExactlyOnce, options.CommitInterval));
        Assert.Equal("a", options.Tags["zone"]);
    }

    [Fact]
    public void Several_applications_are_distinguished_by_their_ids()
    {
        using var host = BuildHost(
            add: services =>
                services.AddMilenaStreams("other", (streams, _) => streams.Stream<string, string>("a").To("b")));
        Assert.Equal("other", host.Services.GetRequiredKeyedService<StreamsApplication>("other").ApplicationId);
        var error = Assert.Throws<InvalidOperationException>(host.Services.GetRequiredService<StreamsApplication>);
        Assert.Contains("FromKeyedServices", error.Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(
            () => BuildHost(add: services => services.AddMilenaStreams(_id, (_, _) => { })));
    }

    [Theory]
    [InlineData(SchemaFormat.Avro)]
    [InlineData(SchemaFormat.Json)]
    [InlineData(null)]
    public async Task A_topology_uses_the_serdes_of_its_client_and_stores_tuples_with_each_format(SchemaFormat? format)
    {
        using var host = BuildHost(
            add: services => services.AddSingleton(
                format is null ? Serdes.Json() : new InMemorySchemaRegistry().AllTypes(format.Value)),
            describe: streams => streams.Stream<string, Basket>(Topic).GroupByKey()
                .Aggregate(
                    () => (Sum: 0, Count: 0), (_, basket, all) => (all.Sum + basket.Apples, all.Count + 1), "means")
                .ToStream().MapValues(all => new Basket(all.Sum / all.Count)).To($"{Topic}-means"));
        var client = host.Services.GetRequiredService<MilenaClient>();
        await client.Admin.CreateTopicsAsync([new(Topic, 1), new($"{Topic}-means", 1)], cancellation: Deadline);
        await client.SendAsync(Topic, "alice", new Basket(2));
        await client.SendAsync(Topic, "alice", new Basket(6));
        await host.StartAsync(Deadline);
        var app = host.Services.GetRequiredService<StreamsApplication>();
        await app.WhenAsync(() => app.Failure is not null || ReadMetric("stream-thread-metrics.process-total") == 2);
        await host.StopAsync(Deadline);
        Assert.Null(app.Failure);
        var state =
            await Client.ConsumeAsync<string, string>($"{_id}-means-changelog", $"{_id}-state").FirstAsync(Deadline);
        Assert.Contains("item1", state.Value, StringComparison.Ordinal);
        await client.ConsumeAsync<string, Basket>($"{Topic}-means", $"{_id}-reader")
            .FirstAsync(mean => mean.Value!.Apples == 4, Deadline);
    }

    [Theory]
    [InlineData("GET", HttpStatusCode.ServiceUnavailable, StreamsState.Running)]
    [InlineData("GET", HttpStatusCode.Unauthorized, StreamsState.Failed)]
    [InlineData("POST", HttpStatusCode.ServiceUnavailable, StreamsState.Running)]
    [InlineData("POST", HttpStatusCode.Conflict, StreamsState.Failed)]
    public async Task No_record_is_skipped_because_the_registry_fails(
        string method, HttpStatusCode first, StreamsState then)
    {
        using var server = new RegistryThatFailsOnce(method, first);
        using var registry =
            new SchemaRegistryClient("http://registry.invalid", new() { Handler = server, Retries = 0 });
        await Client.Admin.CreateTopicsAsync([new(Topic, 1), new($"{Topic}-copy", 1)], cancellation: Deadline);
        await Client.SendAsync<string, byte[]>(Topic, "alice", [0, 0, 0, 0, 1, 2, (byte)'x']);
        var skipped = false;
        using var host = BuildHost(
            options => options with
            {
                OnUnreadable = Skip,
                OnUnprocessed = Skip,
                CommitInterval = TimeSpan.FromMilliseconds(20),
            },
            describe: streams =>
                streams.Stream<string, string>(Topic, values: registry.Avro<string>()).To($"{Topic}-copy"));
        await host.StartAsync(Deadline);
        var app = host.Services.GetRequiredService<StreamsApplication>();
        await WhenAsync(app, async () => app.State == StreamsState.Failed || await SumCommittedOffsetsAsync() == 1);
        Assert.Equal((false, then), (skipped, app.State));
        if (then == StreamsState.Running)
        {
            var copy = await Client.ConsumeAsync<string, string>($"{Topic}-copy", Topic, registry.Avro<string>())
                .FirstAsync(Deadline);
            Assert.Equal("x", copy.Value);
        }
        else
        {
            await WhenEndedAsync(ServiceOf(host));
        }

        ErrorResponse Skip(FailedRecord failed)
        {
            skipped = true;
            return ErrorResponse.Continue;
        }
    }

    public void Dispose()
    {
        // A failed application sets the exit code of the test process, so reset it.
        Environment.ExitCode = 0;
    }

    private static BackgroundService ServiceOf(IHost host) =>
        host.Services.GetServices<IHostedService>().OfType<BackgroundService>().Single();

    /// <summary>
    /// An application that fails sets the exit code of the process. That must not happen during the next test.
    /// </summary>
    private static Task<Task> WhenEndedAsync(BackgroundService service) => Task.WhenAny(service.ExecuteTask!).InTime();

    /// <summary>
    /// Waits for a condition. Also watches the broker, because lookups locate keys through the group.
    /// </summary>
    private Task WhenAsync(
        StreamsApplication app,
        Func<Task<bool>> condition,
        [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        Wait.WhenAsync(
            () => Task.WhenAny(app.NextChange(), milena.Broker.NextChangeAsync()), condition, expected: expected);

    private IHost BuildHost(
        Func<StreamsOptions, StreamsOptions>? configure = null,
        Action? step = null,
        Dictionary<string, string?>? settings = null,
        Action<IServiceCollection>? add = null,
        Action<StreamsBuilder>? describe = null)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        add?.Invoke(builder.Services);
        builder.Services.AddMilenaClient(milena.Broker.BootstrapServers);
        builder.Services.AddMilenaStreams(
            _id,
            builder.Configuration.GetSection("Streams"),
            (streams, _) => (describe ?? Describe)(streams),
            configure);
        builder.Services.AddHealthChecks().AddMilenaStreams();
        builder.Configuration.AddInMemoryCollection(
            settings ?? new() { ["Streams:Consumer:HeartbeatInterval"] = "00:00:00.1" });
        return builder.Build();

        void Describe(StreamsBuilder streams)
        {
            var words = streams.Stream<string, string>(Topic, keys: new Quoted())
                .Peek((_, _) => step?.Invoke())
                .GroupByKey();
            words.Count("counts");
            words.WindowedBy(TimeWindows.Tumbling(TimeSpan.FromDays(1))).Count("windows");
            words.WindowedBy(new SessionWindows(TimeSpan.FromDays(1))).Count("sessions");
        }
    }

    private async Task SendAsync(bool createTopic = false)
    {
        if (createTopic)
        {
            await Client.Admin.CreateTopicsAsync([new(Topic, 4)], cancellation: Deadline);
        }

        await Task.WhenAll(Enumerable.Range(0, Words).Select(async word =>
            await Client.Producer.SendAsync(Topic, $"word {word}", "x", new Quoted(), Serdes.For<string>())));
    }

    /// <summary>After the first round, no word may be reported as absent, even while its task migrates.</summary>
    private async Task WhenCountedAsync(StreamsApplication app, long times)
    {
        for (var word = 0; word < Words; word++)
        {
            await WhenAsync(app, async () =>
            {
                var result = await app.LookupAsync<string, long>("counts", $"word {word}", Deadline);
                Assert.True(
                    result.Value <= times && (times == 1 || result.Kind != StoreResultKind.Absent), result.ToString());
                return result.Value == times;
            });
        }
    }

    private async Task<long> SumCommittedOffsetsAsync() =>
        (await Client.Admin.ListGroupOffsetsAsync(_id, Deadline)).Values.Sum(offset => offset.Offset);

    private async Task<HealthReportEntry> CheckHealthAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Deadline))
            .Entries["milena-streams"];

    private double ReadMetric(string name)
    {
        var sum = 0.0;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == StreamsMetrics.Name && instrument.Name == $"kafka.streams.{name}")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>(
            (_, value, tags, _) => sum += _id.Equals(tags[0].Value) ? value : 0);
        listener.SetMeasurementEventCallback<int>((_, value, tags, _) => sum += _id.Equals(tags[0].Value) ? value : 0);
        listener.Start();
        listener.RecordObservableInstruments();
        return sum;
    }

    public sealed record Basket(int Apples);

    private sealed class RegistryThatFailsOnce(string method, HttpStatusCode first) : HttpMessageHandler
    {
        private int _requests;

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) => Task.FromResult(
            request.Method.Method == method && Interlocked.Increment(ref _requests) == 1
                ? new HttpResponseMessage(first)
                : new HttpResponseMessage { Content = new StringContent("""{"id":1,"schema":"\"string\""}""") });
    }

    /// <summary>A key serde whose bytes hash to different partitions than those of the default serde.</summary>
    private sealed class Quoted : ISerde<string>
    {
        public void Write(string value, IBufferWriter<byte> destination) =>
            Encoding.UTF8.GetBytes($"'{value}'", destination);

        public string Read(ReadOnlySpan<byte> bytes) => Encoding.UTF8.GetString(bytes[1..^1]);
    }
}
