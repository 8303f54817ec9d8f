using System.Net;
using System.Net.Sockets;

namespace Milena.Platform;

/// <summary>
/// A marker endpoint that makes <see cref="ListeningSockets"/> listen on both 127.0.0.1 and ::1. Other code sees it as
/// 127.0.0.1.
/// </summary>
internal sealed class BothLoopbacksEndPoint(int port) : IPEndPoint(IPAddress.Loopback, port);

/// <summary>
/// An endpoint that is already bound. <see cref="ListeningSockets.Bind"/> returns its existing sockets, whose backlog
/// may already hold connections.
/// </summary>
internal sealed class BoundEndPoint(ListeningSockets sockets, Task ready)
    : IPEndPoint(sockets.EndPoint.Address, sockets.EndPoint.Port)
{
    public ListeningSockets Sockets => sockets;

    /// <summary>Completes when the server that takes the sockets is wholly set up.</summary>
    public Task Ready => ready;
}

/// <summary>
/// The sockets of one TCP port: one, or two for a <see cref="BothLoopbacksEndPoint"/> on a machine that has ::1.
/// </summary>
internal sealed class ListeningSockets : IDisposable
{
    /// <summary>
    /// The attempts to bind port 0. The port that the system picks on 127.0.0.1 may be in use on ::1.
    /// </summary>
    private const int MaxPortAttempts = 20;

    private readonly Socket[] _sockets;
    private readonly Task<Socket>?[] _pendingAccepts;
    private int _roundRobinOffset;

    private ListeningSockets(params Socket[] sockets)
    {
        _sockets = sockets;
        _pendingAccepts = new Task<Socket>?[sockets.Length];
        EndPoint = (IPEndPoint)sockets[0].LocalEndPoint!;
    }

    /// <summary>The address of the first socket, with the port that was chosen for port 0.</summary>
    public IPEndPoint EndPoint { get; }

    /// <summary>The underlying sockets, for a server that runs its own accept loop.</summary>
    public IReadOnlyList<Socket> All => _sockets;

    /// <exception cref="SocketException">
    /// The address cannot be bound. A port that is taken on ::1 alone counts as taken, because clients of localhost
    /// would reach the other program.
    /// </exception>
    public static ListeningSockets Bind(IPEndPoint endPoint, int backlog = int.MaxValue)
    {
        if (endPoint is BoundEndPoint bound)
        {
            return bound.Sockets;
        }

        for (var attempt = 1; ; attempt++)
        {
            var first = Listen(endPoint, backlog);
            if (endPoint is not BothLoopbacksEndPoint)
            {
                return new ListeningSockets(first);
            }

            var second = new IPEndPoint(IPAddress.IPv6Loopback, ((IPEndPoint)first.LocalEndPoint!).Port);
            try
            {
                return new ListeningSockets(first, Listen(second, backlog));
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
                first.Dispose();
                if (endPoint.Port != 0 || attempt == MaxPortAttempts)
                {
                    throw new SocketException((int)e.SocketErrorCode, $"{e.Message.TrimEnd('.')} on {second}");
                }
            }
            catch (SocketException)
            {
                // The machine has no ::1. The error depends on whether the kernel lacks IPv6, has it switched off, or a
                // sandbox forbids it.
                return new ListeningSockets(first);
            }
        }
    }

    /// <summary>Binds the same addresses and port, after these sockets were closed.</summary>
    public ListeningSockets BindAgain() =>
        Bind(_sockets.Length > 1 ? new BothLoopbacksEndPoint(EndPoint.Port) : EndPoint);

    /// <summary>The next connection of any socket. Allows one call at a time, each with the same token.</summary>
    public async Task<Socket> AcceptAsync(CancellationToken cancellationToken)
    {
        // The sockets take turns at being first, so that a busy one cannot starve the other.
        _roundRobinOffset = (_roundRobinOffset + 1) % _sockets.Length;
        var accepts = new Task<Socket>[_sockets.Length];
        for (var index = 0; index < _sockets.Length; index++)
        {
            _pendingAccepts[index] ??= _sockets[index].AcceptAsync(cancellationToken).AsTask();
            accepts[(index + _roundRobinOffset) % accepts.Length] = _pendingAccepts[index]!;
        }

        var accepted = await Task.WhenAny(accepts).ConfigureAwait(false);
        _pendingAccepts[Array.IndexOf(_pendingAccepts, accepted)] = null;
        return await accepted.ConfigureAwait(false);
    }

    /// <summary>
    /// Closes the sockets, and any connection that was accepted but not yet returned. Must not be called while
    /// <see cref="AcceptAsync"/> is running.
    /// </summary>
    public void Dispose()
    {
        foreach (var socket in _sockets)
        {
            socket.Dispose();
        }

        foreach (var accept in _pendingAccepts.OfType<Task<Socket>>())
        {
            _ = accept.ContinueWith(
                static ended =>
                {
                    // Reading the exception marks it as observed: it only says that the listening socket was closed.
                    if (ended is { Exception: null, IsCanceled: false })
                    {
                        ended.Result.Dispose();
                    }
                },
                TaskScheduler.Default);
        }
    }

    private static Socket Listen(IPEndPoint endPoint, int backlog)
    {
        var socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (endPoint.Address.Equals(IPAddress.IPv6Any))
            {
                // Every address of the machine, those of IPv4 too.
                socket.DualMode = true;
            }

            socket.Bind(endPoint);
            socket.Listen(backlog);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
