using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.RestProxy;
using Milena.Security;

namespace Milena.Data.Modules;

/// <summary>Serves the cluster over HTTP, through a client of this node.</summary>
/// <param name="connect">Makes that client.</param>
/// <param name="connectAs">Makes one with the rights of a user that has logged in.</param>
internal sealed class RestService(
    HttpPort port, RestOptions options, Func<MilenaClient> connect, Func<Requester, MilenaClient> connectAs, SchemasService schemas, NodeHttp http,
    ILoggerFactory logs) : INodeService
{
    private MilenaClient? _client;

    public string Name => "rest-proxy";

    public IReadOnlyList<string> After => [HttpPortsService.ServiceName, SchemasService.ServiceName];

    /// <summary>Null until it runs, and where it is switched off.</summary>
    public RestServer? Server { get; private set; }

    public async Task StartAsync(CancellationToken stopping)
    {
        Server = await port.BindAsync(address => RestServer.BindAsync(address, options, logs, http.Security));
        if (Server is not null)
        {
            _client = connect();
            Server.Open(_client, schemas.Open(), user => (connectAs(user), schemas.Open().For(http.CallerOf(user))));
        }
    }

    /// <summary>Ends the consumer instances while coordinators still run. When all nodes stop at once, the last one would find none later.</summary>
    public Task DrainAsync() => Server?.EndInstancesAsync() ?? Task.CompletedTask;

    public async Task StopAsync()
    {
        await (Server?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
