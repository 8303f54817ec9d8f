using System.Net;
using System.Net.Sockets;

namespace Milena.Testing;

/// <summary>
/// Keeps the system from giving a node's ports to other sockets while the node is down, so that it can start at its old
/// address.
/// </summary>
/// <remarks>
/// On Linux, binding a socket without listening removes its port from the ephemeral port pool. The node can still
/// listen on that port, and connections are refused while the node is down. Other operating systems have different
/// rules for sharing ports, so nothing is reserved on them.
/// </remarks>
internal sealed class ReservedPorts : IDisposable
{
    private readonly List<Socket> _sockets = [];

    /// <returns>A reserved loopback port, or 0 (any free port) if the operating system is not Linux.</returns>
    public int Reserve()
    {
        if (!OperatingSystem.IsLinux())
        {
            return 0;
        }

        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _sockets.Add(socket);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }

    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());
}
