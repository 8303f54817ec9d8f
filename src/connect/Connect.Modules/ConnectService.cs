using System.Net;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Http;
using Milena.Model;
using Milena.Security;

namespace Milena.Connect.Modules;

/// <summary>Runs connectors, and serves the REST interface of Kafka Connect.</summary>
internal sealed class ConnectService(
    NodeContext node, ConnectSettings settings, IEnumerable<Assembly> builtIn, SchemasService schemas)
    : OnDemandService(node, ConnectModule.Port)
{
    private MilenaClient? _client;
    private Task _leaving = Task.CompletedTask;
    private TimeSpan? _leaveTimeout;
    private Func<IEnumerable<ServiceWarning>>? _listWarnings;

    public override string Name => "connect";

    public override IEnumerable<string> Routes => Server?.Routes ?? [];

    public override string? WorkTopic => settings.StateTopics[0];

    public override TimeSpan DrainTimeout => _leaveTimeout ?? base.DrainTimeout;

    /// <summary>
    /// The timeout is short if the drain did not finish. The tasks have then used up the drain timeout, and are only
    /// waiting for a cluster that has already stopped.
    /// </summary>
    public override TimeSpan StopTimeout => TimeSpan.FromSeconds(_leaving.IsCompleted ? 10 : 1);

    /// <summary>Null until the service is loaded, or if it is disabled.</summary>
    public ConnectServer? Server { get; private set; }

    /// <summary>
    /// The service loads at startup if there are worker settings, because only a worker can validate them. It also does
    /// if the plug-in hub is enabled, so that the cluster's packages are fetched before a connector needs them.
    /// </summary>
    protected override bool LoadsAtStart => settings.Worker.Count > 0 || settings.Hub.Key is not null;

    public override IEnumerable<ServiceWarning> ListServerWarnings() =>
        [.. base.ListServerWarnings(), .. _listWarnings?.Invoke() ?? []];

    protected override async Task StartServerAsync(IPEndPoint listen)
    {
        // Connect filters its own log, because users change its levels while the node runs.
        var logs = Node.Logs;
        LogLevel? level = null;
        if (logs is StandardErrorLogs nodeLogs)
        {
            logs = nodeLogs.WithAll();
            level = nodeLogs.Level;
        }

        Server = await ConnectServer.BindAsync(listen, CreateOptions(level), logs, Node.Http.Security);
        _client = Node.CreateClient(Name, allowTopicCreation: true);
        try
        {
            Server.Open(_client, schemas.Cached(), Node.Cluster.System, Node.Time);
            _leaveTimeout = Server.LeaveTimeout;
            _listWarnings = Server.ListWarnings;
        }
        catch (ConfigException e)
        {
            throw new StartupException($"The settings for connectors are wrong: {e.Message}");
        }
    }

    /// <summary>
    /// Stops the tasks early, because they commit their offsets when they end. When all nodes stop at once, the last
    /// one would later find neither the group coordinator nor enough replicas.
    /// </summary>
    protected override Task DrainServerAsync()
    {
        _leaving = Server?.LeaveAsync() ?? Task.CompletedTask;
        return _leaving;
    }

    protected override Task<string?> FindConflictAsync(string? known) =>
        Node.FindForeignWorkerAsync(Name, ConnectOptions.Of(settings.Worker).Group, known);

    protected override async Task StopServerAsync()
    {
        if (Server is not null)
        {
            await Server.DisposeAsync();
        }

        if (_client is not null)
        {
            await _client.DisposeAsync();
        }
    }

    public override Task AbortAsync() => Server?.AbortAsync() ?? Task.CompletedTask;

    protected override async Task KillServerAsync()
    {
        await AbortAsync();
        await StopServerAsync();
    }

    private ConnectOptions CreateOptions(LogLevel? level)
    {
        var packages = new NodePackages(builtIn, settings.PluginPath, settings.Hub.Feeds);
        return ConnectOptions.Of(settings.Worker) with
        {
            Plugins = builtIn,
            PluginPath = settings.PluginPath,
            LogLevel = level,
            Folders = settings.CreateAllowedFolders(Node.Configuration, Node.Http.HasLogins),
            GetUserPermissions = Node.Http.AppliesAcls ? GetUserPermissions : null,
            DefaultOwner = Node.Configuration.DefaultOwner,
            FindCoordinatorProblem = Node.FindCoordinatorProblem,
            FindPackages = packages.FindAsync,
            Hub = CreateHubOptions(packages),
        };
    }

    private HttpCaller GetUserPermissions(Requester user) =>
        Node.Http.CallerOf(user) with { Request = ("Connect.connector", null) };

    private HubOptions? CreateHubOptions(NodePackages packages)
    {
        if (settings.Hub.Key is not { } key)
        {
            return null;
        }

        return new HubOptions
        {
            Node = Node.Cluster.NodeId,
            // Not in plugin.path, which may be read-only or shared by several nodes. If plugin.path is this "plugins"
            // folder, the dot keeps workers from scanning the hub's files.
            Folder = Path.Combine(Node.Configuration.FirstDirectory, "plugins", ".hub"),
            Key = key,
            Installers = settings.Hub.Installers,
            AcceptsCopies = settings.Hub.AcceptsCopies,
            Bundles = packages,
        };
    }
}
