using Milena.Host.Metrics;
using Milena.Host.Modules;
using Milena.Http;

namespace Milena.Host.Services;

/// <summary>
/// Collects the metrics of the broker, the modules and the process. They are served on the health port, which outlives
/// the node.
/// </summary>
internal sealed class MetricsService : INodeService
{
    private readonly MeterMetrics _meters;

    public MetricsService(NodeContext node)
    {
        var moduleMeters = node.Configuration.Modules.SelectMany(module => module.Meters);
        _meters = new MeterMetrics([HttpHost.Meter, .. moduleMeters]);
        var brokerMetrics = node.Broker?.CreateMetrics(node.Time) ?? [];
        Page = new MetricsPage([.. brokerMetrics, .. node.All<IMetricsSource>(), _meters, new ProcessMetrics()]);
    }

    public string Name => "metrics";

    public MetricsPage Page { get; }

    public Task StartAsync(CancellationToken stopping) => Task.CompletedTask;

    public Task StopAsync()
    {
        _meters.Dispose();
        return Task.CompletedTask;
    }
}
