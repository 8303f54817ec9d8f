using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;

namespace Milena.Threading;

/// <summary>The receiving half of a <see cref="LoopSocket"/>. One receive may be pending.</summary>
/// <remarks>
/// It allocates nothing. An asynchronous method would leave new objects on each connection that waits, and each garbage
/// collection would have to move them all.
/// </remarks>
internal sealed class SocketReceiver : IValueTaskSource<int>
{
    private readonly Socket _socket;
    private readonly SocketWatch _watch;
    private readonly Action _onReadable;
    private ManualResetValueTaskSourceCore<int> _completion;
    private ConfiguredValueTaskAwaitable.ConfiguredValueTaskAwaiter _readable;
    private Memory<byte> _destination;

    /// <summary>
    /// The last read has taken all bytes. Another one before the next event would be a wasted system call.
    /// </summary>
    private bool _isDrained;

    public SocketReceiver(Socket socket, SocketWatch watch)
    {
        _socket = socket;
        _watch = watch;
        _onReadable = OnReadable;
    }

    /// <inheritdoc cref="LoopSocket.ReceiveAsync"/>
    public ValueTask<int> ReceiveAsync(Memory<byte> destination)
    {
        _completion.Reset();
        _destination = destination;
        ReceiveOrWait();
        return new ValueTask<int>(this, _completion.Version);
    }

    int IValueTaskSource<int>.GetResult(short token)
    {
        _destination = default;
        return _completion.GetResult(token);
    }

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _completion.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _completion.OnCompleted(continuation, state, token, flags);

    private void OnReadable()
    {
        _readable.GetResult();
        _isDrained = false;
        ReceiveOrWait();
    }

    private void ReceiveOrWait()
    {
        int? bytesReceived = null;
        try
        {
            while (bytesReceived is null)
            {
                if (_isDrained && !_watch.HasEnded && TryBeginWait())
                {
                    return;
                }

                bytesReceived = TryReceive();
            }
        }
        catch (Exception e)
        {
            _completion.SetException(e);
            return;
        }

        _completion.SetResult(bytesReceived.Value);
    }

    /// <returns>False if an event has arrived already.</returns>
    private bool TryBeginWait()
    {
        _readable = _watch.WhenReadableAsync().ConfigureAwait(false).GetAwaiter();
        if (_readable.IsCompleted)
        {
            _readable.GetResult();
            return false;
        }

        _readable.UnsafeOnCompleted(_onReadable);
        return true;
    }

    /// <returns>Null if the socket has no bytes.</returns>
    private int? TryReceive()
    {
        if (_destination.IsEmpty)
        {
            _isDrained = !_watch.HasEnded && _socket.Available == 0;
            return _isDrained ? null : 0;
        }

        var bytesReceived = _socket.Receive(_destination.Span, SocketFlags.None, out var error);
        _isDrained = bytesReceived < _destination.Length;
        return error switch
        {
            SocketError.Success => bytesReceived,
            SocketError.WouldBlock => null,
            _ => throw new SocketException((int)error),
        };
    }
}
