using System.Net;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Host.Configuration;
using Milena.Operations.Diagnostics;
using Milena.Security;
using Milena.WebConsole;
using Milena.Wire;

namespace Milena.Operations.Modules.WebConsole;

/// <summary>Serves the console to browsers.</summary>
/// <param name="reach">Gives a transport to this node with the rights of a user or service, and the node's address on it.</param>
/// <param name="judge">Tells what is wrong with the cluster.</param>
internal sealed class ConsoleService(
    HttpPort port,
    RegistryService registry,
    ConnectService connectors,
    SqlService sql,
    ConsoleSettings settings,
    Func<Requester, (ICarrier Carrier, string Address)> reach,
    IAuthorizer authorizer,
    NodeHttp http,
    Func<TimeSpan, CancellationToken, Task<Verdict>> judge,
    ILoggerFactory logs) : INodeService
{
    private MilenaClient? _client;

    public string Name => "console";

    public IReadOnlyList<string> After => [HttpPortsService.ServiceName, registry.Name, connectors.Name, sql.Name];

    /// <summary>Null until it runs, and where it is switched off.</summary>
    public ConsoleServer? Server { get; private set; }

    public async Task StartAsync(CancellationToken stopping)
    {
        var others = settings.Clusters.Select(file => ConsoleClusters.Of(file, settings, Connect)).ToList();
        Server = await port.BindAsync(address => ConsoleServer.BindAsync(address, logs, http.Security, others));
        if (Server is null)
        {
            return;
        }

        if (http.HasLogins)
        {
            Server.Open(user => WaysOf(user) with { User = user.Principal.Name });
            return;
        }

        var ways = WaysOf(new Requester(NodeAuthorizer.ServiceOf(Name), IPAddress.Loopback.ToString()));
        _client = ways.Client;
        Server.Open(ways);
    }

    private ClusterWays WaysOf(Requester requester)
    {
        var (carrier, address) = reach(requester);
        var client = Connect(carrier, address, settings.IsReadOnly);
        return new ClusterWays(client, registry.Server?.Address, connectors.Server?.Address, sql.Server?.Address)
        {
            Handler = http.HandlerFor(requester),
            Judge = judge,
            Masks = settings.Masks?.For(requester.Principal),
            Rules = (authorizer, requester),
            IsReadOnly = settings.IsReadOnly,
        };
    }

    private MilenaClient Connect(ICarrier carrier, string brokers, bool isReadOnly) => MilenaClient.Connect(
        isReadOnly ? new ReadOnlyCarrier(carrier) : carrier, brokers, new ClientOptions { ClientId = Name, AllowTopicCreation = false, Logs = logs });

    public async Task StopAsync()
    {
        await (Server?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
