using System.Buffers.Binary;
using System.Collections.Concurrent;
using Akka.Actor;
using Milena.Platform;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Remoting;

/// <summary>
/// A client's connection to one node over Akka remoting. Any number of requests may be in flight, and responses may
/// arrive out of order.
/// </summary>
/// <remarks>
/// Its <see cref="SessionActor"/> transfers the bytes. A request that times out or is cancelled does not affect the
/// others: its response is discarded when it arrives.
/// </remarks>
internal sealed class RemotingConnection : IBrokerConnection
{
    private readonly string? _clientId;
    private readonly ClientSecurity? _security;
    private readonly TaskCompletionSource<OutgoingPieces> _opened =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _sendLock = new(1, 1);
    private readonly ConcurrentDictionary<int, TaskCompletionSource<(byte[] Buffer, int Length)>> _pending = new();
    private readonly FrameAssembler _responses;
    private readonly IActorRef _session;
    private readonly ResponseTimeouts _timeouts = new(TimeProvider.System);
    private BrokerVersions _versions = new([]);
    private Exception? _closeReason;
    private int _correlationId;
    private long? _logInAgainAt;

    private RemotingConnection(
        ActorSystem system,
        IReadOnlyList<Address> candidates,
        string? clientId,
        SessionSettings settings,
        ClientSecurity? security)
    {
        _security = security;
        _clientId = clientId;
        _responses = new FrameAssembler(CompletePendingRequest);
        _session = system.ActorOf(SessionActor.Props(this, candidates, settings));
    }

    public bool IsClosed => Volatile.Read(ref _closeReason) is not null;

    /// <param name="candidates">
    /// The possible addresses of one node. Only its configured address works, because Akka drops messages that are sent
    /// to any other name.
    /// </param>
    /// <param name="security">Null for a session without a login.</param>
    /// <exception cref="IOException">No gateway is reached there, or it refuses the login.</exception>
    /// <exception cref="TimeoutException">No response came in time.</exception>
    public static async Task<RemotingConnection> OpenAsync(
        ActorSystem system,
        IReadOnlyList<Address> candidates,
        string? clientId,
        SessionSettings settings,
        ClientSecurity? security,
        TimeSpan timeout,
        CancellationToken cancellation)
    {
        var connection = new RemotingConnection(system, candidates, clientId, settings, security);
        try
        {
            await connection._opened.Task.WaitAsync(timeout, cancellation).ConfigureAwait(false);
            using var response = await connection.RequestWithTimeoutAsync<ApiVersionsResponse>(
                ApiKey.ApiVersions,
                BrokerVersions.RequestVersion,
                BrokerVersions.Request(),
                timeout,
                cancellation).ConfigureAwait(false);
            connection._versions = BrokerVersions.Of(response.Message);
            if (security is { LogsIn: true })
            {
                await connection.LogInAsync(cancellation).WaitAsync(timeout, cancellation).ConfigureAwait(false);
            }

            return connection;
        }
        catch (TimeoutException e)
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw new TimeoutException($"{candidates[0]} did not respond within {timeout}.", e);
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc/>
    public short VersionOf(ApiKey key)
    {
        if (!_versions.TryFind(key, out var version))
        {
            throw new NotSupportedException($"The node does not serve {key} in a version that this client knows.");
        }

        return version;
    }

    /// <inheritdoc/>
    public async Task<Answer<T>> AskAsync<T>(
        ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
        where T : IResponseMessage =>
            await RequestWithTimeoutAsync<T>(key, VersionOf(key), request, timeout, cancellation).ConfigureAwait(false);

    /// <inheritdoc/>
    public async Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
        await SendFrameAsync(key, VersionOf(key), request, Interlocked.Increment(ref _correlationId), cancellation)
            .ConfigureAwait(false);

    /// <summary>Closes the connection; requests in progress fail.</summary>
    public ValueTask DisposeAsync()
    {
        End(new ObjectDisposedException(nameof(RemotingConnection), "The connection was closed by this client."));
        _session.Tell(SessionActor.Close.Instance, ActorRefs.NoSender);
        return ValueTask.CompletedTask;
    }

    /// <summary>Call it when the node has opened the session and accepts requests.</summary>
    public void OnSessionOpened(OutgoingPieces requests)
    {
        _opened.TrySetResult(requests);
        // If the connection was closed meanwhile, end the writer too. Otherwise it would wait for credit forever.
        if (Volatile.Read(ref _closeReason) is { } end)
        {
            requests.End(end);
        }
    }

    /// <summary>Processes the next bytes from the node. Not thread-safe.</summary>
    /// <exception cref="InvalidDataException">The bytes are not valid response frames.</exception>
    public void OnBytesReceived(ReadOnlySpan<byte> bytes) => _responses.Add(bytes);

    /// <summary>Fails all requests in progress, and later ones. Only the first reason counts.</summary>
    public void End(Exception reason)
    {
        if (Interlocked.CompareExchange(ref _closeReason, reason, null) is not null)
        {
            return;
        }

        if (!_opened.TrySetException(reason) && _opened.Task.IsCompletedSuccessfully)
        {
            _opened.Task.Result.End(reason);
        }

        // Observe the exception, because nothing may be awaiting this task.
        _ = _opened.Task.Exception;
        FailPendingRequests(reason);
    }

    private async Task<Answer<T>> RequestWithTimeoutAsync<T>(
        ApiKey key, short version, IRequestMessage request, TimeSpan timeout,
        CancellationToken cancellation)
        where T : IResponseMessage
    {
        var id = Interlocked.Increment(ref _correlationId);
        var exchange = ExchangeFramesAsync(id, () => SendFrameAsync(key, version, request, id, cancellation));
        byte[] buffer;
        int length;
        try
        {
            (buffer, length) = await _timeouts.WaitAsync(exchange, timeout, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (!exchange.IsCompleted)
        {
            _pending.TryRemove(id, out _);
            // Observe a later failure of the abandoned exchange, so that it is not reported as an unobserved exception.
            _ = exchange.ContinueWith(
                static late => _ = late.Exception,
                CancellationToken.None,
                TaskContinuationOptions.OnlyOnFaulted,
                TaskScheduler.Default);
            if (e is TimeoutException)
            {
                throw new TimeoutException($"The node did not respond to {key} within {timeout}.");
            }

            throw;
        }

        try
        {
            var response = Frames.Decode<T>(key, version, id, buffer.AsMemory(0, length));
            _timeouts.RecordThrottleTime(response);
            return new Answer<T>(response, buffer);
        }
        catch (InvalidDataException e)
        {
            End(e);
            throw;
        }
    }

    private async Task<(byte[] Buffer, int Length)> ExchangeFramesAsync(int id, Func<Task> send)
    {
        var pending =
            new TaskCompletionSource<(byte[] Buffer, int Length)>(TaskCreationOptions.RunContinuationsAsynchronously);
        _pending[id] = pending;
        try
        {
            await send().ConfigureAwait(false);
        }
        catch
        {
            _pending.TryRemove(id, out _);
            if (!pending.TrySetCanceled())
            {
                // The same cause has failed the response. Unless that is read, the runtime reports it as unobserved.
                _ = pending.Task.Exception;
            }

            throw;
        }

        // The connection may have ended, and failed the pending requests, just before this one was added.
        if (Volatile.Read(ref _closeReason) is { } end)
        {
            FailPendingRequests(end);
        }

        return await pending.Task.ConfigureAwait(false);
    }

    private async Task SendFrameAsync(
        ApiKey key, short version, IRequestMessage request, int correlationId, CancellationToken cancellation)
    {
        using var frame = Frames.Encode(key, version, correlationId, _clientId, request);
        await _sendLock.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (_logInAgainAt is { } due && Environment.TickCount64 >= due)
            {
                await LogInAsync(cancellation).ConfigureAwait(false);
            }

            await WriteFrameAsync(frame.Written).ConfigureAwait(false);
        }
        finally
        {
            _sendLock.Release();
        }
    }

    /// <summary>Cannot be cancelled: after a partial frame, the node could not parse the following bytes.</summary>
    private async Task WriteFrameAsync(ReadOnlyMemory<byte> frame)
    {
        var requests = await _opened.Task.ConfigureAwait(false);
        await requests.WriteAsync(frame).ConfigureAwait(false);
        await requests.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>Nothing else may send meanwhile: the connection is new, or the caller holds the send lock.</summary>
    private async Task LogInAsync(CancellationToken cancellation)
    {
        var lifetime = await _security!.LogInAsync(SendLoginRequestAsync, cancellation).ConfigureAwait(false);
        _logInAgainAt = lifetime is { } time ? Environment.TickCount64 + (long)time.TotalMilliseconds : null;
    }

    private async Task<IResponseMessage> SendLoginRequestAsync(ApiKey key, IRequestMessage request)
    {
        var version = VersionOf(key);
        var id = Interlocked.Increment(ref _correlationId);
        using var frame = Frames.Encode(key, version, id, _clientId, request);
        var (buffer, length) = await ExchangeFramesAsync(id, () => WriteFrameAsync(frame.Written))
            .ConfigureAwait(false);
        return Frames.Decode<IResponseMessage>(key, version, id, buffer.AsMemory(0, length));
    }

    private void CompletePendingRequest(byte[] frame, int length)
    {
        var correlationId = BinaryPrimitives.ReadInt32BigEndian(frame);
        if (!_pending.TryRemove(correlationId, out var pending) || !pending.TrySetResult((frame, length)))
        {
            // The request has timed out or was cancelled.
            BytePool.Return(frame);
        }
    }

    private void FailPendingRequests(Exception reason)
    {
        foreach (var (id, _) in _pending)
        {
            if (_pending.TryRemove(id, out var pending))
            {
                // Give each request its own exception, because throwing it writes a stack trace into it.
                pending.TrySetException(
                    new IOException($"The connection to the node is lost: {reason.Message}", reason));
            }
        }
    }
}
