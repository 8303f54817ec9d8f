using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Milena.Platform;
using Milena.Threading;

namespace Milena.Network;

/// <summary>
/// One named listener: binds its address, takes connections within the limits, and runs each until it ends.
/// </summary>
/// <remarks>
/// Uses plain sockets, because a web server's transport copies all bytes through small blocks of its own. Here a
/// request is received into its final array, and records are sent straight from their file.
/// </remarks>
public sealed class KafkaListener : IAsyncDisposable
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for connections to close when the system has no resources for another one.</summary>
    private static readonly TimeSpan AcceptRetryInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long a client may stall in the middle of a request while other requests are waiting for memory.
    /// </summary>
    private static readonly TimeSpan StalledRequestTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long a client may take to set up TLS and to log in.</summary>
    private static readonly TimeSpan LoginTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long a stopping node waits for running requests. Their clients are disconnected by then, and a request that
    /// hangs must not block the shutdown.
    /// </summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private readonly string _name;
    private readonly IRequestDispatcher _dispatcher;
    private readonly NetworkSettings _settings;
    private readonly ConnectionQuota _quota;
    private readonly ByteBudget _budget;
    private readonly Func<Action, Task> _onDiskThread;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly RejectionLog _rejections;
    private readonly ListeningSockets _listener;
    private readonly ConcurrentDictionary<string, (KafkaConnection Connection, Task Running)> _connections = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly ITimer _checkTimer;
    private long _connectionCount;
    private Task _acceptLoop = Task.CompletedTask;

    private KafkaListener(
        string name,
        ListeningSockets listener,
        IRequestDispatcher dispatcher,
        NetworkSettings settings,
        ConnectionQuota quota,
        ByteBudget budget,
        Func<Action, Task> onDiskThread,
        TimeProvider time,
        ILogger log)
    {
        _name = name;
        _listener = listener;
        _dispatcher = dispatcher;
        _settings = settings;
        _quota = quota;
        _budget = budget;
        _onDiskThread = onDiskThread;
        _time = time;
        _log = log;
        _rejections = new RejectionLog(name, time, log);
        _checkTimer = time.CreateTimer(_ => RunPeriodicChecks(), null, CheckInterval, CheckInterval);
    }

    /// <summary>The address that is bound, with the port that was chosen where port 0 was asked for.</summary>
    public IPEndPoint EndPoint => _listener.EndPoint;

    /// <summary>How many connections are open.</summary>
    public int Connections => _connections.Count;

    /// <param name="onDiskThread">Runs work that may block on the disk on a dedicated thread.</param>
    /// <exception cref="SocketException">
    /// The address cannot be bound; another program, or another node, may listen there already.
    /// </exception>
    public static Task<KafkaListener> BindAsync(
        string name,
        IPEndPoint endPoint,
        IRequestDispatcher dispatcher,
        NetworkSettings settings,
        ConnectionQuota quota,
        ByteBudget budget,
        Func<Action, Task> onDiskThread,
        TimeProvider time,
        ILoggerFactory logs)
    {
        var sockets = ListeningSockets.Bind(endPoint, settings.Backlog);
        return Task.FromResult(
            new KafkaListener(
                name, sockets, dispatcher, settings, quota, budget, onDiskThread, time,
                logs.CreateLogger("Milena.Network")));
    }

    /// <summary>
    /// Starts accepting connections. Until then they wait in the listen backlog, so that clients get no responses from
    /// a half-started node.
    /// </summary>
    public void Open()
    {
        _acceptLoop = SupervisedLoop.Restarts((error, pause) => NetworkLog.AcceptFailed(_log, error, _name, pause))
            .WithBackoff(AcceptRetryInterval, AcceptRetryInterval, _time)
            .RunAsync(AcceptConnectionsAsync, _stopping.Token);
    }

    /// <summary>
    /// Stops accepting, closes all connections and waits for their requests. After a timeout it logs the unfinished
    /// ones and returns.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _checkTimer.DisposeAsync();
        await _acceptLoop;
        _listener.Dispose();
        foreach (var (connection, _) in _connections.Values)
        {
            connection.Close("its listener closes");
        }

        await WaitForConnectionsToEndAsync();
        _stopping.Dispose();
    }

    private async Task WaitForConnectionsToEndAsync()
    {
        try
        {
            await Task.WhenAll(_connections.Values.Select(connection => connection.Running))
                .WaitAsync(StopTimeout, _time);
        }
        catch (TimeoutException)
        {
            foreach (var (id, (connection, _)) in _connections)
            {
                NetworkLog.NoResponse(_log, connection.PendingRequestCount, id, StopTimeout, connection.OldestApiKey);
            }
        }
    }

    private async Task AcceptConnectionsAsync()
    {
        var reserve = _settings.IsForBrokers ? DescriptorReserve.Minimum : DescriptorReserve.Full;
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await DescriptorReserve.RestoreAsync(reserve, _stopping.Token);
                var socket = await _listener.AcceptAsync(_stopping.Token);
                if (_settings.IsForBrokers || await TryWaitForRateLimitAsync())
                {
                    StartConnection(socket);
                }
                else
                {
                    socket.Dispose();
                }
            }
            catch (SocketException e)
                when (e.SocketErrorCode is SocketError.TooManyOpenSockets or SocketError.NoBufferSpaceAvailable)
            {
                _rejections.ReportAcceptFailure(e.Message);
                await Task.Delay(AcceptRetryInterval, _time, _stopping.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (SocketException e)
            {
                // The client disconnected before it was accepted.
                NetworkLog.Lost(_log, _name, "unknown", e.Message);
            }
        }
    }

    /// <summary>
    /// Waits while new connections exceed the rate limit. Later ones wait in the listen backlog meanwhile.
    /// </summary>
    /// <returns>False when the node stops.</returns>
    private async ValueTask<bool> TryWaitForRateLimitAsync()
    {
        var wait = _quota.RecordConnectionAttempt();
        while (wait > TimeSpan.Zero)
        {
            _rejections.ReportRateLimit();
            await Task.Delay(wait, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_stopping.IsCancellationRequested)
            {
                return false;
            }

            wait = _quota.RecordConnectionAttempt();
        }

        return true;
    }

    private void StartConnection(Socket accepted)
    {
        var client = CreateClientSocket(accepted);
        if (client is null)
        {
            return;
        }

        var (socket, loop) = client.Value;
        var remote = socket.RemoteAddress;
        if (_quota.TryEnter(remote, _settings.IsForBrokers) is { } error)
        {
            _rejections.ReportRejection(remote, error);
            socket.Dispose();
            return;
        }

        _connectionCount++;
        var id = $"{_name}-{_connectionCount}";
        var connection =
            new KafkaConnection(id, _name, socket, _dispatcher, _settings, _budget, _onDiskThread, _time, _log);

        // The connection must not run before it is in the table, because it removes its entry when it ends.
        var registered = new TaskCompletionSource();
        var running = RunConnectionAsync(id, connection, loop, remote, registered.Task);
        _connections[id] = (connection, running);
        registered.SetResult();
    }

    private (IClientSocket Socket, EventLoop? Loop)? CreateClientSocket(Socket accepted)
    {
        try
        {
            var loop = ChooseEventLoop();
            var socket = new ClientSocket(accepted, loop, _time);
            return (_settings.Tls is null ? socket : new TlsSocket(socket), loop);
        }
        catch (SocketException e)
        {
            NetworkLog.Lost(_log, _name, "unknown", e.Message);
            accepted.Dispose();
            return null;
        }
    }

    /// <returns>Null to serve the connection on the thread pool.</returns>
    private EventLoop? ChooseEventLoop()
    {
        if (!EventLoop.IsSupported || _settings.UsesPortableSockets)
        {
            return null;
        }

        try
        {
            return EventLoop.Next();
        }
        catch (Exception e) when (e is SocketException or OutOfMemoryException)
        {
            // The system has no descriptor or thread for another loop. A later connection tries again.
            return null;
        }
    }

    private async Task RunConnectionAsync(
        string id, KafkaConnection connection, EventLoop? loop, string remote, Task registered)
    {
        await registered;
        try
        {
            var running = loop is null ? Task.Run(connection.RunAsync) : loop.RunAsync(connection.RunAsync);
            await running;
        }
        catch (Exception e)
        {
            // A bug in the node: log it and end this connection only.
            NetworkLog.ConnectionFailed(_log, e, id, remote);
        }
        finally
        {
            _connections.TryRemove(id, out _);
            _quota.Leave(remote);
            connection.Dispose();
        }
    }

    private void RunPeriodicChecks()
    {
        _rejections.ReportSuppressedRejections();
        CloseTimedOutConnections();
        foreach (var (_, (connection, _)) in _connections)
        {
            connection.CheckCredentials();
        }
    }

    private void CloseTimedOutConnections()
    {
        var isMemoryShort = _budget.IsShort;
        foreach (var (connection, _) in _connections.Values)
        {
            if (_settings.MaxIdle >= TimeSpan.Zero && connection.IdleTime > _settings.MaxIdle)
            {
                connection.Close($"silent, or reading no response, for longer than {_settings.MaxIdle}");
            }
            else if (connection.UnauthenticatedTime > LoginTimeout)
            {
                connection.Close(
                    $"it has not set up TLS, or not authenticated, within {LoginTimeout}", LogLevel.Warning);
            }
            else if (isMemoryShort && connection.StalledRequestTime > StalledRequestTimeout)
            {
                connection.Close(
                    $"nothing came of the rest of a request for {StalledRequestTimeout}, and others wait for the memory that it takes",
                    LogLevel.Warning);
            }
        }
    }
}
