using Milena.Host.Child;
using Milena.Host.Configuration;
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
    private readonly MeterMetrics? _meters;

    /// <param name="supervisor">Null unless the node has a child process.</param>
    public MetricsService(NodeContext node, ChildSupervisor? supervisor)
    {
        List<IMetricsSource> sources = [.. node.Broker?.CreateMetrics(node.Time) ?? [], .. node.All<IMetricsSource>()];

        // A metric may stand on a page only once. So the meters are the child's, and the process is the parent.
        if (supervisor is null)
        {
            var moduleMeters = node.Configuration.Modules.SelectMany(module => module.Meters);
            _meters = new MeterMetrics([HttpHost.Meter, .. moduleMeters]);
            sources.Add(_meters);
        }

        if (node.Configuration.Part != NodePart.Child)
        {
            sources.AddRange(new ProcessMetrics(), new ServiceMetrics(node.Child));
        }

        Page = new MetricsPage(sources)
        {
            ReadChildPageAsync = supervisor is null ? null : supervisor.ReadMetricsAsync,
        };
    }

    public string Name => "metrics";

    public MetricsPage Page { get; }

    public Task StartAsync(CancellationToken stopping) => Task.CompletedTask;

    public Task StopAsync()
    {
        _meters?.Dispose();
        return Task.CompletedTask;
    }
}
