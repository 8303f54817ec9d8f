using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Milena.Client.Hosting;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.HostedServices;

public sealed partial class HostedConsumerTests
{
    [Theory]
    [InlineData("traced-record")]
    [InlineData("traced-batch")]
    public async Task Each_attempt_runs_through_the_middleware_and_is_traced_and_timed(string name)
    {
        const string trace = "0af7651916cd43dd8448eb211c80319c";
        await Observer.SendAsync(
            name,
            "key",
            7,
            [new("traceparent", System.Text.Encoding.UTF8.GetBytes($"00-{trace}-b7ad6b7169203331-01"))]);
        var spans = new ConcurrentQueue<Activity>();
        using var meters = new Meters(name);
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == ClientTelemetry.Name,
            Sample = (ref options) =>
                options.Name == $"process {name}" ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        using var host = await StartAsync(services =>
        {
            services.AddMilenaClient(Address)
                .AddSingleton(_events)
                .AddMilenaMiddleware<Outer>()
                .AddMilenaMiddleware<Inner>();
            var options = FastRetries with { Consumer = ShortIntervals };
            if (name == "traced-batch")
            {
                services.AddMilenaBatchConsumer<string, int, FailsOnce>([name], name, options);
            }
            else
            {
                services.AddMilenaConsumer<string, int, FailsOnce>([name], name, options);
            }
        });
        await WhenCommittedAsync(name, 1);
        await host.StopAsync(Deadline);
        Assert.Equal([$"{name} 7, attempt 1", "inner", $"{name} 7, attempt 2", "inner", "handled", "after"], _events);
        Assert.Equal([ActivityStatusCode.Error, ActivityStatusCode.Unset], spans.Select(span => span.Status));
        Assert.All(
            spans,
            span => Assert.Equal(
                trace, $"{(name == "traced-batch" ? span.Links.Single().Context.TraceId : span.TraceId)}"));
        Assert.Equal(
            ["System.InvalidOperationException", null], meters.Tags("messaging.process.duration", "error.type"));
    }

    [Fact]
    public async Task The_health_check_names_a_record_that_holds_up_its_partition()
    {
        await SendAsync("sick", 1);
        var repaired = CreateSignal();
        using var host = await StartAsync(
            services => services.AddMilenaClient(Address).AddHealthChecks().AddMilenaConsumers().Services
                .AddMilenaConsumer<string, int>("sick", "sick", (_, _, _) => FailUntilRepaired(), FastRetries));
        await WaitForHealthAsync(host, HealthStatus.Degraded, "Group sick: sick-0, offset 0");
        repaired.SetResult();
        await WaitForHealthAsync(host, HealthStatus.Healthy);
        await host.StopAsync(Deadline);
        await WaitForHealthAsync(host, HealthStatus.Unhealthy, "stopped");

        Task FailUntilRepaired()
        {
            if (!repaired.Task.IsCompleted)
            {
                throw new InvalidOperationException("not yet");
            }

            return repaired.Task;
        }
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task The_log_and_the_health_check_report_each_broker_outage_and_recovery_once()
    {
        await using var broker = await MilenaTestBroker.StartAsync(cancellation: Deadline);
        await broker.KillAsync();
        var address = broker.BootstrapServers;
        var logs = new CapturedLogs();
        using var host = await StartAsync(
            services => services.AddMilenaClient(address, options => options with { Logs = logs })
                .AddHealthChecks()
                .AddMilenaConsumers().Services.AddMilenaConsumer<string, int>(
                    "away", "away", (_, _, _) => Task.CompletedTask));
        foreach (var reason in new[] { $"No broker responds at {address}", $"does not respond at {address}" })
        {
            await WaitForHealthAsync(host, HealthStatus.Unhealthy, reason);
            await broker.RestartAsync(cancellation: Deadline);
            await WaitForHealthAsync(host, HealthStatus.Healthy);
            if (reason.StartsWith("No", StringComparison.Ordinal))
            {
                await broker.KillAsync();
            }
        }

        await host.StopAsync(Deadline);
        var reported =
            logs.Messages.Where(
                message => message.EndsWith("goes on trying", StringComparison.Ordinal)
                    || message.Contains("responds, after"));
        // Outage and recovery messages must alternate. There may be more than two outages, because a connection delayed
        // by a slow machine also counts as one.
        Assert.Matches(
            "^No broker responds.*\nThe broker at.*(\nBroker .*\nThe broker at.*)+(\nBroker .*)?$",
            string.Join('\n', reported));
    }

    /// <summary>
    /// Polls the health check. There is no event to wait for, because some status changes depend only on elapsed time.
    /// </summary>
    private Task WaitForHealthAsync(IHost host, HealthStatus status, string reason = "") => Wait.UntilAsync(async () =>
    {
        var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Deadline);
        var entry = report.Entries["milena-consumers"];
        return entry.Status == status && entry.Description!.Contains(reason, StringComparison.Ordinal);
    });

    private sealed class Outer(Recorded<string> events) : IConsumerMiddleware
    {
        public async Task InvokeAsync(HandlerContext context, Func<Task> next, CancellationToken stopping)
        {
            events.Add($"{context.Group} {context.Records.Single().Value}, attempt {context.Attempt}");
            await next();
            events.Add("after");
        }
    }

    private sealed class Inner(Recorded<string> events) : IConsumerMiddleware
    {
        public Task InvokeAsync(HandlerContext context, Func<Task> next, CancellationToken stopping)
        {
            events.Add("inner");
            return next();
        }
    }

    private sealed class FailsOnce(Recorded<string> events) : IRecordHandler<string, int>, IBatchHandler<string, int>
    {
        public Task HandleAsync(ConsumedRecord<string, int> record, CancellationToken stopping) =>
            HandleAsync([record], stopping);

        public Task HandleAsync(IReadOnlyList<ConsumedRecord<string, int>> records, CancellationToken stopping)
        {
            if (events.Count <= 2)
            {
                throw new InvalidOperationException("once");
            }

            events.Add("handled");
            return Task.CompletedTask;
        }
    }

    /// <summary>Collects the metrics of one consumer group.</summary>
    private sealed class Meters : IDisposable
    {
        private readonly MeterListener _listener = new();
        private readonly ConcurrentQueue<(string Name, double Value, Dictionary<string, object?> Tags)> _measurements =
            new();

        public Meters(string group)
        {
            _listener.InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == ClientTelemetry.Name)
                {
                    listener.EnableMeasurementEvents(instrument);
                }
            };
            _listener.SetMeasurementEventCallback<long>(
                (instrument, value, tags, _) => RecordMeasurement(instrument, value, tags));
            _listener.SetMeasurementEventCallback<double>(
                (instrument, value, tags, _) => RecordMeasurement(instrument, value, tags));
            _listener.Start();

            void RecordMeasurement(
                Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
            {
                if (tags.ToArray().Any(tag => tag.Key == "messaging.consumer.group.name" && Equals(tag.Value, group)))
                {
                    _measurements.Enqueue((instrument.Name, value, tags.ToArray().ToDictionary()));
                }
            }
        }

        public IEnumerable<string?> Tags(string name, string tag) =>
            _measurements.Where(entry => entry.Name == name)
                .Select(entry => (string?)entry.Tags.GetValueOrDefault(tag));

        public double Lag()
        {
            _listener.RecordObservableInstruments();
            return _measurements.Where(entry => entry.Name == "milena.client.consumer.lag").Sum(entry => entry.Value);
        }

        public void Dispose() => _listener.Dispose();
    }
}
