using System.Net;
using System.Text.Json;
using Akka.Actor;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Connect.Runtime.Rest;
using Milena.Http;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>
/// A worker for connectors on any Kafka-compatible cluster, with the REST interface of Kafka Connect.
/// </summary>
/// <remarks>The workers of one group divide the connectors among themselves.</remarks>
public sealed class ConnectServer : IAsyncDisposable
{
    /// <summary>The time for a worker's last requests to its cluster when it leaves.</summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource<Worker> _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConnectOptions _options;
    private readonly LogLevels _logs;
    private readonly ConnectRequests _requests;
    private readonly ConnectorEndpoints _connectors;
    private HttpHost _host = null!;

    private ConnectServer(ConnectOptions options, ILoggerFactory logs)
    {
        _options = options;
        _logs = new LogLevels(logs, options.LogLevel);
        _requests = new ConnectRequests(WaitForWorkerAsync);
        _connectors = new ConnectorEndpoints(_requests);
    }

    public Uri Address => _host.Address;

    /// <inheritdoc cref="HttpHost.Routes"/>
    public IEnumerable<string> Routes => _host.Routes;

    /// <summary>
    /// The longest time that <see cref="LeaveAsync"/> needs if the cluster responds. It includes
    /// <c>task.shutdown.graceful.timeout.ms</c> for the plug-ins.
    /// </summary>
    public TimeSpan LeaveTimeout { get; private set; } = CloseTimeout;

    private Worker OpenWorker
    {
        get
        {
            if (!_opened.Task.IsCompletedSuccessfully)
            {
                throw new InvalidOperationException("The worker is not open.");
            }

            return _opened.Task.Result;
        }
    }

    /// <summary>
    /// Binds the address. Requests wait until <see cref="Open"/>, for no longer than
    /// <see cref="ConnectOptions.RequestTimeout"/>.
    /// </summary>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static async Task<ConnectServer> BindAsync(
        IPEndPoint listen, ConnectOptions? options = null, ILoggerFactory? logs = null, HttpSecurity? security = null)
    {
        var server = new ConnectServer(options ?? new ConnectOptions(), logs ?? NullLoggerFactory.Instance);
        var api = new HttpApi(
            "Connect", ["application/json"],
            routes => ConnectRoutes.Map(routes, server._requests, server._connectors, server._logs, server._options))
        {
            NeedsClusterRights = true
        };
        server._host = await HttpHost.StartAsync(listen, api, server._logs, security: security);
        return server;
    }

    /// <summary>Starts the worker. Call it once.</summary>
    /// <param name="client">The client for the cluster. The caller disposes it after the worker.</param>
    /// <param name="schemas">
    /// The default registry for schema-based converters. If null, each such converter needs <c>schema.registry.url</c>.
    /// </param>
    /// <param name="system">The actor system that runs the connectors and tasks.</param>
    /// <exception cref="Api.ConfigException">
    /// The worker's settings are wrong, or its offset file cannot be used.
    /// </exception>
    public void Open(MilenaClient client, ISchemaRegistry? schemas, ActorSystem system, TimeProvider? time = null)
    {
        LeaveTimeout = WorkerTimes.ReadShutdownTimeout(_options.Settings) + CloseTimeout;
        var worker =
            new Worker(client, schemas, system, _host.Address.Authority, _options, _logs, time ?? TimeProvider.System);
        worker.Store.LogLevelRequested += (logger, level) => _logs.Set(logger, level);
        worker.Start();
        _opened.SetResult(worker);
    }

    /// <summary>Lists the worker's topics that have lost records while it was running.</summary>
    public IEnumerable<Model.ServiceWarning> ListWarnings() =>
        _opened.Task.IsCompletedSuccessfully ? OpenWorker.Store.ListWarnings() : [];

    /// <summary>Creates a connector, as <c>POST /connectors</c> does with this body.</summary>
    /// <exception cref="Api.ConfigException">The connector exists, or its settings are wrong.</exception>
    public async Task CreateConnectorAsync(JsonElement body, CancellationToken cancellation = default)
    {
        try
        {
            await _connectors.CreateAsync(body, caller: null, cancellation);
        }
        catch (RejectedException e)
        {
            throw new Api.ConfigException(e.Message, e);
        }
    }

    /// <summary>
    /// Stops this worker's connectors and tasks and commits their progress. Other workers take them over. Requests are
    /// still served until <see cref="DisposeAsync"/>.
    /// </summary>
    /// <remarks>Not for concurrent calls.</remarks>
    public async Task LeaveAsync()
    {
        if (_opened.Task.IsCompletedSuccessfully)
        {
            await OpenWorker.LeaveAsync();
        }
    }

    /// <summary>
    /// Closes the client's connections at once, as a kill of the process would. <see cref="DisposeAsync"/> then commits
    /// nothing, and waits neither for the cluster nor for tasks.
    /// </summary>
    public Task AbortAsync() => _opened.Task.IsCompletedSuccessfully ? OpenWorker.AbortAsync() : Task.CompletedTask;

    /// <summary>Stops this worker's connectors and tasks. Other workers take them over.</summary>
    public async ValueTask DisposeAsync()
    {
        await _host.DisposeAsync();
        if (_opened.Task.IsCompletedSuccessfully)
        {
            await OpenWorker.DisposeAsync();
        }

        _logs.Dispose();
    }

    /// <inheritdoc cref="ConnectStore.NextStatusChange"/>
    internal Task NextStatusChange() => OpenWorker.Store.NextStatusChange();

    /// <inheritdoc cref="ConnectStore.NextCommit"/>
    internal Task NextCommit() => OpenWorker.Store.NextCommit();

    private async Task<Worker> WaitForWorkerAsync(CancellationToken cancellation)
    {
        try
        {
            var worker = await _opened.Task.WaitAsync(_options.RequestTimeout, cancellation);
            await worker.WhenOpenAsync(cancellation);
            return worker;
        }
        catch (TimeoutException e)
        {
            throw new RejectedException(503, "The worker has not read its topics yet.", e);
        }
    }
}
