using Milena.Connect.Modules;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Operations.Diagnostics;
using Milena.Sql.Modules;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Asks this node's worker and SQL server for the cluster's connectors and queries, for reports and metrics.</summary>
internal sealed class WorkService : INodeService
{
    private readonly Lazy<HttpMessageHandler> _handler;

    public WorkService(NodeContext node)
    {
        _handler = new(() => node.Http.HandlerFor(MetricsClient.Service) ?? new SocketsHttpHandler());
        Reader = new WorkReader(() => AddressOf(ConnectModule.Port), () => AddressOf(SqlModule.Port), () => _handler.Value);

        // A service without its topic has nothing to report. Asking it would only load its code.
        Uri? AddressOf(ServicePort port) =>
            node.EndpointOf(port.Key) is { WorkTopic: { } topic } service && node.Cluster.MayHaveTopic(topic) ? service.Address : null;
    }

    public string Name => "work";

    public WorkReader Reader { get; }

    public Task StartAsync(CancellationToken stopping) => Task.CompletedTask;

    public Task StopAsync()
    {
        if (_handler.IsValueCreated)
        {
            _handler.Value.Dispose();
        }

        return Task.CompletedTask;
    }
}
