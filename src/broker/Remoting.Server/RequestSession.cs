using System.Buffers.Binary;
using System.Threading.Channels;
using Milena.Network;
using Milena.Protocol;
using Milena.Remoting;

namespace Milena.Remoting.Server;

/// <summary>
/// Serves the requests of one client: starts them in the order in which they come, and writes each response when it is
/// ready.
/// </summary>
/// <remarks>
/// Unlike on a socket, no request waits for the responses to earlier ones: a client has only one session, and a
/// consumer that waits for records or for its group must not delay a producer. Produce requests and commits keep their
/// order, because the dispatcher fixes it before it returns.
/// </remarks>
internal sealed class RequestSession
{
    private readonly GatewayServices _services;
    private readonly ClientConnection _client;
    private readonly OutgoingPieces _responses;
    private readonly RequestReader _requests;
    private readonly ThrottledRequests<(RequestContext Context, IRequestMessage? Request)> _throttled;
    private readonly ByteBudget _sessionBudget;
    private readonly SemaphoreSlim _requestSlots;
    private readonly CancellationTokenSource _closed = new();
    private readonly Channel<(RequestContext Context, IResponseMessage Message)> _readyResponses =
        Channel.CreateUnbounded<(RequestContext, IResponseMessage)>(
            new UnboundedChannelOptions { SingleReader = true });
    private readonly TaskCompletionSource<string?> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _lastActivity;
    private volatile RequestFrame? _incomingFrame;
    private volatile RequestContext? _lastLoginRequest;

    public RequestSession(
        string id, SessionOrigin origin, GatewayServices services, IncomingPieces requests, OutgoingPieces responses)
    {
        _services = services;
        _responses = responses;
        _client = new ClientConnection(id, services.ListenerName, origin.Host, _closed.Token)
        {
            Principal = origin.Principal,
        };
        _client.Credentials.SetCertificate(origin.Certificate);
        if (origin.Login is { } login)
        {
            _client.Login = new ClientLogin(_client, login, services.Limits.Audit, services.Time);
        }

        _requests = new RequestReader(requests.ReceiveAsync, RecordActivity);
        _throttled = new(
            _client,
            start: call => _ = RespondAsync(call.Context, call.Request),
            fail: (call, error) => _failed.TrySetResult(DescribeFailure(error, call.Context)));
        _sessionBudget = new ByteBudget(services.Limits.MaxInFlightBytesPerConnection);
        _requestSlots = new SemaphoreSlim(services.MaxRequests, services.MaxRequests);
    }

    /// <summary>Whether the client must log in, and has not yet.</summary>
    public bool IsLoginPending => _client.Login is { IsDone: false };

    public bool HasLoginFailed => _lastLoginRequest?.CloseReason is not null;

    private int MaxRequestBytes => IsLoginPending
        ? Math.Min(_client.Login!.MaxRequestBytes, _services.Limits.MaxRequestBytes)
        : _services.Limits.MaxRequestBytes;

    /// <summary>How long the client has sent nothing in the middle of a request.</summary>
    public TimeSpan StalledRequestTime
    {
        get
        {
            if (_incomingFrame is not { IsWaitingForMemory: false })
            {
                return TimeSpan.Zero;
            }

            return _services.Time.GetElapsedTime(Interlocked.Read(ref _lastActivity));
        }
    }

    /// <summary>
    /// Runs until the request stream ends and all started requests are answered, or until a request ends the session.
    /// </summary>
    /// <returns>
    /// Why the session must end; null if the client or the node ended the stream of requests normally.
    /// </returns>
    public async Task<string?> RunAsync()
    {
        var writing = WriteResponsesAsync();
        // A failed request must end the session even while the reader waits for the next request.
        var firstCompleted = await Task.WhenAny(ReadRequestsAsync(), _failed.Task);
        var reason = await firstCompleted;
        // Make waiting fetches and group requests respond now.
        await _closed.CancelAsync();
        if (reason is null)
        {
            await WaitForAllResponsesAsync();
        }
        else
        {
            _responses.End(new IOException(reason));
        }

        _readyResponses.Writer.TryComplete();
        await writing;
        return reason;
    }

    /// <inheritdoc cref="ConnectionCredentials.CheckEnded"/>
    public bool CheckCredentialsEnded() => _client.Credentials.CheckEnded(_services.Time);

    /// <summary>The client is gone: cancels all waits on its behalf.</summary>
    public void Abandon() => _closed.Cancel();

    private void RecordActivity() => Interlocked.Exchange(ref _lastActivity, _services.Time.GetTimestamp());

    /// <returns>Null when no more requests come, else why the session must end.</returns>
    private async Task<string?> ReadRequestsAsync()
    {
        await Task.Yield();
        while (await _requests.TryBufferAsync(sizeof(int)))
        {
            var size = _requests.ReadFrameSize();
            if (RequestRules.CheckFrameSize(size, MaxRequestBytes) is { } sizeError)
            {
                return sizeError;
            }

            if (!await _requests.TryBufferAsync(sizeof(short)))
            {
                return null;
            }

            var waitsForMemory = RequestRules.WaitsForMemory(size, _requests.PeekApiKey());
            await _requestSlots.WaitAsync();
            await _sessionBudget.AcquireAsync(size);
            var frame = new RequestFrame(
                size, _sessionBudget, _services.Memory, waitsForMemory, isTrusted: !IsLoginPending);
            var started = false;
            try
            {
                _incomingFrame = frame;
                if (!await _requests.FillAsync(frame))
                {
                    return null;
                }

                _incomingFrame = null;
                if (!RequestRules.TryDecodeFrame(
                    frame, _client, _services.Dispatcher, out var context, out var request, out var reason))
                {
                    return reason;
                }

                if (_client.Login?.GetRejectionReason(context.ApiKey) is { } rejectionReason)
                {
                    return rejectionReason;
                }

                started = true;
                await StartRequestAsync(context, request);
                if (HasLoginFailed)
                {
                    // A session gets one attempt at a password. It ends when the response is written.
                    return await _failed.Task;
                }
            }
            finally
            {
                if (!started)
                {
                    frame.Dispose();
                    _requestSlots.Release();
                }
            }
        }

        return null;
    }

    private async ValueTask StartRequestAsync(RequestContext context, IRequestMessage? request)
    {
        if ((ApiKey)context.ApiKey is ApiKey.SaslHandshake or ApiKey.SaslAuthenticate)
        {
            // What the client may send next depends on this response.
            _lastLoginRequest = context;
            await RespondAsync(context, request);
            return;
        }

        // Unless the client is throttled, the handler runs up to its first incomplete await before the next request is
        // read.
        _throttled.StartWhenAllowed(context.ApiKey, (context, request));
    }

    /// <param name="request">Null where ApiVersions is asked for in a version that is not served.</param>
    private async Task RespondAsync(RequestContext context, IRequestMessage? request)
    {
        try
        {
            IResponseMessage? message;
            if (request is null)
            {
                message = _services.Dispatcher.UnsupportedApiVersions();
            }
            else
            {
                message = await _services.Dispatcher.DispatchAsync(context, request);
            }

            if (message is not null && _readyResponses.Writer.TryWrite((context, message)))
            {
                return;
            }

            (message as IDisposable)?.Dispose();
        }
        catch (Exception e)
        {
            _failed.TrySetResult(DescribeFailure(e, context));
        }

        ReleaseRequest(context);
    }

    private void ReleaseRequest(RequestContext context)
    {
        // Release the request's bytes only now, because a response may point into them.
        context.ReleaseBytes();
        RecordActivity();
        _requestSlots.Release();
    }

    private string DescribeFailure(Exception e, RequestContext context)
    {
        switch (e)
        {
            case CloseConnectionException:
                return e.Message;
            case OperationCanceledException when _closed.IsCancellationRequested:
                return "the session has ended";
            default:
                // A handler that throws is a bug: the client must not wait for a response that never comes.
                GatewayLog.HandlerFailed(_services.Log, e, (ApiKey)context.ApiKey, context.ApiVersion);
                return $"the node failed to handle {(ApiKey)context.ApiKey}";
        }
    }

    /// <summary>Acquires all request slots. A request holds its slot until its response is written.</summary>
    private async Task WaitForAllResponsesAsync()
    {
        for (var slot = 0; slot < _services.MaxRequests; slot++)
        {
            await _requestSlots.WaitAsync();
        }
    }

    private async Task WriteResponsesAsync()
    {
        await foreach (var (context, message) in _readyResponses.Reader.ReadAllAsync())
        {
            try
            {
                using (message as IDisposable)
                {
                    await WriteResponseAsync(context, message);
                }

                if (context.CloseReason is { } reason)
                {
                    await _responses.FlushAsync();
                    _failed.TrySetResult(reason);
                }
            }
            catch (Exception e)
            {
                // No response can follow a partial one, so the session ends.
                _responses.End(e);
                var reason = e is IOException ? e.Message : DescribeFailure(e, context);
                _failed.TrySetResult(reason);
            }
            finally
            {
                ReleaseRequest(context);
            }
        }
    }

    private async ValueTask WriteResponseAsync(RequestContext context, IResponseMessage message)
    {
        using var encoded = ResponseWriter.Encode(context, message);
        var size = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(size, encoded.TotalLength);
        await _responses.WriteAsync(size);
        var position = 0;
        foreach (var attachment in encoded.Attachments)
        {
            await _responses.WriteAsync(encoded.Written[position..attachment.Position]);
            position = attachment.Position;
            var sent = 0;
            while (sent < attachment.Source.Length)
            {
                var freeSpace = _responses.Free;
                var destination = freeSpace[..Math.Min(freeSpace.Length, attachment.Source.Length - sent)];
                var read = await RecordsReader.ReadAsync(attachment.Source, sent, destination, _services.OnDiskThread);
                sent += read;
                await _responses.AdvanceAsync(read);
            }
        }

        await _responses.WriteAsync(encoded.Written[position..]);
        // Flush only when no other response is ready, so that ready responses are sent together.
        if (!_readyResponses.Reader.TryPeek(out _))
        {
            await _responses.FlushAsync();
        }
    }
}
