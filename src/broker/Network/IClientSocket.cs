using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;

namespace Milena.Network;

/// <summary>What carries the bytes of one client: a plain socket, or TLS on one.</summary>
/// <remarks>
/// One reader and one writer at a time. A call that fails throws <see cref="SocketException"/>, <see cref="IOException"/>, or <see cref="ObjectDisposedException"/>
/// once the socket is closed; what is under way then ends with one of them.
/// </remarks>
internal interface IClientSocket : IDisposable
{
    /// <summary>Without its port.</summary>
    string RemoteAddress { get; }

    /// <summary>For how long the client has taken nothing of what is being sent; zero while nothing waits for it.</summary>
    TimeSpan Blocked { get; }

    /// <summary>Whether <see cref="SendFile"/> can be used.</summary>
    bool CanSendFiles { get; }

    /// <returns>0 when the client has closed its side.</returns>
    ValueTask<int> ReceiveAsync(Memory<byte> destination);

    /// <summary>Completes when the bytes may be used again.</summary>
    /// <param name="more">More follows at once: what does not fill a packet is kept back, up to the next call that says otherwise.</param>
    ValueTask SendAsync(ReadOnlyMemory<byte> bytes, bool more);

    /// <inheritdoc cref="LinuxSocket.SendFile"/>
    (FileSending Sending, int Taken) SendFile(SafeFileHandle file, long position, int length);

    /// <summary>Ends both directions in order: what was sent before still arrives. Safe beside anything, and more than once.</summary>
    void Shutdown();
}
