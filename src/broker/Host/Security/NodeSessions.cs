using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Milena.Security.Authentication;

namespace Milena.Host;

/// <summary>Closes a connection between nodes when its password or certificate has ended. Thread-safe.</summary>
/// <remarks>The timer runs only while a connection is open, so nothing has to be disposed.</remarks>
internal sealed class NodeSessions(TimeProvider time, ILogger log)
{
    private readonly Lock _gate = new();
    private readonly List<Session> _open = [];
    private ITimer? _timer;

    private sealed record Session(Socket Socket, string Peer, SessionCredential Credential);

    /// <param name="peer">The peer's name in the log.</param>
    public void Watch(Socket socket, string peer, SessionCredential credential)
    {
        lock (_gate)
        {
            _open.Add(new Session(socket, peer, credential));
            _timer ??= time.CreateTimer(
                _ => CloseEnded(), state: null, SessionCredential.CheckInterval, SessionCredential.CheckInterval);
        }
    }

    private void CloseEnded()
    {
        // Outside of the lock, because a check may read files, and a handshake must not wait for that.
        foreach (var session in ListOpen().Where(session => !session.Credential.IsValid))
        {
            lock (_gate)
            {
                _open.Remove(session);
            }

            NodeLog.ClusterSessionEnded(log, session.Peer);
            Close(session.Socket);
        }
    }

    private List<Session> ListOpen()
    {
        lock (_gate)
        {
            _open.RemoveAll(session => session.Socket.SafeHandle.IsClosed);
            if (_open.Count == 0)
            {
                _timer?.Dispose();
                _timer = null;
            }

            return [.. _open];
        }
    }

    /// <summary>Its owner then reads the end of the stream, and disposes the socket.</summary>
    private static void Close(Socket socket)
    {
        try
        {
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended already.
        }
    }
}
