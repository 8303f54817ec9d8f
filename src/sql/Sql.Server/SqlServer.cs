using System.Net;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Http;
using Milena.Model;
using Milena.Schemas;
using Milena.Sql.Server.Api;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server;

/// <summary>
/// Runs SQL against any Kafka-compatible cluster and exposes ksqlDB's HTTP API. Servers with the same service ID share
/// the work.
/// </summary>
public sealed partial class SqlServer : IAsyncDisposable
{
    private readonly TaskCompletionSource<SqlNode> _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SqlOptions _options;
    private readonly List<IAsyncDisposable> _listeners = [];
    private HttpHost _host = null!;

    private SqlServer(SqlOptions options, ILoggerFactory logs, HttpSecurity? security)
    {
        _options = options;
        Logs = logs;
        Security = security;
    }

    public Uri Address => _host.Address;

    /// <inheritdoc cref="HttpHost.Routes"/>
    public IEnumerable<string> Routes => _host.Routes;

    internal ILoggerFactory Logs { get; }

    internal HttpSecurity? Security { get; }

    /// <summary>
    /// Serves requests in PostgreSQL's dialect; null if they are refused. Its project references this one, so it is set
    /// afterwards. No request is served before <see cref="Open"/>.
    /// </summary>
    internal IPostgresRequests? Postgres { get; set; }

    /// <summary>
    /// Starts listening on the address. Requests are rejected until <see cref="Open"/> has been called and the stored
    /// statements have been replayed.
    /// </summary>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static async Task<SqlServer> BindAsync(
        IPEndPoint listen, SqlOptions? options = null, ILoggerFactory? logs = null, HttpSecurity? security = null)
    {
        options ??= new SqlOptions();
        if (security?.Logins is not null)
        {
            options = options with { NodeSecret = Convert.ToHexString(RandomNumberGenerator.GetBytes(32)) };
        }

        logs ??= NullLoggerFactory.Instance;
        options = options with { HasTls = security?.Tls is not null, SharedState = options.OpenSharedState() };
        if (options is { OpenDisk: not null, SharedState: null })
        {
            NoDisk(logs.CreateLogger("Milena.Sql"), options.StateDirectory);
        }

        var server = new SqlServer(options, logs, security);
        var api = new HttpApi("SQL", [], routes => SqlRoutes.Map(routes, server.WaitForNodeAsync, server.GetPostgres))
        {
            HasHttp2 = true,
            NeedsClusterRights = true,
        };
        server._host = await HttpHost.StartAsync(listen, api, server.Logs, security: security);
        return server;
    }

    /// <summary>Starts to read and run statements. Call it once.</summary>
    /// <param name="client">The client for the cluster. The caller disposes it after the server.</param>
    /// <param name="schemas">The schema registry, for the formats that have schemas.</param>
    /// <param name="schemasOf">
    /// Returns the schema registry with the rights of a logged-in client; null if every client may use all schemas.
    /// </param>
    public void Open(
        MilenaClient client, ISchemaRegistry schemas, Func<HttpCaller, ISchemaRegistry>? schemasOf = null) =>
        _opened.SetResult(new SqlNode(client, schemas, schemasOf, _options, GetAdvertisedAddress(_host.Address), Logs));

    /// <summary>The number of entries that the processing log could not write.</summary>
    public long CountLostLogEntries() => _opened.Task.IsCompletedSuccessfully ? _opened.Task.Result.LostLogEntries : 0;

    /// <summary>Says in a clause which statement this server cannot apply, and why; null if there is none.</summary>
    public string? FindHeldStatement() =>
        _opened.Task.IsCompletedSuccessfully ? _opened.Task.Result.HeldStatement?.ToString() : null;

    /// <summary>Lists what this server knows against the results or topics of the queries that it runs.</summary>
    public IEnumerable<ServiceWarning> ListQueryWarnings() =>
        _opened.Task.IsCompletedSuccessfully ? _opened.Task.Result.QueryWarnings : [];

    /// <summary>
    /// Adds the listener of another protocol. The server stops it together with the HTTP interface, before the queries.
    /// </summary>
    internal void AddListener(IAsyncDisposable listener) => _listeners.Add(listener);

    /// <summary>
    /// Closes the connections to the cluster immediately, as if the process had been killed. A later
    /// <see cref="DisposeAsync"/> commits nothing and does not wait for the cluster.
    /// </summary>
    public async Task AbortAsync()
    {
        if (_opened.Task.IsCompletedSuccessfully)
        {
            var node = await _opened.Task;
            await node.Client.AbortAsync();
        }
    }

    /// <summary>Stops this server's part of the queries. The other servers continue to run them.</summary>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_listeners.Prepend(_host).Select(listener => listener.DisposeAsync().AsTask()));
        if (_opened.Task.IsCompletedSuccessfully)
        {
            var node = await _opened.Task;
            await node.DisposeAsync();
        }
    }

    private IPostgresRequests GetPostgres() => Postgres
        ?? throw new ApiException(ApiException.BadRequest, "This server takes only ksqlDB's dialect over HTTP.");

    /// <summary>By default, a server that listens on all interfaces advertises its machine's name.</summary>
    private string GetAdvertisedAddress(Uri listen)
    {
        if (_options.AdvertisedAddress is { } advertised)
        {
            return advertised.Authority;
        }

        var isWildcard = IPAddress.TryParse(listen.Host.Trim('[', ']'), out var ip)
            && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any));
        return isWildcard ? $"{Environment.MachineName}:{listen.Port}" : listen.Authority;
    }

    /// <summary>
    /// Waits for the node to be ready, up to the response timeout. A node that has just started usually reads its
    /// statements in less time.
    /// </summary>
    internal async Task<SqlNode> WaitForNodeAsync(CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(_options.ResponseTimeout);
        try
        {
            var node = await _opened.Task.WaitAsync(limit.Token);
            await node.WhenReadyAsync(limit.Token);
            return node;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new ApiException(ApiException.NotReady, "Server initializing");
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The state of SQL queries must fit in memory: {Directory} cannot be written, "
            + "or RocksDB's library does not load on this system")]
    private static partial void NoDisk(ILogger log, string? directory);
}
