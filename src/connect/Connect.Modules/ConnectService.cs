using System.Reflection;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Host.Services;

namespace Milena.Connect.Modules;

/// <summary>Runs connectors, and serves the REST interface of Kafka Connect.</summary>
internal sealed class ConnectService(NodeContext node, ConnectSettings settings, IEnumerable<Assembly> builtIn, SchemasService schemas)
    : INodeService, IServiceEndpoint
{
    private MilenaClient? _client;
    private ConnectServer? _server;
    private Task _leaving = Task.CompletedTask;

    public string Name => "connect";

    public ServicePort Port => ConnectModule.Port;

    public Uri? Address => _server?.Address;

    public IEnumerable<string> Routes => _server?.Routes ?? [];

    public string? WorkTopic => _server?.ConfigTopic;

    public TimeSpan DrainTimeout => _server?.LeaveTimeout ?? TimeSpan.Zero;

    /// <summary>Short if the drain has not finished: tasks have had their time, and are now waiting for a cluster that is gone.</summary>
    public TimeSpan StopTimeout => TimeSpan.FromSeconds(_leaving.IsCompleted ? 10 : 1);

    public async Task StartAsync(CancellationToken stopping)
    {
        // Connect filters its own log, because users change its levels while the node runs.
        var (logs, level) = node.Logs is StandardErrorLogs own ? (own.WithAll(), own.Level) : (node.Logs, (LogLevel?)null);
        _server = await node.PortOf(Port).BindAsync(address => ConnectServer.BindAsync(address, CreateOptions(level), logs, node.Http.Security));
        if (_server is null)
        {
            return;
        }

        _client = node.CreateClient(Name, allowTopicCreation: true);
        try
        {
            _server.Open(_client, schemas.Cached(), node.Cluster.System, node.Time);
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
    public Task DrainAsync() => _leaving = _server?.LeaveAsync() ?? Task.CompletedTask;

    public async Task StopAsync()
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private ConnectOptions CreateOptions(LogLevel? level)
    {
        var packages = new NodePackages(builtIn, settings.PluginPath, settings.Hub.Feeds);
        return ConnectOptions.Of(settings.Worker) with
        {
            Plugins = builtIn,
            PluginPath = settings.PluginPath,
            LogLevel = level,
            FindPackages = packages.FindAsync,
            Hub = settings.Hub.Key is not { } key ? null : new HubOptions
            {
                Node = node.Cluster.NodeId,
                // Not in plugin.path, which may be read-only or shared by several nodes. The dot hides it where that is the folder "plugins".
                Folder = Path.Combine(node.Configuration.FirstDirectory, "plugins", ".hub"),
                Key = key,
                Installers = settings.Hub.Installers,
                Bundles = packages,
            },
        };
    }
}
