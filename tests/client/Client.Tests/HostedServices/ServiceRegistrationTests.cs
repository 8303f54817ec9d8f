using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using Milena.Client.Hosting;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices;

public sealed class ServiceRegistrationTests(NodeFixture node) : HostTest(node)
{
    [Fact]
    public async Task A_client_uses_its_connection_string_and_the_error_names_a_missing_one()
    {
        var builder = new HostApplicationBuilder([$"ConnectionStrings:events={Address}", "Milena:ClientId=billing"]);
        builder.AddMilenaClient("events");
        builder.AddMilenaClient("reports", key: "reports");
        using var host = builder.Build();

        Assert.Single(
            (await host.Services.GetRequiredService<MilenaClient>().Admin.DescribeClusterAsync(cancellation: Deadline))
                .Brokers);
        Assert.Equal("billing", host.Services.GetRequiredService<IOptions<MilenaOptions>>().Value.Client.ClientId);
        var missing = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync(Deadline));
        Assert.Contains("ConnectionStrings:reports", missing.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_client_is_disposed_after_the_services_that_depend_on_it()
    {
        var host = await StartAsync(services => services.AddMilenaClient(Address).AddSingleton<Sender>());
        var sender = host.Services.GetRequiredService<Sender>();
        Assert.Equal(new RecordPosition("services", 0, 0), await sender.SendAsync("first"));
        await host.StopAsync(Deadline);
        await ((IAsyncDisposable)host).DisposeAsync();
        Assert.Equal(new RecordPosition("services", 0, 1), sender.Last);
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await sender.SendAsync("too late"));
    }

    [Fact]
    public void A_configuration_section_binds_to_the_options_by_property_name()
    {
        ClientOptions? seen = null;
        using var logs = LoggerFactory.Create(_ => { });
        var time = new FakeTimeProvider();
        var services = new ServiceCollection().AddSingleton(logs).AddSingleton<TimeProvider>(time).AddMilenaClient(
            CreateSection(
                ("Addresses", "localhost:9092"),
                ("ClientId", "billing"),
                ("RequestTimeout", "00:00:07"),
                ("Producer:Linger", "00:00:00.020"),
                ("Producer:Compression", "Zstd")),
            options => seen = options);
        _ = services.BuildServiceProvider().GetRequiredService<MilenaClient>();
        Assert.Equal(
            new ClientOptions
            {
                ClientId = "billing",
                RequestTimeout = TimeSpan.FromSeconds(7),
                Producer = new ProducerOptions
                {
                    Linger = TimeSpan.FromMilliseconds(20),
                    Compression = Model.CompressionCodec.Zstd,
                },
                Logs = logs,
                Time = time,
            },
            seen);
    }

    [Theory]
    [InlineData("ClientID-", "x", "ClientID-")]
    [InlineData("RequestTimeout", "soon", "RequestTimeout")]
    [InlineData("Producer:Lingers", "00:00:01", "Lingers")]
    [InlineData("Producer:Linger", "soon", "Producer:Linger")]
    [InlineData("Addresses", "", "Milena:Addresses")]
    public async Task An_invalid_section_fails_host_startup(string name, string value, string named)
    {
        var section = CreateSection(
            name == "Addresses" ? [(name, value)] : [("Addresses", "localhost"), (name, value)]);
        var error = await Assert.ThrowsAsync<OptionsValidationException>(
            () => StartAsync(services => services.AddMilenaClient(section)));
        Assert.Contains(named, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Configuration_added_after_AddMilenaClient_is_applied()
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddMilenaClient(builder.Configuration.GetSection("Milena"));
        builder.Configuration.AddInMemoryCollection([KeyValuePair.Create("Milena:Addresses", (string?)Address)]);
        using var host = builder.Build();
        await host.StartAsync(Deadline);
        Assert.Equal(
            0,
            (await host.Services.GetRequiredService<MilenaClient>().SendAsync("late", "key", "value", Deadline))
                .Offset);
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task Configure_applies_on_top_of_the_last_AddMilenaClient_call()
    {
        await using var services = new ServiceCollection()
            .Configure<MilenaOptions>(options => options.Addresses = Address)
            .AddMilenaClient(CreateSection(("ClientId", "first"), ("CallTimeout", "00:00:01")))
            .AddMilenaClient(CreateSection(("ClientId", "last")))
            .AddMilenaClient("127.0.0.1:1", key: "reports")
            .Configure<MilenaOptions>(
                "reports", options => options.Client = options.Client with { ClientId = "reporter" })
            .BuildServiceProvider();
        var monitor = services.GetRequiredService<IOptionsMonitor<MilenaOptions>>();
        Assert.Equal(new ClientOptions { ClientId = "last" }, monitor.CurrentValue.Client);
        Assert.Equal(
            ("127.0.0.1:1", "reporter"), (monitor.Get("reports").Addresses, monitor.Get("reports").Client.ClientId));
        Assert.Equal(
            0,
            (await services.GetRequiredService<MilenaClient>().SendAsync("configured", "key", "value", Deadline))
                .Offset);
    }

    [Fact]
    public void The_options_of_a_client_can_be_configured_by_a_function_and_by_a_section()
    {
        var shared = new ProducerOptions();
        using var services = new ServiceCollection()
            .Configure<ClientOptions>(options => options with { ClientId = $"{options.ClientId}-changed" })
            .Configure<ClientOptions>(CreateSection(("Producer:Linger", "00:00:02")))
            .AddMilenaClient(Address, options => options with { ClientId = "added", Producer = shared })
            .AddMilenaClient(Address, key: "other")
            .BuildServiceProvider();
        var monitor = services.GetRequiredService<IOptionsMonitor<MilenaOptions>>();
        Assert.Equal(
            ("added-changed", TimeSpan.FromSeconds(2)),
            (monitor.CurrentValue.Client.ClientId, monitor.CurrentValue.Client.Producer.Linger));
        Assert.Equal((new ClientOptions(), new ProducerOptions()), (monitor.Get("other").Client, shared));
    }

    [Fact]
    public async Task Missing_topics_are_created_before_consumers_start_and_existing_topics_are_unchanged()
    {
        await Observer.Admin.CreateTopicAsync("old", partitions: 2, cancellation: Deadline);
        var logs = new CapturedLogs();
        using var host = await StartAsync(
            services => services.AddMilenaClient(Address).AddSingleton<ILoggerFactory>(logs)
                .AddMilenaConsumer<string, string>("new", "new", (_, _, _) => Task.CompletedTask)
                .AddMilenaTopics([new("old", 5), new("new", 3)]));
        Assert.Equal(
            "The topic old has 2 partitions, not 5 as AddMilenaTopics asks. It stays as it is",
            Assert.Single(logs.Messages, message => message.Contains("AddMilenaTopics", StringComparison.Ordinal)));
        Assert.Equal(
            (2, 3),
            (await Observer.Producer.CountPartitionsAsync("old"), await Observer.Producer.CountPartitionsAsync("new")));
        var admin = host.Services.GetRequiredService<IMilenaAdmin>();
        await Assert.ThrowsAsync<ClientException>(
            () => admin.EnsureTopicsAsync([new("wide", ReplicationFactor: 9)], Deadline));
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task Application_types_are_serialized_as_plain_json_through_the_interfaces()
    {
        var handled = new TaskCompletionSource<Basket?>();
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddSingleton(Serdes.Json())
            .AddMilenaConsumer<int, Basket>(
                "baskets", "till", (record, _, _) => Task.FromResult(handled.TrySetResult(record.Value))));
        var producer = host.Services.GetRequiredService<IMilenaProducer>();
        var basket = new Basket("apples", 2);
        await producer.SendAsync("baskets", 7, basket, cancellation: Deadline);
        Assert.Equal(basket, await handled.Task.WaitAsync(Deadline));
        var read = await host.Services.GetRequiredService<IMilenaConsumer>()
            .ConsumeAsync<int, string>("baskets", "plain")
            .FirstAsync(Deadline);
        Assert.Equal((7, """{"article":"apples","count":2}"""), (read.Key, read.Value));
        await Assert.ThrowsAsync<NotSupportedException>(() => producer.SendAsync<int?, Basket>("baskets", 7, basket));
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task Several_clients_are_distinguished_by_their_keys()
    {
        await using var services = new ServiceCollection()
            .AddMilenaClient(Address, key: "here")
            .AddMilenaClient("127.0.0.1:1", key: "elsewhere")
            .BuildServiceProvider();
        var here = services.GetRequiredKeyedService<MilenaClient>("here");
        Assert.NotSame(here, services.GetRequiredKeyedService<MilenaClient>("elsewhere"));
        Assert.Null(services.GetService<MilenaClient>());
        Assert.Equal(0, (await here.SendAsync("keyed", "key", "value", Deadline)).Offset);
    }

    [Fact]
    public async Task The_health_check_says_why_a_cluster_cannot_be_reached()
    {
        var closed = $"127.0.0.1:{FreePorts.One()}";
        await using var services = new ServiceCollection()
            .AddLogging()
            .AddMilenaClient(Address)
            .AddMilenaClient(closed, key: "closed")
            .AddHealthChecks().AddMilenaClient(timeout: TimeSpan.FromMinutes(2))
            .AddMilenaClient("closed", TimeSpan.FromSeconds(1), key: "closed").Services.BuildServiceProvider();
        var report = await services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Deadline);
        Assert.Equal(
            (HealthStatus.Healthy, HealthStatus.Unhealthy),
            (report.Entries["milena"].Status, report.Entries["closed"].Status));
        Assert.Contains(closed, report.Entries["closed"].Description, StringComparison.Ordinal);
    }

    private static IConfiguration CreateSection(params (string Name, string Value)[] settings) =>
        new ConfigurationBuilder()
            .AddInMemoryCollection(
                settings.Select(setting => KeyValuePair.Create($"Milena:{setting.Name}", (string?)setting.Value)))
            .Build()
            .GetSection("Milena");

    private sealed record Basket(string Article, int Count);

    /// <summary>Sends a last record when it is disposed.</summary>
    private sealed class Sender(MilenaClient client) : IAsyncDisposable
    {
        public RecordPosition Last { get; private set; }

        public ValueTask<RecordPosition> SendAsync(string value) =>
            client.SendAsync("services", "key", value, CancellationToken.None);

        public async ValueTask DisposeAsync() => Last = await SendAsync("last");
    }
}
