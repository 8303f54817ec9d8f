using Milena.Client;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.RestProxy;

namespace Milena.Data.Modules;

/// <summary>Serves the cluster over HTTP, through clients of this node.</summary>
internal sealed class RestService(NodeContext node, RestOptions options, SchemasService schemas) : INodeService, IServiceEndpoint
{
    private MilenaClient? _client;
    private RestServer? _server;

    public string Name => "rest-proxy";

    public ServicePort Port => RestModule.Port;

    public Uri? Address => _server?.Address;

    public IEnumerable<string> Routes => _server?.Routes ?? [];

    public async Task StartAsync(CancellationToken stopping)
    {
        _server = await node.PortOf(Port).BindAsync(address => RestServer.BindAsync(address, options, node.Logs, node.Http.Security));
        if (_server is not null)
        {
            _client = node.CreateClient(Name, allowTopicCreation: true);
            _server.Open(
                _client,
                schemas.Cached(),
                user => (node.CreateClient(user, Name, allowTopicCreation: true), schemas.Cached(node.Http.CallerOf(user))));
        }
    }

    /// <summary>Ends the consumer instances while coordinators still run. When all nodes stop at once, the last one would find none later.</summary>
    public Task DrainAsync() => _server?.EndInstancesAsync() ?? Task.CompletedTask;

    public async Task StopAsync()
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
