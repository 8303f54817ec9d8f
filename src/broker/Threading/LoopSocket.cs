using System.Net.Sockets;

namespace Milena.Threading;

/// <summary>
/// Receives and sends like a <see cref="Socket"/>, but waits on an event loop. One receive and one send may be pending.
/// </summary>
public sealed class LoopSocket : IDisposable
{
    private readonly Socket _socket;
    private readonly SocketWatch _watch;
    private readonly SocketReceiver _receiver;

    /// <param name="socket">In non-blocking mode. It is disposed with this object.</param>
    public LoopSocket(Socket socket, EventLoop loop)
    {
        _socket = socket;
        _watch = loop.Watch(socket.SafeHandle);
        _receiver = new SocketReceiver(socket, _watch);
    }

    /// <param name="destination">Empty to wait for bytes without holding a buffer.</param>
    /// <returns>Bytes received; 0 when the peer has closed.</returns>
    public ValueTask<int> ReceiveAsync(Memory<byte> destination) => _receiver.ReceiveAsync(destination);

    /// <returns>Bytes sent: at least one, perhaps not all.</returns>
    public async ValueTask<int> SendAsync(ReadOnlyMemory<byte> bytes)
    {
        while (true)
        {
            var bytesSent = _socket.Send(bytes.Span, SocketFlags.None, out var error);
            if (error == SocketError.Success)
            {
                return bytesSent;
            }

            if (error != SocketError.WouldBlock)
            {
                throw new SocketException((int)error);
            }

            await _watch.WhenWritableAsync();
        }
    }

    public void Dispose()
    {
        _socket.Dispose();
        _watch.Dispose();
    }
}
