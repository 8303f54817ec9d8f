using System.Net.Sockets;
using System.Security.Authentication;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;
using Milena.Security.Auditing;

namespace Milena.Network;

/// <summary>
/// One client connection: takes frames off the socket, starts each request in order, and writes the responses in that
/// same order. A request waits for the responses to those before it, unless the dispatcher lets them overlap.
/// </summary>
/// <remarks>Anything malformed closes the connection with a logged reason; no other connection notices.</remarks>
internal sealed class KafkaConnection : IDisposable
{
    private readonly IClientSocket _socket;
    private readonly ClientConnection _client;
    private readonly IRequestDispatcher _dispatcher;
    private readonly NetworkSettings _settings;
    private readonly ByteBudget _processBudget;
    private readonly ByteBudget _connectionBudget;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly RequestReader _requests;
    private readonly Channel<PendingResponse> _responses;
    private readonly CancellationTokenSource _closed = new();
    private readonly TaskCompletionSource _closeRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly RequestSequencer _sequencer;
    private readonly ResponseWriter _writer;
    private readonly long _connectedAt;
    private long _lastActivity;
    private long _receivedAt;
    private volatile bool _isHandshakeDone;
    private int _inFlight;
    private volatile RequestFrame? _incomingFrame;

    public KafkaConnection(
        string id,
        string listenerName,
        IClientSocket socket,
        IRequestDispatcher dispatcher,
        NetworkSettings settings,
        ByteBudget processBudget,
        Func<Action, Task> onDiskThread,
        TimeProvider time,
        ILogger log)
    {
        _socket = socket;
        _dispatcher = dispatcher;
        _settings = settings;
        _processBudget = processBudget;
        _time = time;
        _log = log;
        _client = new ClientConnection(id, listenerName, socket.RemoteAddress, _closed.Token)
        {
            Time = time,
            RemotePort = socket.RemotePort,
        };
        _client.Login = settings.Login is { } login ? new ClientLogin(_client, login, settings.Audit, time) : null;
        _connectionBudget = new ByteBudget(settings.MaxInFlightBytesPerConnection);
        _requests = new RequestReader(_socket.ReceiveAsync, () => _receivedAt = RecordActivity());
        _sequencer = new RequestSequencer(dispatcher);
        _writer = new ResponseWriter(_socket, _client, _sequencer, onDiskThread, _log);
        _responses = Channel.CreateBounded<PendingResponse>(
            new BoundedChannelOptions(settings.MaxInFlightRequests) { SingleReader = true, SingleWriter = true });
        _connectedAt = time.GetTimestamp();
        _isHandshakeDone = socket is not TlsSocket;
        RecordActivity();
    }

    /// <summary>
    /// How long the client has spent on the TLS handshake and login so far; zero once they are done, or if none is
    /// needed.
    /// </summary>
    public TimeSpan UnauthenticatedTime
    {
        get
        {
            var isAuthenticated = _isHandshakeDone && _client.Login is null or { IsDone: true };
            return isAuthenticated ? TimeSpan.Zero : _time.GetElapsedTime(_connectedAt);
        }
    }

    /// <summary>
    /// How long the connection has been silent with no request in progress, or how long the client has read nothing of
    /// a response.
    /// </summary>
    public TimeSpan IdleTime => Volatile.Read(ref _inFlight) > 0 ? _socket.Blocked : TimeSinceActivity;

    /// <summary>How long the client has sent nothing in the middle of a request.</summary>
    public TimeSpan StalledRequestTime =>
        _incomingFrame is { IsWaitingForMemory: false } ? TimeSinceActivity : TimeSpan.Zero;

    /// <summary>Requests that were started and not served yet.</summary>
    public int PendingRequestCount => Volatile.Read(ref _inFlight);

    /// <summary>The API of the oldest pending request. All later responses wait for it.</summary>
    public ApiKey OldestApiKey => _writer.AwaitedApiKey;

    private TimeSpan TimeSinceActivity => _time.GetElapsedTime(Interlocked.Read(ref _lastActivity));

    /// <summary>Closes the connection for a routine reason, which is logged only at debug level.</summary>
    public void Close(string reason) => Close(reason, LogLevel.Debug);

    /// <summary>Closes the connection if its credentials have ended. Called on a timer.</summary>
    public void CheckCredentials()
    {
        try
        {
            if (!_closeRequested.Task.IsCompleted && _client.Credentials.CheckEnded(_time))
            {
                Close(ConnectionCredentials.EndReason, LogLevel.Information);
            }
        }
        catch (Exception e)
        {
            // An exception on a timer would end the process.
            NetworkLog.ConnectionFailed(_log, e, _client.Id, _client.RemoteAddress);
            Close("its credentials cannot be checked");
        }
    }

    /// <summary>Runs until either side closes; returns when every started request is served or given up.</summary>
    public async Task RunAsync()
    {
        var writing = _writer.RunAsync(_responses.Reader, CompleteRequest);
        try
        {
            var closeReason = await PerformTlsHandshakeAsync();
            if (closeReason is null)
            {
                closeReason = await ReadRequestsAsync();
            }

            if (closeReason is not null)
            {
                Close(closeReason, LogLevel.Warning);
            }
        }
        catch (Exception e) when (e is SocketException or IOException or ObjectDisposedException)
        {
            NetworkLog.Lost(_log, _client.Id, _client.RemoteAddress, e.Message);
        }
        finally
        {
            await _closed.CancelAsync();
            _responses.Writer.TryComplete();
            await writing;
        }
    }

    /// <summary>Closes the socket; to be called once <see cref="RunAsync"/> has returned.</summary>
    public void Dispose()
    {
        _socket.Dispose();
        _closed.Dispose();
    }

    public void Close(string reason, LogLevel level)
    {
        NetworkLog.Closing(_log, level, _client.Id, _client.RemoteAddress, reason);
        _socket.Shutdown();
        _closeRequested.TrySetResult();
    }

    /// <summary>Delays a request while its client is throttled for exceeding a quota.</summary>
    private async ValueTask WaitWhileThrottledAsync()
    {
        var remaining = _client.Throttle.GetTimeLeft();
        while (remaining > TimeSpan.Zero && !_closeRequested.Task.IsCompleted)
        {
            await _closeRequested.Task.WaitAsync(remaining, _time)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            remaining = _client.Throttle.GetTimeLeft();
            // The pause is reported as throttle time, not as time in the queue.
            _receivedAt = RecordActivity();
        }
    }

    /// <summary>Sets up TLS, where the listener has it.</summary>
    /// <returns>Null when requests may come, else why the connection must be closed.</returns>
    private async Task<string?> PerformTlsHandshakeAsync()
    {
        if (_socket is TlsSocket tls)
        {
            try
            {
                var certificate = await tls.OpenAsync(_settings.Tls!, _closed.Token);
                _client.Credentials.SetCertificate(CertificateCredential.Of(certificate));
                if (certificate is not null && _client.Login is null)
                {
                    if (_settings.Tls!.PrincipalOf(certificate) is not { } principal)
                    {
                        return AuditRejectedCertificate(
                            $"no rule in ssl.principal.mapping.rules makes a user's name of its certificate ({certificate.Subject})");
                    }

                    _client.SetPrincipal(principal);
                    if (_settings.External is { } external)
                    {
                        _client.CertificateLogin = new CertificateLogin(_client, external, _settings.Audit);
                    }
                }
            }
            catch (InvalidCredentialException e)
            {
                return AuditRejectedCertificate(e.Message);
            }
            catch (AuthenticationException e)
            {
                return e.Message;
            }
        }

        _isHandshakeDone = true;
        return null;
    }

    private string AuditRejectedCertificate(string reason)
    {
        _settings.Audit?.Add(
            new AuditEvent.FailedLogin(
                _settings.Audit.Now, AuditTrail.KafkaLogin, _client.RemoteAddress, "SSL", reason));
        return reason;
    }

    /// <returns>
    /// Null if the client closed the connection or no longer takes responses; otherwise why the connection must be
    /// closed.
    /// </returns>
    private async Task<string?> ReadRequestsAsync()
    {
        while (await _requests.TryBufferAsync(sizeof(int)))
        {
            var size = _requests.ReadFrameSize();
            var pendingLogin = _client.Login is { IsDone: false } login ? login : null;
            if (pendingLogin is { TakesBareTokens: true })
            {
                var loginError = await HandleBareSaslTokenAsync(size, pendingLogin);
                if (loginError is not null)
                {
                    return loginError;
                }

                continue;
            }

            if (RequestRules.CheckFrameSize(size, GetMaxRequestBytes(pendingLogin)) is { } sizeError)
            {
                return sizeError;
            }

            if (!await _requests.TryBufferAsync(sizeof(short)))
            {
                return null;
            }

            if (_client.Throttle.WasPaused)
            {
                // Wait before the request takes memory that other clients need.
                await WaitWhileThrottledAsync();
            }

            var waitsForMemory = !_settings.IsForBrokers && RequestRules.WaitsForMemory(size, _requests.PeekApiKey());
            await _connectionBudget.AcquireAsync(size);
            var frame = new RequestFrame(
                size, _connectionBudget, _processBudget, waitsForMemory, isTrusted: pendingLogin is null);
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
                    frame, _client, _dispatcher, out var context, out var request, out var reason))
                {
                    return reason;
                }

                if (_client.Login?.GetRejectionReason(context.ApiKey) is { } rejectionReason)
                {
                    return rejectionReason;
                }

                if (context.ApiKey != (short)ApiKey.Fetch)
                {
                    _client.WakeUp();
                }

                await _sequencer.StartAsync(context.ApiKey);
                if (_client.Throttle.WasPaused)
                {
                    // An earlier request may have exceeded a quota while this one waited for its turn.
                    await WaitWhileThrottledAsync();
                }

                var response = StartRequest(context, request);
                started = true;
                if (pendingLogin is null)
                {
                    await _responses.Writer.WriteAsync(new PendingResponse(context, response));
                }
                else
                {
                    await RespondBeforeLoginAsync(context, response);
                    if (context.CloseReason is not null)
                    {
                        // Ignore later requests: a connection gets one attempt at a password. The failure is logged
                        // with the response.
                        return null;
                    }
                }
            }
            finally
            {
                if (!started)
                {
                    frame.Dispose();
                }
            }
        }

        return null;
    }

    private int GetMaxRequestBytes(ClientLogin? pendingLogin)
    {
        if (pendingLogin is null)
        {
            return _settings.MaxRequestBytes;
        }

        return Math.Min(pendingLogin.MaxRequestBytes, _settings.MaxRequestBytes);
    }

    /// <param name="request">Null for an ApiVersions request of an unsupported version.</param>
    private ValueTask<IResponseMessage?> StartRequest(RequestContext context, IRequestMessage? request)
    {
        context.ReceivedAt = _receivedAt;

        // Count the request before it starts, or the connection could be closed as idle meanwhile.
        var pendingCount = Interlocked.Increment(ref _inFlight);
        context.IsAwaitedAtOnce = pendingCount == 1;
        if (request is null)
        {
            return new ValueTask<IResponseMessage?>(_dispatcher.UnsupportedApiVersions());
        }

        return _dispatcher.DispatchAsync(context, request);
    }

    /// <summary>
    /// Serves a client that has not logged in, and waits: what the client may send next depends on this response.
    /// </summary>
    private async Task RespondBeforeLoginAsync(RequestContext context, ValueTask<IResponseMessage?> response)
    {
        var result = response.AsTask();
        await _responses.Writer.WriteAsync(new PendingResponse(context, new ValueTask<IResponseMessage?>(result)));
        await ((Task)result).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Handles a SASL token that has no Kafka header. Its response has no header either, and a failed login gets no
    /// response.
    /// </summary>
    /// <returns>Why the connection must be closed; null if it stays open.</returns>
    private async Task<string?> HandleBareSaslTokenAsync(int size, ClientLogin login)
    {
        if (size < 0 || size > login.MaxRequestBytes)
        {
            return $"a message of {size} bytes is too long for authentication";
        }

        await _connectionBudget.AcquireAsync(size);
        using var frame = new RequestFrame(size, _connectionBudget, _processBudget, waits: false, isTrusted: false);
        if (!await _requests.FillAsync(frame))
        {
            return null;
        }

        var context = new RequestContext(
            _client, (short)ApiKey.SaslAuthenticate, ClientLogin.BareVersion, correlationId: 0, clientId: null);
        var response = await login.ContinueAsync(context, frame.Bytes);
        if (response.ErrorCode != ErrorCode.None)
        {
            return context.CloseReason;
        }

        await _sequencer.StartAsync(context.ApiKey);
        Interlocked.Increment(ref _inFlight);
        await _responses.Writer.WriteAsync(
            new PendingResponse(context, ValueTask.FromResult<IResponseMessage?>(response)));
        return null;
    }

    /// <returns>The current timestamp, which request metrics reuse to avoid reading the clock again.</returns>
    private long RecordActivity()
    {
        var now = _time.GetTimestamp();
        Interlocked.Exchange(ref _lastActivity, now);
        return now;
    }

    private void CompleteRequest(PendingResponse response)
    {
        response.Context.ReleaseBytes();
        Interlocked.Decrement(ref _inFlight);
        var now = RecordActivity();
        response.Context.Meter?.Add(response.Context, now);
    }
}

/// <summary>A request that was started, in the order of its connection.</summary>
internal readonly record struct PendingResponse(RequestContext Context, ValueTask<IResponseMessage?> Response);
