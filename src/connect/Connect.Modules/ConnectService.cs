using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Host.Configuration;
using Milena.Security;
using Milena.Settings;

namespace Milena.Connect.Modules;

/// <summary>Runs connectors, and serves the REST interface of Kafka Connect.</summary>
/// <param name="connect">Makes a client of this node.</param>
internal sealed class ConnectService(
    HttpPort port, NodeConfiguration configuration, Func<MilenaClient> connect,
    SchemasService schemas, NodeHttp http, ActorSystem system, TimeProvider time, ILoggerFactory logs) : INodeService
{
    private MilenaClient? _client;
    private Task _leaving = Task.CompletedTask;

    public string Name => "connect";

    public IReadOnlyList<string> After => [HttpPortsService.ServiceName, SchemasService.ServiceName];

    public TimeSpan DrainTimeout => Server?.LeaveTimeout ?? TimeSpan.Zero;

    /// <summary>Short if the drain has not finished: tasks have had their time, and are now waiting for a cluster that is gone.</summary>
    public TimeSpan StopTimeout => TimeSpan.FromSeconds(_leaving.IsCompleted ? 10 : 1);

    /// <summary>Null until it runs, and where it is switched off.</summary>
    public ConnectServer? Server { get; private set; }

    /// <returns>A client of this node's worker, with the rights of a service. Null while there is no worker.</returns>
    public HttpClient? OpenAs(Principal service) =>
        Server is { } worker ? new HttpClient(http.HandlerFor(service) ?? new SocketsHttpHandler()) { BaseAddress = worker.Address } : null;

    public async Task StartAsync(CancellationToken stopping)
    {
        // Connect filters its own log, because users change its levels while the node runs.
        var (lines, level) = logs is StandardErrorLogs own ? (own.WithAll(), own.Level) : (logs, (LogLevel?)null);
        var packages = new NodePackages(configuration.PluginPath, configuration.Hub.Feeds);
        var options = ConnectOptions.Of(configuration.Connect) with
        {
            Plugins = BuiltInConnectors.Load(),
            PluginPath = configuration.PluginPath,
            LogLevel = level,
            FindPackages = packages.FindAsync,
            Hub = configuration.Hub.Key is not { } key ? null : new HubOptions
            {
                Node = configuration.NodeId,
                // Not in plugin.path, which may be read-only or shared by several nodes. The dot hides it where that is the folder "plugins".
                Folder = Path.GetFullPath(Path.Combine(SettingDefinition.SplitList(configuration.DataDirectory)[0], "plugins", ".hub")),
                Key = key,
                Installers = configuration.Hub.Installers,
                Bundles = packages,
            },
        };
        Server = await port.BindAsync(address => ConnectServer.BindAsync(address, options, lines, http.Security));
        if (Server is null)
        {
            return;
        }

        _client = connect();
        try
        {
            Server.Open(_client, schemas.Open(), system, time);
        }
        catch (ConfigException e)
        {
            throw new StartupException($"The settings for connectors are wrong: {e.Message}");
        }
    }

    /// <summary>
    /// Stops the tasks early, because they commit their offsets when they end. When all nodes stop at once, the last one would later find neither the
    /// group coordinator nor enough replicas.
    /// </summary>
    public Task DrainAsync() => _leaving = Server?.LeaveAsync() ?? Task.CompletedTask;

    public async Task StopAsync()
    {
        await (Server?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
