using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Milena.Http;
using Milena.Platform;
using Milena.Sql.Server.Postgres.Catalogs;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// Accepts connections from PostgreSQL clients. A failure in one connection does not affect the others.
/// </summary>
internal sealed partial class PostgresListener : IAsyncDisposable
{
    private readonly ListeningSockets _sockets;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<int, Connection> _connections = [];
    private readonly ConcurrentDictionary<Task, bool> _connectionTasks = [];
    private readonly Task _acceptLoop;
    private TopicSampler? _sampler;
    private int _lastId;

    /// <param name="node">Returns the node once it is ready.</param>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public PostgresListener(
        IPEndPoint listen,
        Func<CancellationToken, Task<SqlNode>> node,
        HttpSecurity security,
        PostgresLogins? logins,
        ILogger log)
    {
        NodeAsync = node;
        Security = security;
        Logins = logins;
        Log = log;
        _sockets = BindSockets(listen);
        Address = _sockets.EndPoint;
        _acceptLoop = SupervisedLoop.Restarts((error, pause) => NotAccepting(log, pause, error.Message))
            .Start(AcceptConnectionsAsync, _stopping.Token);
    }

    /// <summary>The connection and size limits, which are the same as for the HTTP interface.</summary>
    public static HttpLimits Limits { get; } = new();

    public IPEndPoint Address { get; }

    public Func<CancellationToken, Task<SqlNode>> NodeAsync { get; }

    public HttpSecurity Security { get; }

    public PostgresLogins? Logins { get; }

    public ILogger Log { get; }

    public bool IsFull => _connections.Count > Limits.MaxConnections;

    /// <summary>The one sampler that all sessions share.</summary>
    public TopicSampler GetOrCreateSampler(SqlNode node) =>
        LazyInitializer.EnsureInitialized(ref _sampler, () => new TopicSampler(node.Client, node.Schemas));

    /// <summary>Cancels the running statement of a connection, if the secret is that connection's.</summary>
    public void Cancel(int id, int secret) => _connections.GetValueOrDefault(id)?.Cancel(secret);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _acceptLoop;
        _sockets.Dispose();
        // Limit the wait, because a statement may be blocked on an unreachable schema registry.
        await Task.WhenAll(_connectionTasks.Keys)
            .WaitAsync(Limits.StopTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static ListeningSockets BindSockets(IPEndPoint listen)
    {
        try
        {
            return ListeningSockets.Bind(listen);
        }
        catch (SocketException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private async Task AcceptConnectionsAsync()
    {
        // Accept a few connections beyond the limit, so that clients get an error message and cancel requests still
        // work.
        const int SpareConnections = 50;
        while (true)
        {
            await DescriptorReserve.RestoreAsync(DescriptorReserve.Full, _stopping.Token);
            var socket = await _sockets.AcceptAsync(_stopping.Token);
            if (_connections.Count >= Limits.MaxConnections + SpareConnections)
            {
                socket.Dispose();
                continue;
            }

            do
            {
                _lastId = (_lastId % int.MaxValue) + 1;
            }
            while (_connections.ContainsKey(_lastId));
            StartConnection(socket, _lastId);
        }
    }

    private void StartConnection(Socket socket, int id)
    {
        var connection = new Connection(this, socket, id);
        _connections[id] = connection;
        var serving = SupervisedLoop.Ends(error => Failed(Log, error)).On(ServiceThreads.Scheduler)
            .Start(() => connection.RunAsync(_stopping.Token), _stopping.Token);
        _connectionTasks[serving] = true;
        serving.ContinueWith(RemoveConnection, TaskScheduler.Default);

        void RemoveConnection(Task completedTask)
        {
            _connections.TryRemove(id, out _);
            _connectionTasks.TryRemove(completedTask, out _);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The PostgreSQL listener accepts no connections for {Pause}: {Reason}")]
    private static partial void NotAccepting(ILogger log, TimeSpan pause, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "A client of PostgreSQL's protocol could not be served")]
    public static partial void Failed(ILogger log, Exception cause);

    [LoggerMessage(Level = LogLevel.Debug, Message = "PostgreSQL connection {Id}: {Text}")]
    public static partial void Note(ILogger log, int id, string text);
}
