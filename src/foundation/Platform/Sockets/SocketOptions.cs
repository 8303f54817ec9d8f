using System.Net.Sockets;

namespace Milena.Platform;

/// <summary>Sets options that improve a socket, but that it can work without.</summary>
/// <remarks>
/// Older systems, sandboxes and emulators lack some options, each with another error. macOS also rejects any option
/// once the peer has reset the connection, which the next read or write reports anyway.
/// </remarks>
internal static class SocketOptions
{
    /// <summary>A TCP socket that sends small writes at once.</summary>
    public static Socket CreateWithoutDelay()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        socket.TryDisableDelay();
        return socket;
    }

    /// <summary>Turns Nagle's algorithm off.</summary>
    public static bool TryDisableDelay(this Socket socket) =>
        socket.TrySetOption(SocketOptionLevel.Tcp, SocketOptionName.NoDelay, 1);

    public static bool TryEnableKeepAlive(this Socket socket) =>
        socket.TrySetOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, 1);

    /// <returns>False if the system rejects the option or its value.</returns>
    public static bool TrySetOption(this Socket socket, SocketOptionLevel level, SocketOptionName name, int value)
    {
        try
        {
            socket.SetSocketOption(level, name, value);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>Sets a TCP option for which .NET has no name.</summary>
    /// <returns>False if Linux rejects it, and on other systems, where the number means something else.</returns>
    public static bool TrySetLinuxTcpOption(this Socket socket, int number, int value)
    {
        if (!OperatingSystem.IsLinux())
        {
            return false;
        }

        try
        {
            socket.SetRawSocketOption((int)ProtocolType.Tcp, number, BitConverter.GetBytes(value));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
