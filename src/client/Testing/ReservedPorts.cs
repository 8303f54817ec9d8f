using System.Net;
using System.Net.Sockets;

namespace Milena.Testing;

/// <summary>
/// Keeps the system from giving a node's ports to other sockets while the node is down, so that it can start at its old
/// address.
/// </summary>
/// <remarks>
/// On Linux, a socket that is bound and does not listen takes its port out of the ephemeral ones. The node can still
/// listen there, and connections are refused while it does not. Other systems have other rules for sharing a port, so
/// nothing is reserved there.
/// </remarks>
internal sealed class ReservedPorts : IDisposable
{
    private readonly List<Socket> _sockets = [];

    /// <returns>A free loopback port; 0, for any port, where none can be reserved.</returns>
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
