using Milena.Connect.Modules;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Platform;
using Milena.Sql.Modules;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>
/// Asks this node's worker and SQL server for the cluster's connectors and queries, for reports and metrics.
/// </summary>
internal sealed class WorkService : INodeService
{
    /// <summary>Keeps the node's report small if one cause affects many queries.</summary>
    private const int MaxWarnings = 20;

    private readonly NodeContext _node;
    private readonly Lazy<WorkReader> _reader;

    /// <summary>Held as a delegate, so that stopping a node that never used HTTP does not load that assembly.</summary>
    private Action? _disposeHandler;

    public WorkService(NodeContext node)
    {
        _node = node;
        _reader = new(CreateReader);
    }

    public string Name => "work";

    public WorkReader Reader => _reader.Value;

    /// <inheritdoc cref="NodeReport.HeldStatement"/>
    public string? FindHeldStatement() => _node.ReadNote(SqlModule.HeldStatementNote);

    /// <inheritdoc cref="NodeReport.ServiceWarnings"/>
    public IReadOnlyList<ServiceWarning> ListWarnings() =>
        [.. _node.ListServiceWarnings().OrderBy(warning => warning.IsNotice).Take(MaxWarnings)];

    public Task StartAsync(CancellationToken stopping) => Task.CompletedTask;

    public Task StopAsync()
    {
        _disposeHandler?.Invoke();
        return Task.CompletedTask;
    }

    private WorkReader CreateReader()
    {
        var handler = new Lazy<HttpMessageHandler>(CreateHandler);
        return new WorkReader(
            () => FindActiveServiceAddress(ConnectModule.Port),
            () => FindActiveServiceAddress(SqlModule.Port),
            () => handler.Value);
    }

    private HttpMessageHandler CreateHandler()
    {
        var handler = _node.Http.HandlerFor(MetricsClient.Service)
            ?? HttpClientFactory.CreateHandler(HttpHandlerOptions.RuntimeDefaults);
        _disposeHandler = handler.Dispose;
        return handler;
    }

    /// <summary>
    /// Returns the service's address, or null if its internal topic does not exist. Such a service has nothing to
    /// report, and a request would needlessly load it.
    /// </summary>
    private Uri? FindActiveServiceAddress(ServicePort port) =>
        _node.EndpointOf(port.Key) is { WorkTopic: { } topic } service && _node.Cluster.MayHaveTopic(topic)
            ? service.Address
            : null;
}
