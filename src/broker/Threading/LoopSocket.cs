using System.Net.Sockets;

namespace Milena.Threading;

/// <summary>
/// Receives and sends like a <see cref="Socket"/>, but waits on an event loop. One receive and one send may be pending.
/// </summary>
/// <param name="socket">In non-blocking mode. It is disposed with this object.</param>
public sealed class LoopSocket(Socket socket, EventLoop loop) : IDisposable
{
    private readonly SocketWatch _watch = loop.Watch(socket.SafeHandle);

    /// <summary>
    /// The last read has taken all bytes. Another one before the next event would be a wasted system call.
    /// </summary>
    private bool _isDrained;

    /// <param name="destination">Empty to wait for bytes without holding a buffer.</param>
    /// <returns>Bytes received; 0 when the peer has closed.</returns>
    public async ValueTask<int> ReceiveAsync(Memory<byte> destination)
    {
        while (true)
        {
            if (_isDrained && !_watch.HasEnded)
            {
                await _watch.WhenReadableAsync();
            }

            if (destination.IsEmpty)
            {
                _isDrained = !_watch.HasEnded && socket.Available == 0;
                if (_isDrained)
                {
                    continue;
                }

                return 0;
            }

            var bytesReceived = socket.Receive(destination.Span, SocketFlags.None, out var error);
            _isDrained = bytesReceived < destination.Length;
            if (error == SocketError.Success)
            {
                return bytesReceived;
            }

            if (error != SocketError.WouldBlock)
            {
                throw new SocketException((int)error);
            }
        }
    }

    /// <returns>Bytes sent: at least one, perhaps not all.</returns>
    public async ValueTask<int> SendAsync(ReadOnlyMemory<byte> bytes)
    {
        while (true)
        {
            var bytesSent = socket.Send(bytes.Span, SocketFlags.None, out var error);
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
        socket.Dispose();
        _watch.Dispose();
    }
}
