using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Node.Configuration;
using Milena.Sql.Server;
using Milena.Sql.Server.Postgres;

namespace Milena.Node.Services;

/// <summary>Runs SQL over the cluster's topics, and serves it by the HTTP interface of ksqlDB and by PostgreSQL's protocol.</summary>
/// <param name="settings">By ksqlDB's names.</param>
/// <param name="connectors">The Connect service that SQL statements about connectors use, unless the settings name another.</param>
/// <param name="connect">Makes a client of this node.</param>
internal sealed class SqlService(
    HttpPort port,
    HttpPort postgresPort,
    int nodeId,
    string dataDirectory,
    IReadOnlyDictionary<string, string> settings,
    ConnectService connectors,
    Func<MilenaClient> connect,
    SchemasService schemas,
    NodeHttp http,
    ILoggerFactory logs) : INodeService
{
    private MilenaClient? _client;
    private Task? _ending;

    public string Name => "sql";

    public IReadOnlyList<string> After => [HttpPortsService.ServiceName, SchemasService.ServiceName, connectors.Name];

    public TimeSpan DrainTimeout => TimeSpan.FromSeconds(30);

    /// <summary>Short if the drain has not finished: queries have had their time, and are now waiting for a cluster that is gone.</summary>
    public TimeSpan StopTimeout => TimeSpan.FromSeconds(_ending is { IsCompleted: false } ? 1 : 10);

    /// <summary>Null until it runs, when it has ended, and where it is switched off.</summary>
    public SqlServer? Server { get; private set; }

    /// <summary>Null unless the PostgreSQL listener runs.</summary>
    public System.Net.IPEndPoint? PostgresAddress { get; private set; }

    public async Task StartAsync(CancellationToken stopping)
    {
        SqlOptions options;
        try
        {
            options = SqlOptions.Of(settings);
            options = settings.ContainsKey("ksql.connect.url") || connectors.Server is not { } worker
                ? options
                : options with { ConnectUrl = worker.Address, ConnectHandler = http.HandlerFor(NodeAuthorizer.ServiceOf(Name)) };
            options = options with { NodesHandler = http.PeerHandler, NodeName = $"node{nodeId}" };
            options = options with { StateDirectory = options.StateDirectory ?? Path.GetFullPath(Path.Combine(dataDirectory, "sql-state")) };
        }
        catch (FormatException e)
        {
            throw new StartupException($"The settings for SQL are wrong: {e.Message}");
        }

        Server = await port.BindAsync(address => SqlServer.BindAsync(address, options, logs, http.Security));
        if (Server is not null)
        {
            _client = connect();
            Server.Open(_client, schemas.Open(), caller => schemas.Open().For(caller));
            PostgresAddress = await postgresPort.BindAsync(address => Task.FromResult(Server.ListenForPostgres(address, http.PostgresLogins)));
        }
    }

    /// <summary>
    /// Stops the queries early, because they commit their offsets when they end. When all nodes stop at once, the last one would later find neither
    /// coordinators nor enough replicas.
    /// </summary>
    public Task DrainAsync() => _ending ??= EndAsync();

    public async Task StopAsync()
    {
        await DrainAsync();
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private async Task EndAsync()
    {
        // Clear the property first: other services keep running for a while, and ask for the server's address.
        var server = Server;
        (Server, PostgresAddress) = (null, null);
        await (server?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
