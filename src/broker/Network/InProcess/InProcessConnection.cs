using System.Net;
using Microsoft.Extensions.Logging;
using Milena.Protocol;
using Milena.Security;
using Milena.Wire;

namespace Milena.Network;

/// <summary>
/// A client's connection to a node in the same process. Record batches are handed over without a copy; fetched records
/// are read into a pooled buffer that the response returns.
/// </summary>
internal sealed class InProcessConnection : IBrokerConnection
{
    private readonly string? _clientId;
    private readonly BrokerVersions _versions;
    private readonly Func<Action, Task> _onDiskThread;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _closed;
    private readonly ClientConnection _client;
    private readonly InProcessOrder _order;
    private readonly ThrottledRequests<InProcessCall> _throttled;
    private readonly ResponseTimeouts _timeouts = new(TimeProvider.System);
    private int _correlationId;
    private bool _isDisposed;

    /// <summary>Why new requests are refused. Running requests continue.</summary>
    private volatile string? _closeReason;

    /// <param name="nodeClosed">Cancelled when the node takes no clients any more.</param>
    public InProcessConnection(
        string id,
        string listenerName,
        string? clientId,
        Requester client,
        IRequestDispatcher dispatcher,
        BrokerVersions versions,
        Func<Action, Task> onDiskThread,
        CancellationToken nodeClosed,
        ILogger log)
    {
        _clientId = clientId;
        _versions = versions;
        _onDiskThread = onDiskThread;
        _log = log;
        _closed = CancellationTokenSource.CreateLinkedTokenSource(nodeClosed);
        _client = new ClientConnection(id, listenerName, IPAddress.Loopback.ToString(), _closed.Token)
        {
            SoftwareName = "milena-in-process",
            Principal = client.Principal,
            Host = client.Host
        };
        _order = new InProcessOrder(dispatcher, (call, response) => _ = CompleteCallAsync(call, response));
        _throttled = new ThrottledRequests<InProcessCall>(_client, StartUnlessAbandoned, FailCallAndClose);
    }

    public bool IsClosed => _closeReason is not null || _client.Closed.IsCancellationRequested;

    public short VersionOf(ApiKey key)
    {
        if (!_versions.TryFind(key, out var version))
        {
            throw new NotSupportedException($"The node does not serve {key}.");
        }

        return version;
    }

    public async Task<Answer<T>> AskAsync<T>(
        ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
        where T : IResponseMessage
    {
        var response = await SendRequestAsync(key, request, timeout, cancellation).ConfigureAwait(false);
        if (response.Message is not T message)
        {
            throw new InvalidDataException(
                $"The node responds to {key} with {response.Message?.GetType().Name ?? "nothing"}, not with {typeof(T).Name}.");
        }

        return new Answer<T>(message, response.Buffer);
    }

    /// <summary>
    /// Completes only when the node has handled the request, because the node reads the caller's buffers until then.
    /// </summary>
    /// <exception cref="IOException">The node refuses the request, or has stopped.</exception>
    public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
        SendRequestAsync(key, request, Timeout.InfiniteTimeSpan, cancellation);

    /// <summary>Closes the connection; pending requests fail.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true))
        {
            await _closed.CancelAsync().ConfigureAwait(false);
            _closed.Dispose();
        }
    }

    private async Task<InProcessResponse> SendRequestAsync(
        ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
    {
        var version = VersionOf(key);
        cancellation.ThrowIfCancellationRequested();
        if (_closeReason is { } reason)
        {
            throw new IOException($"The connection to the node is closed: {reason}.");
        }

        var correlationId = Interlocked.Increment(ref _correlationId);
        var context = new RequestContext(_client, (short)key, version, correlationId, _clientId);
        var call = new InProcessCall(context, request);
        using var closeRegistration = _client.Closed.UnsafeRegister(
            static call => ((InProcessCall)call!)
                .TrySetException(new IOException("The node has stopped, or the client was closed.")),
            call);
        _throttled.StartWhenAllowed((short)key, call);
        try
        {
            return await call.WaitAsync(_timeouts, timeout, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"The node did not respond to {key} within {timeout}.");
        }
    }

    private void StartUnlessAbandoned(InProcessCall call)
    {
        if (!call.Task.IsCompleted && !_client.Closed.IsCancellationRequested)
        {
            _order.Start(call);
        }
    }

    private async Task CompleteCallAsync(InProcessCall call, ValueTask<IResponseMessage?> response)
    {
        IResponseMessage? message;
        try
        {
            message = await response.ConfigureAwait(false);
        }
        catch (Exception e)
        {
            FailCallAndClose(call, e);
            return;
        }
        finally
        {
            call.Batches?.RestoreHeaders();
            _order.OnResponse(call);
        }

        _timeouts.RecordThrottleTime(message);
        _closeReason ??= call.Context.CloseReason;
        try
        {
            var buffer = await FetchedFiles.ReadAsync(message, _onDiskThread).ConfigureAwait(false);
            call.OnResponse(new InProcessResponse(message, buffer));
        }
        catch (Exception e)
        {
            FailCallAndClose(call, e);
        }
    }

    /// <summary>
    /// Fails the request and refuses new ones, so that the client reconnects as it would over TCP. Other running
    /// requests are not affected.
    /// </summary>
    private void FailCallAndClose(InProcessCall call, Exception cause)
    {
        if (cause is not (CloseConnectionException or IOException or OperationCanceledException
            or ObjectDisposedException))
        {
            NetworkLog.HandlerFailed(_log, cause, call.Context.ApiKey, call.Context.ApiVersion);
        }

        _closeReason ??= cause.Message;
        call.TrySetException(new IOException($"The node gives no response: {cause.Message}", cause));
    }
}
