using System.Net;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Host.Remote;
using Milena.Model;
using Milena.Sql.Server;
using Milena.Sql.Server.Postgres;
using ResourceType = Milena.Metadata.Image.ConfigResourceType;

namespace Milena.Sql.Modules;

/// <summary>Runs SQL over the cluster's topics, and exposes it through ksqlDB's HTTP API.</summary>
internal sealed class SqlService(
    NodeContext node, SqlSettings settings, SchemasService schemas, Func<SqlDisk>? createDisk)
    : OnDemandService(node, SqlModule.Port)
{
    private MilenaClient? _client;
    private Task? _shutdown;
    private volatile SqlServer? _stoppingServer;
    private Func<long>? _countLostLogEntries;
    private Func<string?>? _findHeldStatement;
    private Func<IEnumerable<ServiceWarning>>? _listQueryWarnings;

    public override string Name => "sql";

    public override IEnumerable<string> Routes => Server?.Routes ?? [];

    public override string? WorkTopic => settings.CommandTopic;

    public override TimeSpan DrainTimeout => TimeSpan.FromSeconds(30);

    /// <summary>
    /// The timeout is short if draining has not finished. In that case the queries have already used up the drain
    /// timeout, and are waiting for a cluster that is no longer available.
    /// </summary>
    public override TimeSpan StopTimeout => TimeSpan.FromSeconds(_shutdown is { IsCompleted: false } ? 1 : 10);

    /// <summary>Null before the server is loaded, after it has stopped, and if SQL is disabled.</summary>
    public SqlServer? Server { get; private set; }

    /// <summary>
    /// A queries file and a processing log need the server before any statement arrives. Custom functions load at
    /// start so that their errors are logged early.
    /// </summary>
    protected override bool LoadsAtStart => settings.Values.Keys.Any(
        key => key is "ksql.queries.file" or "ksql.extension.dir"
            || key.StartsWith("ksql.logging.processing.", StringComparison.Ordinal));

    /// <summary>A mirror copies statements into the command topic, which only a loaded server creates.</summary>
    protected override bool HasWork => base.HasWork || AreStatementsMirrored;

    private bool AreStatementsMirrored => Node.OwnBroker is { } broker
        && broker.Metadata.Current.Mirrors.ByName.Values.Any(mirror => mirror.Settings.SqlServiceId is not null);

    /// <summary>Does not load the server's assembly on a node that has never started it.</summary>
    public long CountLostLogEntries() => _countLostLogEntries?.Invoke() ?? 0;

    /// <inheritdoc cref="CountLostLogEntries"/>
    public string? FindHeldStatement() => _findHeldStatement?.Invoke();

    public override IEnumerable<ServiceWarning> ListServerWarnings() =>
        base.ListServerWarnings().Concat(_listQueryWarnings?.Invoke() ?? []);

    public override Task StartAsync(CancellationToken stopping)
    {
        // Validate the settings even if SQL is disabled, because mirrors also use them.
        if (settings.Values.Count > 0)
        {
            _ = ReadOptions();
        }

        return base.StartAsync(stopping);
    }

    protected override async Task StartServerAsync(IPEndPoint listen)
    {
        _shutdown = null;
        Server = await SqlServer.BindAsync(listen, WithNodeSettings(ReadOptions()), Node.Logs, Node.Http.Security);
        Server.AcceptPostgresOverHttp();
        _client = Node.CreateClient(Name);
        Server.Open(_client, schemas.Current(), schemas.Current);
        _countLostLogEntries = Server.CountLostLogEntries;
        _findHeldStatement = Server.FindHeldStatement;
        _listQueryWarnings = Server.ListQueryWarnings;
    }

    /// <summary>
    /// Stops the queries during the drain, because they commit their offsets when they stop. If all nodes shut down at
    /// once, the last node would otherwise find no coordinator and too few replicas for that commit.
    /// </summary>
    protected override Task DrainServerAsync() => _shutdown ??= ShutDownServerAsync();

    protected override Task<string?> FindConflictAsync(string? known) =>
        Node.FindForeignSqlServerAsync(Name, $"_confluent-ksql-{ReadOptions().ServiceId}query_", known);

    protected override async Task StopServerAsync()
    {
        await DrainServerAsync();
        if (_client is { } client)
        {
            await client.DisposeAsync();
        }
    }

    public override Task AbortAsync() => (Server ?? _stoppingServer)?.AbortAsync() ?? Task.CompletedTask;

    protected override async Task KillServerAsync()
    {
        await AbortAsync();
        await StopServerAsync();
    }

    private SqlOptions ReadOptions()
    {
        try
        {
            return SqlOptions.Of(settings.Values);
        }
        catch (FormatException e)
        {
            throw new StartupException($"The settings for SQL are wrong: {e.Message}");
        }
    }

    private SqlOptions WithNodeSettings(SqlOptions options) => WithConnectWorker(options) with
    {
        NodesHandler = Node.Http.PeerHandler,
        GetUserPermissions = Node.Http.AppliesAcls ? Node.Http.CallerOf : null,
        DefaultOwner = Node.Configuration.DefaultOwner,
        IdentitySlot = () => Node.IdentitySlot,
        FindCoordinatorProblem = Node.FindCoordinatorProblem,
        ObserveTopicSettings = ObserveTopicSettings,
        ReportsTopicSettings = Node.OwnBroker is not null,
        NodeName = $"node{Node.Cluster.NodeId}",
        StateDirectory = options.StateDirectory ?? Path.Combine(Node.Configuration.FirstDirectory, "sql-state"),
        OpenDisk = createDisk?.Invoke().Open,
    };

    /// <param name="changed">
    /// Called with the name of the changed topic, or with null if a broker's settings changed.
    /// </param>
    private void ObserveTopicSettings(Action<string?> changed) => Node.OwnBroker?.Metadata.Observe(change =>
    {
        foreach (var resource in change.ChangedConfigs.Where(
            resource => resource.Type is ResourceType.Topic or ResourceType.Broker))
        {
            changed(resource.Type == ResourceType.Topic ? resource.Name : null);
        }
    });

    /// <summary>Chooses the Connect worker for statements about connectors.</summary>
    private SqlOptions WithConnectWorker(SqlOptions options)
    {
        if (settings.Values.ContainsKey("ksql.connect.url"))
        {
            return options;
        }

        if (Node.EndpointOf("connect")?.Address is { } localWorkerUrl)
        {
            return options with
            {
                ConnectUrl = localWorkerUrl,
                ConnectHandler = Node.Http.HandlerFor(Name),
                CreateUserConnectHandler = Node.Http.HandlerFor,
            };
        }

        if (Node.Configuration.Remote is { } remote && remote.UrlOf(RemoteSettings.ConnectUrl) is { } url)
        {
            return options with { ConnectUrl = url, ConnectHandler = remote.CreateHandler() };
        }

        return options;
    }

    private async Task ShutDownServerAsync()
    {
        // Clear the properties first: other services keep running for a while, and ask for the server's address.
        var server = Server;
        _stoppingServer = server;
        Server = null;
        Address = null;
        if (server is not null)
        {
            await server.DisposeAsync();
            _stoppingServer = null;
        }
    }
}
