using Milena.Model;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Security.Authentication;

namespace Milena.Network;

/// <summary>
/// The SASL login of one connection: handles the login requests, and decides which other requests are allowed
/// meanwhile.
/// </summary>
/// <remarks>Login requests never overlap: each starts after the previous one was served.</remarks>
public sealed class ClientLogin
{
    /// <summary>The pseudo-version of SaslAuthenticate for tokens and responses that have no Kafka header.</summary>
    internal const short BareVersion = -1;

    /// <summary>The SaslHandshake version after which tokens are sent without a header.</summary>
    private const short BareTokensVersion = 0;

    private const int MaxLoggedChars = 40;

    private readonly ClientConnection _client;
    private readonly LoginSettings _settings;
    private readonly AuditTrail? _audit;
    private readonly TimeProvider _time;
    private OfferedMechanism? _selectedMechanism;
    private IExchange? _exchange;
    private long _loggedInAt;
    private TimeSpan? _lifetime;
    private volatile bool _isDone;
    private volatile bool _isDelegated;
    private volatile bool _takesBareTokens;

    internal ClientLogin(ClientConnection client, LoginSettings settings, AuditTrail? audit, TimeProvider time)
    {
        _client = client;
        _settings = settings;
        _audit = audit;
        _time = time;
    }

    /// <summary>Whether the client has logged in. Stays true during reauthentication.</summary>
    public bool IsDone => _isDone;

    /// <summary>Whether the client has logged in with a delegation token.</summary>
    public bool IsDelegated => _isDelegated;

    internal int MaxRequestBytes => _settings.MaxRequestBytes;

    /// <summary>
    /// Whether the client's next frame is a SASL token without a header, as after version 0 of the handshake.
    /// </summary>
    internal bool TakesBareTokens => _takesBareTokens;

    /// <returns>Null for a request that the client may send now, else why the connection must be closed.</returns>
    internal string? GetRejectionReason(short apiKey)
    {
        if ((ApiKey)apiKey is ApiKey.ApiVersions or ApiKey.SaslHandshake or ApiKey.SaslAuthenticate)
        {
            return null;
        }

        if (!_isDone)
        {
            return $"it asks for {(ApiKey)apiKey} without having authenticated: this listener has SASL "
                + "(security.protocol=SASL_SSL or SASL_PLAINTEXT in the client)";
        }

        if (_lifetime is { } lifetime && _time.GetElapsedTime(_loggedInAt) >= lifetime)
        {
            return "its session has expired, and it has not reauthenticated";
        }

        return null;
    }

    /// <summary>Begins a login by the mechanism that the client names.</summary>
    public SaslHandshakeResponse Begin(RequestContext context, SaslHandshakeRequest request)
    {
        var response = new SaslHandshakeResponse
        {
            Mechanisms = [.. _settings.Mechanisms.Select(mechanism => mechanism.Mechanism.Name)],
        };
        if (_isDone && _lifetime is null)
        {
            response.ErrorCode = ErrorCode.IllegalSaslState;
            return response;
        }

        _selectedMechanism = _settings.Mechanisms.FirstOrDefault(
            mechanism => mechanism.Mechanism.Name == request.Mechanism);
        _exchange = _selectedMechanism?.Mechanism.Begin(new ClientOrigin(_client.ListenerName, _client.RemoteAddress));
        if (_exchange is null)
        {
            response.ErrorCode = ErrorCode.UnsupportedSaslMechanism;
            context.CloseReason =
                $"it wants to authenticate by '{SanitizeForLog(request.Mechanism)}', and sasl.enabled.mechanisms has {string.Join(", ", response.Mechanisms)}";
        }

        _takesBareTokens = _exchange is not null && context.ApiVersion == BareTokensVersion;
        return response;
    }

    /// <summary>Processes the client's next SASL message.</summary>
    public async ValueTask<SaslAuthenticateResponse> ContinueAsync(RequestContext context, ReadOnlyMemory<byte> message)
    {
        if (_exchange is null)
        {
            return new SaslAuthenticateResponse
            {
                ErrorCode = ErrorCode.IllegalSaslState,
                ErrorMessage = "SaslHandshake has to come first.",
            };
        }

        return await _exchange.NextAsync(message, _client.Closed) switch
        {
            ExchangeStep.Challenge challenge => new SaslAuthenticateResponse { AuthBytes = challenge.Bytes },
            ExchangeStep.Accepted accepted
                when _isDone && !Principal.ByName.Equals(accepted.Principal, _client.Principal) =>
                await RejectLoginAsync(
                    context,
                    $"it was {_client.Principal} and reauthenticated as {accepted.Principal}",
                    "A connection cannot change its user."),
            ExchangeStep.Accepted accepted when accepted.ValidUntil <= _time.GetUtcNow() =>
                await RejectLoginAsync(context, "its token has expired", "The token has expired."),
            ExchangeStep.Accepted { Credential.IsValid: false } => await RejectLoginAsync(
                context, "its credential has ended during the login", "The credential is no longer valid."),
            ExchangeStep.Accepted accepted =>
                new SaslAuthenticateResponse { AuthBytes = accepted.Bytes, SessionLifetimeMs = StartSession(accepted) },
            ExchangeStep.Rejected rejected => await RejectLoginAsync(context, rejected.Reason, rejected.Response),
        };
    }

    /// <returns>The session's lifetime in ms; 0 if unlimited.</returns>
    private long StartSession(ExchangeStep.Accepted accepted)
    {
        // The client schedules its reauthentication from the lifetime in the response. Use monotonic time, so that a
        // later change of the system clock does not move the expiry.
        _loggedInAt = _time.GetTimestamp();
        _lifetime = accepted.ValidUntil - _time.GetUtcNow();
        var maxSession = _selectedMechanism!.MaxSession;
        var exceedsMaxSession = _lifetime is null || _lifetime > maxSession;
        if (maxSession > TimeSpan.Zero && exceedsMaxSession)
        {
            _lifetime = maxSession;
        }

        _exchange = null;
        _takesBareTokens = false;

        var expiry = accepted.ValidUntil is { } end ? SessionCredential.Until(end, _time) : SessionCredential.Permanent;
        _client.Credentials.SetLogin(expiry.And(accepted.Credential));
        _isDelegated = accepted.IsDelegated;
        _client.SetPrincipal(accepted.Principal, accepted.Host);
        _isDone = true;
        return _lifetime is { } lifetime ? Math.Max(1, (long)lifetime.TotalMilliseconds) : 0;
    }

    /// <summary>
    /// Refuses the login after a delay, which slows down password guessing. The response reveals nothing about users.
    /// </summary>
    private async ValueTask<SaslAuthenticateResponse> RejectLoginAsync(
        RequestContext context, string reason, string response)
    {
        _exchange = null;
        _audit?.Add(
            new AuditEvent.FailedLogin(
                _audit.Now, AuditTrail.KafkaLogin, _client.RemoteAddress, _selectedMechanism!.Mechanism.Name, reason));
        await Task.Delay(_settings.FailureDelay, _time, _client.Closed)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        context.CloseReason = $"its authentication by {_selectedMechanism!.Mechanism.Name} failed: {reason}";
        return new SaslAuthenticateResponse { ErrorCode = ErrorCode.SaslAuthenticationFailed, ErrorMessage = response };
    }

    /// <summary>
    /// Shortens text from a client and replaces control characters, so that it is safe in a log line.
    /// </summary>
    private static string SanitizeForLog(string name)
    {
        var printable = name.Take(MaxLoggedChars).Select(letter => char.IsControl(letter) ? '?' : letter);
        return new string(printable.ToArray());
    }
}
