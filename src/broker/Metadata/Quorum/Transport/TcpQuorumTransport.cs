using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>
/// Wraps a connection before the first byte, in TLS for example. Throws an <see cref="IOException"/> when the other
/// side is not accepted.
/// </summary>
public delegate ValueTask<Stream> StreamFactory(Stream stream, bool isServer, string host, CancellationToken cancel);

/// <summary>The quorum's own port: Kafka's frames over plain sockets, a request at a time on each connection.</summary>
/// <remarks>
/// Separate from the client listener: this project must not depend on Network, and the quorum must keep working when
/// clients flood that listener. A request that cannot be read closes its connection.
/// </remarks>
public sealed partial class TcpQuorumTransport : IQuorumTransport
{
    /// <summary>
    /// Requests are small: the largest names the endpoints of one voter, or the successors of a leader.
    /// </summary>
    private const int MaxRequestBytes = 64 << 10;
    private const int MaxConnections = 1024;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(20);

    private readonly ListeningSockets _listener;
    private readonly StreamFactory _secure;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<(string Host, int Port), PeerConnections> _peers = new();
    private readonly ConcurrentDictionary<long, Task> _connectionTasks = new();
    private long _nextConnectionId;
    private Task? _accepting;
    private volatile QuorumRequestHandler? _handler;

    private TcpQuorumTransport(ListeningSockets listener, StreamFactory secure, TimeProvider time, ILogger logger)
    {
        _listener = listener;
        _secure = secure;
        _time = time;
        _logger = logger;
    }

    public int Port => _listener.EndPoint.Port;

    /// <summary>Binds the port; 0 picks a free one. Requests are accepted once <see cref="Serve"/> is called.</summary>
    /// <exception cref="SocketException">The port is taken, or the address is not this machine's.</exception>
    public static TcpQuorumTransport Bind(
        IPEndPoint address, TimeProvider time, StreamFactory? secure = null, ILogger? logger = null)
    {
        var listener = ListeningSockets.Bind(address);
        return new TcpQuorumTransport(
            listener,
            secure ?? ((stream, _, _, _) => ValueTask.FromResult(stream)),
            time,
            logger ?? NullLogger.Instance);
    }

    public event Action<QuorumPeer>? Rejected;

    /// <summary>Raised on any thread for each request, before it is handled.</summary>
    public event Action<IRequestMessage>? Received;

    public void Serve(QuorumRequestHandler handler)
    {
        _handler = handler;
        Listen();
    }

    /// <summary>
    /// Starts accepting requests, unless it has. Until <see cref="Serve"/> they get no response, and only raise
    /// <see cref="Received"/>.
    /// </summary>
    public void Listen() =>
        _accepting ??= SupervisedLoop.Restarts((error, pause) => AcceptFailed(_logger, error, pause))
            .WithBackoff(PauseAfterFailure, TimeSpan.FromSeconds(1), _time)
            .RunAsync(AcceptConnectionsAsync, _stopping.Token);

    public Task<IResponseMessage?> SendAsync(QuorumPeer to, IRequestMessage request, TimeSpan timeout) =>
        QuorumThreads.RunAsync(() => SendToPeerAsync(to, request, timeout));

    public async ValueTask DisposeAsync()
    {
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        await _stopping.CancelAsync();
        foreach (var peer in _peers.Values)
        {
            peer.Dispose();
        }

        await (_accepting ?? Task.CompletedTask);
        _listener.Dispose();
        await Task.WhenAll(_connectionTasks.Values);
        _stopping.Dispose();
    }

    private async Task<IResponseMessage?> SendToPeerAsync(QuorumPeer to, IRequestMessage request, TimeSpan timeout)
    {
        await ThreadPoolWatch.Shared.WaitWhileStuckAsync(CancellationToken.None);
        if (_stopping.IsCancellationRequested)
        {
            return null;
        }

        using var cancel = new CancellationTokenSource(timeout, _time);
        var connections = _peers.GetOrAdd(
            (to.Host, to.Port), address => new PeerConnections(address.Host, address.Port, _secure, _time));
        return await connections.SendAsync(request, () => Rejected?.Invoke(to), cancel.Token);
    }

    private async Task AcceptConnectionsAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            Socket socket;
            try
            {
                await DescriptorReserve.RestoreAsync(DescriptorReserve.Minimum, _stopping.Token);
                socket = await _listener.AcceptAsync(_stopping.Token);
            }
            catch (SocketException)
            {
                // The peer gave up before it was accepted, or file descriptors ran out. The next attempt may succeed.
                await Task.Delay(PauseAfterFailure, _time);
                continue;
            }

            if (_connectionTasks.Count >= MaxConnections)
            {
                socket.Dispose();
                continue;
            }

            var id = _nextConnectionId++;
            var served = QuorumThreads.RunAsync(() => ServeConnectionAsync(socket));
            _connectionTasks[id] = served;
            _ = served.ContinueWith(_ => _connectionTasks.TryRemove(id, out var _), TaskScheduler.Default);
        }
    }

    private async Task ServeConnectionAsync(Socket socket)
    {
        socket.TryDisableDelay();
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        try
        {
            await using var plain = new QuorumStream(socket);
            idle.CancelAfter(IdleTimeout);
            await using var stream = await _secure(plain, isServer: true, "", idle.Token);
            while (await QuorumFrames.ReadAsync(stream, MaxRequestBytes, idle.Token) is { } frame
                && await RespondAsync(frame) is { } response)
            {
                idle.CancelAfter(IdleTimeout);
                await stream.WriteAsync(response, idle.Token);
            }
        }
        catch (Exception e)
            when (e is IOException or SocketException or OperationCanceledException or ObjectDisposedException)
        {
            // The connection is over; the other side makes a new one when it needs it.
        }
    }

    /// <returns>The frame to send back; null where the connection is to be closed.</returns>
    private async Task<byte[]?> RespondAsync(byte[] frame)
    {
        if (QuorumFrames.IsFutureApiVersions(frame, out var apiVersionsHeader))
        {
            return QuorumFrames.Response(apiVersionsHeader, QuorumApis.Versions(ErrorCode.UnsupportedVersion));
        }

        if (!QuorumFrames.TryReadRequest(frame, out var header, out var request))
        {
            return null;
        }

        await ThreadPoolWatch.Shared.WaitWhileStuckAsync(_stopping.Token);
        Received?.Invoke(request);
        if (_handler is not { } handler)
        {
            return null;
        }

        var response = await QuorumThreads.WaitAsync(handler(request, _stopping.Token), _stopping.Token);
        return response is null ? null : QuorumFrames.Response(header, response);
    }

    [LoggerMessage(
        Level = LogLevel.Error, Message = "The quorum's port has failed to take a connection, and goes on in {Pause}")]
    private static partial void AcceptFailed(ILogger logger, Exception error, TimeSpan pause);
}
