using System.Collections.Concurrent;
using System.Net.Sockets;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>
/// A pool of connections to one peer. Each carries one request at a time, so a waiting fetch does not delay a vote.
/// </summary>
/// <remarks>
/// When a connection fails, the idle connections are closed too. Failed connection attempts back off exponentially.
/// </remarks>
internal sealed class PeerConnections(string host, int port, StreamFactory secure, TimeProvider time) : IDisposable
{
    private const int MaxIdle = 4;
    private const int MaxResponseBytes = 64 << 20;

    private static readonly Backoff ReconnectBackoff =
        new(TimeSpan.FromMilliseconds(25), TimeSpan.FromMilliseconds(400));
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    private readonly ConcurrentBag<Stream> _idle = [];
    private readonly Lock _lock = new();
    private long _failedConnects;
    private long _nextConnectTimestamp;
    private int _correlation;
    private volatile bool _disposed;

    /// <param name="rejected">Called when the peer refuses the connection.</param>
    public async Task<IResponseMessage?> SendAsync(IRequestMessage request, Action rejected, CancellationToken cancel)
    {
        Stream? stream = null;
        try
        {
            stream = _idle.TryTake(out var idle) ? idle : await ConnectAsync(cancel);
            if (stream is null)
            {
                return null;
            }

            var key = QuorumFrames.KeyOf(request);
            var correlation = Interlocked.Increment(ref _correlation);
            await stream.WriteAsync(QuorumFrames.Request(key, correlation, request), cancel);
            if (await QuorumFrames.ReadAsync(stream, MaxResponseBytes, cancel) is { } frame
                && QuorumFrames.TryReadResponse(frame, key, correlation, out var response))
            {
                ReturnToPool(stream);
                stream = null;
                return response;
            }

            CloseIdleConnections();
            return null;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            CloseIdleConnections();
            rejected();
            return null;
        }
        catch (Exception e) when (IsConnectionFailure(e))
        {
            // The quorum expects lost requests. The idle connections to this peer are probably broken too.
            CloseIdleConnections();
            return null;
        }
        finally
        {
            stream?.Dispose();
        }
    }

    public void Dispose()
    {
        _disposed = true;
        CloseIdleConnections();
    }

    private static bool IsConnectionFailure(Exception error) =>
        error is IOException or SocketException or OperationCanceledException or ObjectDisposedException;

    /// <returns>Null during a backoff, or if the request's time ends before the handshake.</returns>
    private async Task<Stream?> ConnectAsync(CancellationToken cancel)
    {
        lock (_lock)
        {
            if (time.GetTimestamp() < _nextConnectTimestamp)
            {
                return null;
            }
        }

        var socket = SocketOptions.CreateWithoutDelay();
        try
        {
            await socket.ConnectAsync(host, port, cancel);
            var handshake = RunHandshakeAsync(new QuorumStream(socket));
            await ((Task)handshake).WaitAsync(cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!handshake.IsCompleted)
            {
                _ = PoolAfterHandshakeAsync(handshake, socket);
                return null;
            }

            var stream = await handshake;
            lock (_lock)
            {
                _failedConnects = 0;
            }

            return stream;
        }
        catch (Exception)
        {
            socket.Dispose();
            lock (_lock)
            {
                _failedConnects++;
                _nextConnectTimestamp = time.GetTimestamp()
                    + (long)(ReconnectBackoff.GetDelay(_failedConnects).TotalSeconds * time.TimestampFrequency);
            }

            throw;
        }
    }

    private async Task<Stream> RunHandshakeAsync(Stream plain)
    {
        if (QuorumThreads.IsCurrent)
        {
            // The handshake would block this thread, and so the request, beyond the request's timeout.
            await Task.Yield();
        }

        using var timeout = new CancellationTokenSource(HandshakeTimeout, time);
        return await secure(plain, isServer: false, host, timeout.Token);
    }

    /// <summary>
    /// Keeps a connection for a later request. On a busy machine, every TLS handshake may take longer than a request
    /// waits, so starting again would never connect.
    /// </summary>
    private async Task PoolAfterHandshakeAsync(Task<Stream> handshake, Socket socket)
    {
        try
        {
            ReturnToPool(await handshake);
        }
        catch (Exception e) when (IsConnectionFailure(e))
        {
            // The request has failed already, and the next one connects again.
            socket.Dispose();
        }
    }

    private void ReturnToPool(Stream stream)
    {
        if (_disposed || _idle.Count >= MaxIdle)
        {
            stream.Dispose();
            return;
        }

        _idle.Add(stream);
        if (_disposed)
        {
            CloseIdleConnections();
        }
    }

    private void CloseIdleConnections()
    {
        while (_idle.TryTake(out var stream))
        {
            stream.Dispose();
        }
    }
}
