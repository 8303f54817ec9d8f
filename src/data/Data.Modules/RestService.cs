using System.Net;
using Milena.Client;
using Milena.Host.Modules;
using Milena.RestProxy;

namespace Milena.Data.Modules;

/// <summary>Serves the cluster over HTTP, through clients of this node.</summary>
internal sealed class RestService(NodeContext node, RestSettings settings, SchemasService schemas)
    : OnDemandService(node, RestModule.Port)
{
    private MilenaClient? _client;
    private RestServer? _server;

    public override string Name => "rest-proxy";

    public override IEnumerable<string> Routes => _server?.Routes ?? [];

    protected override async Task StartServerAsync(IPEndPoint listen)
    {
        _server = await RestServer.BindAsync(listen, settings.ToOptions(), Node.Logs, Node.Http.Security);
        _client = Node.CreateClient(Name, allowTopicCreation: true);
        _server.Open(
            _client,
            schemas.Revalidated(),
            user => (Node.CreateClient(user, Name, allowTopicCreation: true),
                schemas.Revalidated(Node.Http.CallerOf(user))));
    }

    /// <summary>
    /// Closes the consumer instances while the group coordinators are still running. If all nodes stop at once, the
    /// last node would otherwise find no coordinator.
    /// </summary>
    protected override Task DrainServerAsync() => _server?.EndInstancesAsync() ?? Task.CompletedTask;

    protected override async Task StopServerAsync()
    {
        if (_server is not null)
        {
            await _server.DisposeAsync();
        }

        if (_client is not null)
        {
            await _client.DisposeAsync();
        }
    }
}
