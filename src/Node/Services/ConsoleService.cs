using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Security;
using Milena.WebConsole;

namespace Milena.Node.Services;

/// <summary>Serves the console to browsers.</summary>
/// <param name="connect">Makes a client of this node.</param>
/// <param name="connectAs">Makes one with the rights of a user that has logged in.</param>
/// <param name="alerts">Tells what is wrong; null where this node does not watch the cluster.</param>
internal sealed class ConsoleService(
    HttpPort port,
    RegistryService registry,
    ConnectService connectors,
    SqlService sql,
    Func<MilenaClient> connect,
    Func<Requester, MilenaClient> connectAs,
    NodeHttp http,
    Func<IReadOnlyList<Alert>>? alerts,
    ILoggerFactory logs) : INodeService
{
    private MilenaClient? _client;

    public string Name => "console";

    public IReadOnlyList<string> After => [HttpPortsService.ServiceName, registry.Name, connectors.Name, sql.Name];

    /// <summary>Null until it runs, and where it is switched off.</summary>
    public ConsoleServer? Server { get; private set; }

    public async Task StartAsync(CancellationToken stopping)
    {
        Server = await port.BindAsync(address => ConsoleServer.BindAsync(address, logs, http.Security));
        if (Server is null)
        {
            return;
        }

        if (http.HasLogins)
        {
            Server.Open(user => WaysOf(connectAs(user), http.HandlerFor(user)));
            return;
        }

        _client = connect();
        Server.Open(WaysOf(_client, http.HandlerFor(NodeAuthorizer.ServiceOf(Name))));
    }

    private ClusterWays WaysOf(MilenaClient client, HttpMessageHandler? handler) =>
        new(client, registry.Server?.Address, connectors.Server?.Address, sql.Server?.Address) { Handler = handler, Alerts = alerts };

    public async Task StopAsync()
    {
        await (Server?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
