using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;

namespace Milena.Network;

/// <summary>The byte transport of one client: a plain socket, or TLS over one.</summary>
/// <remarks>
/// One reader and one writer at a time. A call that fails throws <see cref="SocketException"/>,
/// <see cref="IOException"/> or, once the socket is closed, <see cref="ObjectDisposedException"/>. Closing the socket
/// fails pending calls with one of these.
/// </remarks>
internal interface IClientSocket : IDisposable
{
    /// <summary>The client's IP address, without the port.</summary>
    string RemoteAddress { get; }

    int RemotePort { get; }

    /// <summary>
    /// How long the current send has been waiting for the client to read; zero if no send is waiting.
    /// </summary>
    TimeSpan Blocked { get; }

    /// <summary>Whether <see cref="SendFile"/> can be used.</summary>
    bool CanSendFiles { get; }

    /// <returns>0 when the client has closed its side.</returns>
    ValueTask<int> ReceiveAsync(Memory<byte> destination);

    /// <summary>Completes when the caller may reuse the buffer.</summary>
    /// <param name="more">
    /// More bytes follow at once: a partial packet is held back until a call without this flag.
    /// </param>
    ValueTask SendAsync(ReadOnlyMemory<byte> bytes, bool more);

    /// <inheritdoc cref="LinuxSocket.SendFile"/>
    (SendFileResult Sending, int Taken) SendFile(SafeFileHandle file, long position, int length);

    /// <summary>
    /// Shuts down both directions gracefully: bytes already sent still arrive. May be called concurrently, and more
    /// than once.
    /// </summary>
    void Shutdown();
}
