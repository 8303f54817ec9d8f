using System.Buffers.Binary;
using System.Net.Sockets;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Wire;

/// <summary>
/// A client's connection to one broker over TCP. Any number of requests may be under way; a broker serves them in their
/// order.
/// </summary>
/// <remarks>
/// Any failure or timeout closes the connection for all requests: responses come in order, so no request can be
/// abandoned alone.
/// </remarks>
internal sealed class WireConnection : IBrokerConnection
{
    private const int ReceiveBufferBytes = 64 * 1024;

    /// <summary>The first bytes of a TLS alert, with which a TLS server responds to plaintext.</summary>
    private const int TlsAlert = 0x1503;

    private readonly string? _clientId;
    private readonly Stream _stream;
    private readonly ClientSecurity? _security;
    private readonly SemaphoreSlim _sendLock = new(1, 1);
    private readonly Queue<Pending> _pending = new();
    private readonly Task _receiveLoop;
    private readonly ResponseTimeouts _timeouts = new(TimeProvider.System);
    private Exception? _closeReason;
    private int _correlationId;
    private long _responseCount;
    private long? _logInAgainAt;

    private WireConnection(Stream stream, string? clientId, ClientSecurity? security)
    {
        _stream = stream;
        _clientId = clientId;
        _security = security;
        _receiveLoop = SupervisedLoop.Ends(error => Close(error)).RunAsync(ReceiveAsync, CancellationToken.None);
    }

    private sealed class Pending(int correlationId)
        : TaskCompletionSource<(byte[] Buffer, int Length)>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public int CorrelationId { get; } = correlationId;
    }

    /// <summary>The API versions that both sides support.</summary>
    public BrokerVersions Versions { get; private set; } = new([]);

    /// <inheritdoc/>
    public bool IsClosed => Volatile.Read(ref _closeReason) is not null;

    /// <summary>Connects to a broker, negotiates API versions, and authenticates if SASL is configured.</summary>
    /// <param name="security">Null for a plain connection without a login.</param>
    /// <exception cref="IOException">
    /// The address is unreachable, the server is not a Kafka-compatible broker, or TLS or authentication fails.
    /// </exception>
    /// <exception cref="TimeoutException">No response came in time.</exception>
    public static async Task<WireConnection> ConnectAsync(
        string host,
        int port,
        string? clientId,
        TimeSpan timeout,
        CancellationToken cancellation,
        ClientSecurity? security = null)
    {
        var socket = SocketOptions.CreateWithoutDelay();
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        try
        {
            await socket.ConnectAsync(host, port, deadline.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            socket.Dispose();
            cancellation.ThrowIfCancellationRequested();
            if (e is SocketException)
            {
                throw new IOException($"{host}:{port} cannot be reached: {e.Message}", e);
            }

            throw new TimeoutException($"{host}:{port} did not respond within {timeout}.", e);
        }

        var stream = await OpenStreamAsync(socket, host, port, timeout, security, cancellation, deadline.Token)
            .ConfigureAwait(false);
        var connection = new WireConnection(stream, clientId, security);
        try
        {
            await connection.HandshakeAsync(timeout, cancellation).ConfigureAwait(false);
            if (security is { LogsIn: true })
            {
                await connection.LogInWithinAsync($"{host}:{port}", timeout, deadline.Token, cancellation)
                    .ConfigureAwait(false);
            }

            return connection;
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc/>
    public async Task<Answer<T>> AskAsync<T>(
        ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
        where T : IResponseMessage =>
            await AskAsync<T>(key, VersionOf(key), request, timeout, cancellation).ConfigureAwait(false);

    /// <inheritdoc/>
    public async Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
        await SendAsync(key, VersionOf(key), request, pending: null, cancellation).ConfigureAwait(false);

    /// <inheritdoc/>
    public short VersionOf(ApiKey key)
    {
        if (!Versions.TryFind(key, out var version))
        {
            throw new NotSupportedException($"The broker does not serve {key} in a version that this client knows.");
        }

        return version;
    }

    /// <summary>Closes the connection; requests under way fail.</summary>
    public async ValueTask DisposeAsync()
    {
        Close(new ObjectDisposedException(nameof(WireConnection), "The connection was closed by this client."));
        await _receiveLoop.ConfigureAwait(false);
    }

    private static async Task<Stream> OpenStreamAsync(
        Socket socket,
        string host,
        int port,
        TimeSpan timeout,
        ClientSecurity? security,
        CancellationToken cancellation,
        CancellationToken deadline)
    {
        var plain = new NetworkStream(socket, ownsSocket: true);
        try
        {
            return security is null ? plain : await security.SecureAsync(plain, host, deadline).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            throw new IOException($"{host}:{port} cannot be reached: {e.Message}.", e);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new TimeoutException(
                $"{host}:{port} did not set up TLS within {timeout}: it may have none there.", e);
        }
    }

    private async Task LogInWithinAsync(
        string address, TimeSpan timeout, CancellationToken deadline, CancellationToken cancellation)
    {
        try
        {
            await LockAndLogInAsync(deadline).WaitAsync(timeout, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && IsTimeout(e))
        {
            throw new LoginTimeoutException($"The login at {address} has timed out after {timeout.TotalSeconds} s.", e);
        }

        bool IsTimeout(Exception error)
        {
            // A cancelled request for a token arrives within an IOException.
            var isCancellation = error is OperationCanceledException
                or IOException { InnerException: OperationCanceledException };
            return error is TimeoutException || (isCancellation && deadline.IsCancellationRequested);
        }
    }

    private async Task HandshakeAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        using var response = await AskAsync<ApiVersionsResponse>(
            ApiKey.ApiVersions,
            BrokerVersions.RequestVersion,
            BrokerVersions.Request(),
            timeout,
            cancellation).ConfigureAwait(false);
        Versions = BrokerVersions.Of(response.Message);
    }

    private async Task LockAndLogInAsync(CancellationToken cancellation)
    {
        await _sendLock.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            await LogInAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _sendLock.Release();
        }
    }

    /// <summary>The caller must hold the send lock. Pending requests get their responses first.</summary>
    private async Task LogInAsync(CancellationToken cancellation)
    {
        var lifetime = await _security!.LogInAsync(SendLoginRequestAsync, cancellation).ConfigureAwait(false);
        _logInAgainAt = lifetime is { } time ? Environment.TickCount64 + (long)time.TotalMilliseconds : null;
    }

    private async Task<IResponseMessage> SendLoginRequestAsync(ApiKey key, IRequestMessage request)
    {
        var version = VersionOf(key);
        var pending = new Pending(Interlocked.Increment(ref _correlationId));
        using var frame = Frames.Encode(key, version, pending.CorrelationId, _clientId, request);
        EnqueuePending(pending);
        await _stream.WriteAsync(frame.Written, CancellationToken.None).ConfigureAwait(false);
        var (buffer, length) = await pending.Task.ConfigureAwait(false);
        return Frames.Decode<IResponseMessage>(key, version, pending.CorrelationId, buffer.AsMemory(0, length));
    }

    /// <summary>
    /// Sends a request in a specific version, which the broker must support, and awaits the response.
    /// </summary>
    public async Task<Answer<T>> AskAsync<T>(
        ApiKey key, short version, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
        where T : IResponseMessage
    {
        var pending = new Pending(Interlocked.Increment(ref _correlationId));
        byte[] buffer;
        int length;
        try
        {
            // The timeout covers sending too, because a broker that does not read can block the send.
            var exchange = ExchangeAsync(key, version, request, pending, cancellation);
            (buffer, length) = await _timeouts.WaitAsync(exchange, timeout, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            var timeoutError = new TimeoutException($"The broker did not respond to {key} within {timeout}.");
            Close(timeoutError);
            throw timeoutError;
        }

        try
        {
            var response = Frames.Decode<T>(key, version, pending.CorrelationId, buffer.AsMemory(0, length));
            _timeouts.RecordThrottleTime(response);
            return new Answer<T>(response, buffer);
        }
        catch (InvalidDataException e)
        {
            Close(e);
            throw;
        }
    }

    private async Task<(byte[] Buffer, int Length)> ExchangeAsync(
        ApiKey key, short version, IRequestMessage request, Pending pending, CancellationToken cancellation)
    {
        await SendAsync(key, version, request, pending, cancellation).ConfigureAwait(false);
        return await pending.Task.ConfigureAwait(false);
    }

    private async Task SendAsync(
        ApiKey key, short version, IRequestMessage request, Pending? pending, CancellationToken cancellation)
    {
        using var frame = Frames.Encode(key, version, pending?.CorrelationId ?? 0, _clientId, request);
        await _sendLock.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (_logInAgainAt is { } due && Environment.TickCount64 >= due)
            {
                await LogInAsync(cancellation).ConfigureAwait(false);
            }

            // The write cannot be cancelled: after a partial frame, the broker could not read the next request.
            EnqueuePending(pending);
            await _stream.WriteAsync(frame.Written, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            throw Close(new IOException($"The connection to the broker is lost: {e.Message}", e));
        }
        finally
        {
            _sendLock.Release();
        }
    }

    private void EnqueuePending(Pending? pending)
    {
        lock (_pending)
        {
            if (_closeReason is not null)
            {
                throw new IOException("The connection to the broker is closed.", _closeReason);
            }

            if (pending is not null)
            {
                _pending.Enqueue(pending);
            }
        }
    }

    private async Task ReceiveAsync()
    {
        // Read through a reusable buffer, because most responses are small and one read may return several of them.
        var buffer = new byte[ReceiveBufferBytes];
        var start = 0;
        var end = 0;
        while (true)
        {
            while (end - start < sizeof(int))
            {
                (start, end) = MoveToFront(buffer, start, end);
                end += await ReadSomeAsync(buffer.AsMemory(end)).ConfigureAwait(false);
            }

            var length = BinaryPrimitives.ReadInt32BigEndian(buffer.AsSpan(start));
            start += sizeof(int);
            if (_responseCount == 0 && length >> 16 == TlsAlert)
            {
                throw new InvalidDataException("The broker expects TLS (security.protocol=SSL or SASL_SSL).");
            }

            if (length is < 0 or > Frames.MaxBytes)
            {
                throw new InvalidDataException($"The broker announces a response of {length} bytes.");
            }

            var bufferedBytes = Math.Min(length, end - start);
            var frame = await ReadFrameAsync(buffer.AsMemory(start, bufferedBytes), length).ConfigureAwait(false);
            start += bufferedBytes;
            CompleteNextRequest(frame, length);
        }
    }

    /// <summary>
    /// Reads a frame into its own array, which grows with the received bytes and not with the announced size.
    /// </summary>
    private async Task<byte[]> ReadFrameAsync(ReadOnlyMemory<byte> beginning, int length)
    {
        var frame = BytePool.Rent(Math.Min(length, Math.Max(ReceiveBufferBytes, beginning.Length)));
        beginning.CopyTo(frame);
        for (var filled = beginning.Length; filled < length;)
        {
            if (filled == frame.Length)
            {
                var larger = BytePool.Rent((int)Math.Min(length, 4L * filled));
                frame.AsSpan(0, filled).CopyTo(larger);
                BytePool.Return(frame);
                frame = larger;
            }

            filled += await ReadSomeAsync(frame.AsMemory(filled, Math.Min(frame.Length, length) - filled))
                .ConfigureAwait(false);
        }

        return frame;
    }

    private async ValueTask<int> ReadSomeAsync(Memory<byte> destination)
    {
        var read = await _stream.ReadAsync(destination).ConfigureAwait(false);
        if (read <= 0)
        {
            throw new IOException(GuessCloseReason());
        }

        return read;
    }

    /// <summary>
    /// Guesses the reason: a broker that expects TLS or a login closes the connection without an error message.
    /// </summary>
    private string GuessCloseReason()
    {
        lock (_pending)
        {
            var isAwaitingResponse = _pending.Count > 0;
            if (isAwaitingResponse && _responseCount == 0 && _security is not { HasTls: true })
            {
                return "The broker closed the connection without a response, as one does that expects TLS (security.protocol=SSL or SASL_SSL).";
            }

            // The first response is that to ApiVersions, which needs no login.
            if (isAwaitingResponse && _responseCount == 1 && _security is not { LogsIn: true })
            {
                return "The broker closed the connection at the first request, "
                    + "as one does that expects authentication (security.protocol=SASL_SSL or SASL_PLAINTEXT).";
            }

            return "The broker closed the connection.";
        }
    }

    private static (int Start, int End) MoveToFront(byte[] buffer, int start, int end)
    {
        buffer.AsSpan(start, end - start).CopyTo(buffer);
        return (0, end - start);
    }

    private void CompleteNextRequest(byte[] frame, int length)
    {
        Pending? pending;
        lock (_pending)
        {
            if (!_pending.TryDequeue(out pending))
            {
                throw new InvalidDataException("The broker responds without a request.");
            }

            _responseCount++;
        }

        pending.SetResult((frame, length));
    }

    /// <returns><paramref name="reason"/>.</returns>
    private Exception Close(Exception reason)
    {
        Pending[] pending;
        lock (_pending)
        {
            if (_closeReason is not null)
            {
                return reason;
            }

            _closeReason = reason;
            pending = [.. _pending];
            _pending.Clear();
        }

        _stream.Dispose();
        foreach (var request in pending)
        {
            // A new exception for each request, because throwing an exception writes a stack trace into it.
            if (reason is TimeoutException)
            {
                request.SetException(new TimeoutException(reason.Message, reason));
            }
            else
            {
                request.SetException(
                    new IOException($"The connection to the broker is lost: {reason.Message}", reason));
            }
        }

        return reason;
    }
}
