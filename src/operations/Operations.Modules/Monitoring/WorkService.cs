using Milena.Metadata.Image;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Asks this node's worker and SQL server for the cluster's connectors and queries, for reports and metrics.</summary>
internal sealed class WorkService : INodeService
{
    private readonly Lazy<HttpMessageHandler> _handler;

    public WorkService(ConnectService connectors, SqlService sql, MetadataStore metadata, NodeHttp http)
    {
        _handler = new(() => http.HandlerFor(NodeAuthorizer.ServiceOf("metrics")) ?? new SocketsHttpHandler());
        After = [connectors.Name, sql.Name];
        // A service without its topic has nothing to report. Asking it would only load its code.
        Reader = new WorkReader(
            () => connectors.Server is { } worker && metadata.Current.FindTopic(worker.ConfigTopic) is not null ? worker.Address : null,
            () => sql.Server is { } server && metadata.Current.FindTopic(server.CommandTopic) is not null ? server.Address : null,
            () => _handler.Value);
    }

    public string Name => "work";

    public IReadOnlyList<string> After { get; }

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
