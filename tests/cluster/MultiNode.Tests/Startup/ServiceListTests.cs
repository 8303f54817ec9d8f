using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Host.Configuration;
using Milena.Host.Services;
using Milena.Support;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>Tests <see cref="ServiceList"/> with fake services that record their calls.</summary>
public sealed class ServiceListTests
{
    private readonly List<string> _calls = [];
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void Services_are_ordered_by_dependency_and_then_by_declaration()
    {
        var services = CreateServiceList(
            new("clients", "replicas"),
            new("replicas", "metadata", "disks"),
            new("console"),
            new("disks"),
            new("metadata", "disks"));
        Assert.Equal(["console", "disks", "metadata", "replicas", "clients"], services.Names);
    }

    [Fact]
    public void A_dependency_cycle_is_rejected_and_shown_in_the_message()
    {
        var rejected = Assert.Throws<ArgumentException>(
            () => CreateServiceList(
                new("disks"),
                new("clients", "disks", "replicas"),
                new("replicas", "metadata"),
                new("metadata", "replicas")));
        Assert.StartsWith("These services need each other: replicas -> metadata -> replicas.", rejected.Message);
    }

    [Fact]
    public void A_missing_dependency_is_rejected_with_both_service_names()
    {
        var rejected = Assert.Throws<ArgumentException>(
            () => CreateServiceList(new("clients", "replicas"), new("disks")));
        Assert.StartsWith("The service 'clients' needs 'replicas', which is not there.", rejected.Message);
    }

    [Fact]
    public void Duplicate_service_names_are_rejected() =>
        Assert.StartsWith(
            "Two services are named 'disks'.",
            Assert.Throws<ArgumentException>(() => CreateServiceList(new("disks"), new("disks"))).Message);

    [Fact]
    public async Task Services_are_all_drained_and_then_stopped_in_reverse_order()
    {
        var services = CreateServiceList(new("disks"), new("replicas", "disks"), new("clients", "replicas"));
        await services.StartAsync(default);
        await services.StopAsync();
        Assert.Equal(
            [
                "start disks", "start replicas", "start clients",
                "drain clients", "drain replicas", "drain disks",
                "stop clients", "stop replicas", "stop disks",
            ],
            _calls);
        _calls.Clear();
        await services.StopAsync();
        Assert.Empty(_calls);
    }

    [Fact]
    public async Task A_start_failure_names_the_service_and_stops_it_and_the_services_already_started()
    {
        var services = CreateServiceList(
            new("disks"), new("replicas", "disks") { Fails = "start replicas" }, new("clients", "replicas"));
        var failed = await Assert.ThrowsAsync<ServiceFailedException>(() => services.StartAsync(default));
        Assert.Equal("The service 'replicas' failed to start: It is broken.", failed.Message);
        Assert.Equal(["start disks", "start replicas", "drain disks", "stop replicas", "stop disks"], _calls);
    }

    [Fact]
    public async Task A_StartupException_is_propagated_without_wrapping()
    {
        var services = CreateServiceList(new Service("clients")
        {
            Fails = "start clients",
            Failure = new StartupException("Cannot listen on port 9092."),
        });
        Assert.Equal(
            "Cannot listen on port 9092.",
            (await Assert.ThrowsAsync<StartupException>(() => services.StartAsync(default))).Message);
    }

    [Fact]
    public async Task A_stop_failure_names_the_service_and_the_other_services_still_stop()
    {
        var services = CreateServiceList(
            new("disks"),
            new("replicas", "disks") { Fails = "drain replicas" },
            new("clients", "replicas") { Fails = "stop clients" });
        await services.StartAsync(default);
        var failed = await Assert.ThrowsAsync<AggregateException>(services.StopAsync);
        Assert.Equal(
            [
                "The service 'replicas' failed to drain: It is broken.",
                "The service 'clients' failed to stop: It is broken.",
            ],
            failed.InnerExceptions.Select(failure => failure.Message));
        Assert.Equal(["stop clients", "stop replicas", "stop disks"], _calls[^3..]);
    }

    [Fact]
    public async Task A_service_that_exceeds_its_stop_timeout_is_logged_and_aborted()
    {
        using var logs = new CapturedLogs();
        var services = new ServiceList(
            [
                new Service("disks") { Calls = _calls },
                new Service("replicas", "disks") { Calls = _calls, Hangs = "stop replicas" },
            ],
            _time,
            logs.CreateLogger("Test"));
        await services.StartAsync(default);
        var stopping = services.StopAsync();
        Assert.Equal("stop replicas", _calls[^1]);
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal("The node has waited 10 s for the service replicas to stop", Assert.Single(logs.Messages));
        _time.Advance(Service.StopLimit);
        await stopping.InTime();
        Assert.Equal(["stop replicas", "abort replicas", "stop disks"], _calls[^3..]);
        Assert.Single(
            logs.Messages,
            message => message.StartsWith("The service replicas did not stop within", StringComparison.Ordinal));
    }

    [Fact]
    public void A_slow_start_names_its_service_in_the_log()
    {
        using var logs = new CapturedLogs();
        var services = new ServiceList(
            [new Service("disks"), new Service("replicas", "disks") { Hangs = "start replicas" }],
            _time,
            logs.CreateLogger("Test"));
        _ = services.StartAsync(default);
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal("The node has waited 10 s for the service replicas to start", Assert.Single(logs.Messages));
    }

    [Fact]
    public void Problems_are_listed_in_reverse_start_order()
    {
        var services = CreateServiceList(
            new("disks") { Problem = "The disk is full" },
            new("replicas", "disks"),
            new("clients", "replicas") { Problem = "The port is closed" });
        Assert.Equal(["The port is closed", "The disk is full"], services.Problems);
    }

    private ServiceList CreateServiceList(params Service[] services) =>
        new(services.Select(service => service with { Calls = _calls }), _time, NullLogger.Instance);

    private sealed record Service(string Name, params string[] Needs) : INodeService
    {
        public static readonly TimeSpan StopLimit = TimeSpan.FromMinutes(1);

        public IReadOnlyList<string> After => Needs;

        public TimeSpan StopTimeout => StopLimit;

        public string? Problem { get; init; }

        public List<string> Calls { get; init; } = [];

        /// <summary>The call that ends with <see cref="Failure"/>.</summary>
        public string Fails { get; init; } = "";

        public Exception Failure { get; init; } = new InvalidOperationException("It is broken.");

        /// <summary>The call that never ends.</summary>
        public string Hangs { get; init; } = "";

        public Task StartAsync(CancellationToken stopping) => RecordCall("start");

        public Task DrainAsync() => RecordCall("drain");

        public Task StopAsync() => RecordCall("stop");

        public Task AbortAsync() => RecordCall("abort");

        private Task RecordCall(string phase)
        {
            var call = $"{phase} {Name}";
            Calls.Add(call);
            if (call == Fails)
            {
                return Task.FromException(Failure);
            }

            return call == Hangs ? new TaskCompletionSource().Task : Task.CompletedTask;
        }
    }
}
