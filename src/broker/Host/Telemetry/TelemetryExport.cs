using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Http;
using Milena.Host.Configuration;
using Milena.Host.Metrics;
using OpenTelemetry;
using OpenTelemetry.Logs;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Milena.Host.Telemetry;

/// <summary>
/// Sends the node's traces, metrics and logs to a collector, as the standard variables of OpenTelemetry say.
/// </summary>
/// <remarks>
/// The OpenTelemetry libraries are loaded only if those variables enable an export. An instance lives as long as the
/// process, across restarts of its node.
/// </remarks>
internal sealed class TelemetryExport : IDisposable
{
    private readonly PageInstruments _instruments = new();
    private readonly TracerProvider? _traces;
    private readonly MeterProvider? _metrics;

    private TelemetryExport(NodeConfiguration configuration)
    {
        // ASP.NET Core 10 names a request's method, route and status in its span only if configured to.
        AppContext.SetSwitch("Microsoft.AspNetCore.Hosting.SuppressActivityOpenTelemetryData", false);
        var signals = configuration.Telemetry;
        // The export starts before the cluster assigns a node id, so a node without an id is named by its address.
        var instance = configuration switch
        {
            { Remote: not null } => $"{Environment.MachineName}:{configuration.OpenPorts.First().Address.Port}",
            { Part: NodePart.Child } => $"{configuration.NodeId}-services",
            { NodeId: < 0 } => $"{configuration.ClusterListen}",
            _ => configuration.NodeId.ToString(CultureInfo.InvariantCulture),
        };
        // Add the environment detector last, so that OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES take precedence.
        var resource = ResourceBuilder.CreateEmpty()
            .AddService("milena", serviceInstanceId: instance)
            .AddTelemetrySdk()
            .AddEnvironmentVariableDetector();
        if (signals.Traces)
        {
            _traces = Sdk.CreateTracerProviderBuilder()
                .SetResourceBuilder(resource)
                .AddSource(HttpHost.Traces, TracedRequests.SourceName)
                .AddOtlpExporter()
                .Build();
        }

        if (signals.Metrics)
        {
            var moduleMeters = configuration.Modules.SelectMany(module => module.Meters);
            _metrics = Sdk.CreateMeterProviderBuilder()
                .SetResourceBuilder(resource)
                .AddMeter([PageInstruments.MeterName, HttpHost.Meter, .. moduleMeters])
                .AddOtlpExporter()
                .Build();
        }

        if (signals.Logs)
        {
            Logs = LoggerFactory.Create(logging => logging.SetMinimumLevel(LogLevel.Trace).AddOpenTelemetry(options =>
            {
                options.IncludeFormattedMessage = true;
                options.SetResourceBuilder(resource).AddOtlpExporter();
            }));
        }
    }

    /// <summary>Receives the same entries as the node's own log; null if logs are not exported.</summary>
    public ILoggerFactory? Logs { get; }

    /// <returns>Null where nothing is to be sent.</returns>
    public static TelemetryExport? Start(NodeConfiguration configuration) =>
        configuration.Telemetry.AreSet ? new TelemetryExport(configuration) : null;

    /// <inheritdoc cref="PageInstruments.MeasureAsync"/>
    /// <returns>Null where metrics are not sent.</returns>
    public async Task<IDisposable?> MeasureAsync(MetricsPage? page)
    {
        if (_metrics is null || page is null)
        {
            return null;
        }

        return await _instruments.MeasureAsync(page);
    }

    /// <summary>Flushes pending telemetry, which takes at most a few seconds.</summary>
    public void Dispose()
    {
        _metrics?.Dispose();
        _traces?.Dispose();
        Logs?.Dispose();
        _instruments.Dispose();
    }
}
