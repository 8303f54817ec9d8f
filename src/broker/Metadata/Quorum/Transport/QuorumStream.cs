using System.Net.Sockets;

namespace Milena.Metadata.Quorum;

/// <summary>
/// A connection whose asynchronous reads and writes block on <see cref="QuorumThreads"/>, so that they need no thread
/// of the pool. Cancelling a blocked one ends the connection.
/// </summary>
internal sealed class QuorumStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!QuorumThreads.IsCurrent)
        {
            return base.ReadAsync(buffer, cancellationToken);
        }

        int count;
        using (cancellationToken.Register(InterruptBlockedCall))
        {
            count = Read(buffer.Span);
        }

        cancellationToken.ThrowIfCancellationRequested();
        return ValueTask.FromResult(count);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!QuorumThreads.IsCurrent)
        {
            return base.WriteAsync(buffer, cancellationToken);
        }

        using (cancellationToken.Register(InterruptBlockedCall))
        {
            Write(buffer.Span);
        }

        cancellationToken.ThrowIfCancellationRequested();
        return ValueTask.CompletedTask;
    }

    private void InterruptBlockedCall()
    {
        // Closing resets the connection, which can discard the last response. Only Windows needs it to wake the call.
        if (OperatingSystem.IsWindows())
        {
            Socket.Dispose();
            return;
        }

        try
        {
            Socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended already, and so does the call.
        }
    }
}
