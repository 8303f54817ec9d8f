using System.Net;
using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;
using Milena.Platform;
using Milena.Threading;

namespace Milena.Network;

/// <summary>The socket of one client: plain receives and sends and, on Linux, zero-copy sends from a file.</summary>
internal sealed class ClientSocket : IClientSocket
{
    /// <summary>
    /// The limit for one send call. Progress shows only when a call completes, so a larger send would make a slow
    /// client look blocked.
    /// </summary>
    private const int MaxSendBytes = 256 * 1024;

    private const long NotBlocked = -1;

    private readonly Socket _socket;
    private readonly LoopSocket? _loopSocket;
    private readonly TimeProvider _time;
    private long _blockedSince = NotBlocked;
    private bool _isCorked;

    /// <param name="loop">Null for the portable path, which uses only .NET's own socket calls.</param>
    /// <exception cref="SocketException">The client has already disconnected.</exception>
    public ClientSocket(Socket socket, EventLoop? loop, TimeProvider time)
    {
        _time = time;
        var remote = (IPEndPoint)socket.RemoteEndPoint!;
        RemoteAddress = FormatAddress(remote.Address);
        RemotePort = remote.Port;
        _socket = socket;
        // Responses are already batched before they are sent, so Nagle's algorithm would only add delay.
        _socket.TryDisableDelay();
        if (loop is not null)
        {
            // Neither the loop nor sendfile may block when the client is slow.
            _socket.Blocking = false;
            _loopSocket = new LoopSocket(socket, loop);
        }
    }

    /// <summary>The canonical text of an address: IPv4 looks the same over an IPv4 or a dual-mode socket.</summary>
    public static string FormatAddress(IPAddress address) =>
        (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();

    public string RemoteAddress { get; }

    public int RemotePort { get; }

    public TimeSpan Blocked
    {
        get
        {
            var since = Interlocked.Read(ref _blockedSince);
            return since is not NotBlocked ? _time.GetElapsedTime(since) : TimeSpan.Zero;
        }
    }

    /// <summary>Bytes that the system has received and that can be taken without waiting.</summary>
    public int Available => _socket.Available;

    public ValueTask<int> ReceiveAsync(Memory<byte> destination) =>
        _loopSocket?.ReceiveAsync(destination)
        ?? _socket.ReceiveAsync(destination, SocketFlags.None, CancellationToken.None);

    public async ValueTask SendAsync(ReadOnlyMemory<byte> bytes, bool more)
    {
        if (more)
        {
            SetTcpCork(true);
        }

        while (!bytes.IsEmpty)
        {
            var part = bytes[..Math.Min(bytes.Length, MaxSendBytes)];
            var sending = _loopSocket?.SendAsync(part)
                ?? _socket.SendAsync(part, SocketFlags.None, CancellationToken.None);
            var sentBytes = sending.IsCompletedSuccessfully ? sending.Result : await AwaitBlockedSendAsync(sending);
            bytes = bytes[sentBytes..];
        }

        if (!more)
        {
            SetTcpCork(false);
        }
    }

    public bool CanSendFiles => _loopSocket is not null;

    public (SendFileResult Sending, int Taken) SendFile(SafeFileHandle file, long position, int length)
    {
        var result = LinuxSocket.SendFile(_socket.SafeHandle, file, position, length, out var sentBytes);
        return (result, sentBytes);
    }

    public void Shutdown()
    {
        try
        {
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The client closed first, or the socket is already disposed. Nothing is left to close.
            return;
        }
    }

    public void Dispose()
    {
        _socket.Dispose();
        _loopSocket?.Dispose();
    }

    private async ValueTask<int> AwaitBlockedSendAsync(ValueTask<int> sending)
    {
        Interlocked.Exchange(ref _blockedSince, _time.GetTimestamp());
        try
        {
            return await sending;
        }
        finally
        {
            Interlocked.Exchange(ref _blockedSince, NotBlocked);
        }
    }

    // TCP_CORK holds back partial packets. Without it the client would be woken twice for one response, which costs
    // more than transferring the bytes.
    private void SetTcpCork(bool corked)
    {
        if (corked != _isCorked && CanSendFiles)
        {
            _socket.TrySetLinuxTcpOption(LinuxSocket.CorkOption, corked ? 1 : 0);
            _isCorked = corked;
        }
    }
}
