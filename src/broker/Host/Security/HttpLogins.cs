using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Host.Child;
using Milena.Http;
using Milena.Network;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Security.Authentication;
using Milena.Security.Tokens;

namespace Milena.Host;

/// <summary>
/// Authenticates callers of the node's HTTP services: the same users as on its Kafka listeners, and its own services.
/// </summary>
/// <param name="passwords">Null if Basic authentication is disabled.</param>
/// <param name="tokens">Null if Bearer authentication is disabled.</param>
/// <param name="failureDelay">
/// The delay before a failed login gets its response (<c>connection.failed.authentication.delay.ms</c>).
/// </param>
internal sealed class HttpLogins(
    IPasswords? passwords,
    ITokens? tokens,
    IAuthorizer authorizer,
    TimeSpan failureDelay,
    TimeProvider time,
    ILogger log) : IHttpLogins
{
    private const string Basic = "Basic";
    private const string Bearer = "Bearer";

    /// <summary>The mechanism name of a certificate login in audit events.</summary>
    public const string CertificateMechanism = "SSL";

    /// <summary>
    /// The authentication scheme of in-process clients. Their tokens are known only inside this process.
    /// </summary>
    private const string InProcessScheme = "Milena";

    private const int TokenBytes = 32;

    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    /// <summary>How often an open request's token is validated again: the issuer may withdraw its key.</summary>
    private static readonly TimeSpan TokenCheckInterval = TimeSpan.FromMinutes(1);

    private static readonly UTF8Encoding StrictUtf8 =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly ConcurrentDictionary<string, Requester> _inProcessTokens = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();
    private long? _reportedAt;
    private int _failures;

    /// <param name="Principal">Null for a failed login.</param>
    /// <param name="Error">Why the login has failed.</param>
    private readonly record struct LoginResult(Principal? Principal, SessionCredential? Credential, string? Error)
    {
        public static LoginResult Accept(Principal principal, SessionCredential credential) =>
            new(principal, credential, Error: null);

        public static LoginResult Reject(string? error) => new(Principal: null, Credential: null, error);
    }

    /// <summary>
    /// Maps a certificate to its user, or to null if no rule matches. Null if certificate logins are disabled.
    /// </summary>
    public Func<X509Certificate2, Principal?>? Certificates { get; init; }

    /// <summary>Records failed logins; null if nothing is audited.</summary>
    public AuditTrail? Audit { get; init; }

    /// <summary>Verifies the tokens of the parent process; null unless this process is a child.</summary>
    public ChildSecret? ParentTokens { get; init; }

    /// <summary>How the log and the audit name the protocol of failed logins.</summary>
    public (string Name, string AuditName) Protocol { get; init; } = ("HTTP", "http");

    public IReadOnlyList<string> Challenges { get; } =
        [.. ListChallenges(acceptsPasswords: passwords is not null, acceptsTokens: tokens is not null)];

    /// <summary>
    /// Issues a token with which an in-process client acts as a user or a service. It is valid until it is revoked.
    /// </summary>
    /// <returns>The value for the client's <c>Authorization</c> header.</returns>
    public string IssueToken(Requester requester)
    {
        var token = Convert.ToHexString(RandomNumberGenerator.GetBytes(TokenBytes));
        _inProcessTokens[token] = requester;
        return $"{InProcessScheme} {token}";
    }

    /// <param name="authorization">A value that <see cref="IssueToken"/> returned.</param>
    public void RevokeToken(string authorization) =>
        _inProcessTokens.TryRemove(authorization[(InProcessScheme.Length + 1)..], out _);

    public async ValueTask<HttpCaller?> LogInAsync(
        string? authorization, X509Certificate2? certificate, string host, CancellationToken cancellation)
    {
        var (scheme, value) = SplitAuthorization(authorization);
        if (FindOwnRequester(scheme, value) is { } requester)
        {
            // Services are not authorized again: they send only requests that their own clients are allowed to make.
            var isService = requester.Principal.Type == Principal.ServiceType;
            var callerAuthorizer = isService ? AllowAllAuthorizer.Instance : authorizer;
            return new HttpCaller(requester.Principal, requester.Host, callerAuthorizer);
        }

        var acceptsOnlyCertificates = Certificates is not null && passwords is null && tokens is null;
        if (authorization is null && certificate is null && acceptsOnlyCertificates)
        {
            // As at a Kafka listener, a client certificate is optional.
            return new HttpCaller(Principal.Anonymous, host, authorizer);
        }

        var hasUsableCertificate = certificate is not null && Certificates is not null;
        if (authorization is null && !hasUsableCertificate)
        {
            // No credentials: the client gets a challenge. Browsers send their first request this way.
            return null;
        }

        // A connection carries many requests, so its certificate may have ended since the handshake.
        var ofCertificate = CertificateCredential.Of(certificate);
        if (!ofCertificate.IsValid)
        {
            await RejectAsync(host, CertificateMechanism, "its certificate is no longer valid", cancellation);
            return null;
        }

        LoginResult login;
        if (authorization is null)
        {
            login = AuthenticateCertificate(certificate!);
        }
        else
        {
            login = await AuthenticateHeaderAsync(scheme, value, cancellation);
        }

        if (login.Principal is { } principal)
        {
            return new HttpCaller(principal, host, authorizer) { Credential = ofCertificate.And(login.Credential!) };
        }

        var mechanism = authorization is null ? CertificateMechanism : GetMechanismName(scheme);
        await RejectAsync(host, mechanism, login.Error!, cancellation);
        return null;
    }

    /// <summary>Like <see cref="Reject"/>, and waits so that passwords cannot be guessed quickly.</summary>
    public async Task RejectAsync(string host, string mechanism, string reason, CancellationToken cancellation)
    {
        Reject(host, mechanism, reason);
        await Task.Delay(failureDelay, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Audits and logs a failed login, from a request or from the TLS handshake.</summary>
    public void Reject(string host, string mechanism, string reason)
    {
        Audit?.Add(
            new AuditEvent.FailedLogin(Audit.Now, $"{Protocol.AuditName}.Authentication", host, mechanism, reason));
        LogFailure(host, reason);
    }

    private static IEnumerable<string> ListChallenges(bool acceptsPasswords, bool acceptsTokens)
    {
        if (acceptsPasswords)
        {
            yield return $"{Basic} realm=\"Milena\", charset=\"UTF-8\"";
        }

        if (acceptsTokens)
        {
            yield return $"{Bearer} realm=\"Milena\"";
        }
    }

    private static (string Scheme, string Value) SplitAuthorization(string? authorization)
    {
        if (authorization?.Split(' ', 2, StringSplitOptions.TrimEntries) is [var scheme, var value])
        {
            return (scheme, value);
        }

        return ("", "");
    }

    private static string GetMechanismName(string scheme) =>
        Array.Find([Basic, Bearer], known => known.Equals(scheme, StringComparison.OrdinalIgnoreCase)) ?? "unknown";

    /// <returns>Null unless this node has issued the token.</returns>
    private Requester? FindOwnRequester(string scheme, string token) => scheme switch
    {
        InProcessScheme => _inProcessTokens.GetValueOrDefault(token),
        ChildSecret.Scheme => ParentTokens?.FindRequester(token),
        _ => null,
    };

    private LoginResult AuthenticateCertificate(X509Certificate2 certificate)
    {
        if (Certificates!(certificate) is not { } user)
        {
            return LoginResult.Reject(
                $"no rule in ssl.principal.mapping.rules makes a user's name of its certificate ({certificate.Subject})");
        }

        return LoginResult.Accept(user, SessionCredential.Permanent);
    }

    private async ValueTask<LoginResult> AuthenticateHeaderAsync(
        string scheme, string value, CancellationToken cancellation)
    {
        if (passwords is not null && scheme.Equals(Basic, StringComparison.OrdinalIgnoreCase))
        {
            return await AuthenticateBasicAsync(passwords, value, cancellation);
        }

        if (tokens is not null && scheme.Equals(Bearer, StringComparison.OrdinalIgnoreCase))
        {
            return await AuthenticateBearerAsync(tokens, value, cancellation);
        }

        return LoginResult.Reject("it does not authenticate by a scheme of milena.http.authentication");
    }

    private static async ValueTask<LoginResult> AuthenticateBasicAsync(
        IPasswords passwords, string value, CancellationToken cancellation)
    {
        if (!TryParseBasicCredentials(value, out var user, out var password))
        {
            return LoginResult.Reject(
                "its Basic credentials cannot be read: they are a name, a colon and a password in UTF-8 and Base64");
        }

        if (await passwords.VerifyAsync(user, password, cancellation) is not { } credential)
        {
            return LoginResult.Reject("wrong password or unknown user");
        }

        return LoginResult.Accept(Principal.User(user), credential);
    }

    private async ValueTask<LoginResult> AuthenticateBearerAsync(
        ITokens tokens, string value, CancellationToken cancellation)
    {
        if (value.Length > LoginLimits.MessageBytes)
        {
            return LoginResult.Reject("the token is too long");
        }

        var result = await tokens.ValidateAsync(value, cancellation);
        if (result.Principal is not { } principal)
        {
            return LoginResult.Reject(result.Wrong);
        }

        var acceptance = SessionCredential.Rechecked(
            async () => (await tokens.ValidateAsync(value, CancellationToken.None)).Principal == principal,
            TokenCheckInterval,
            time);
        return LoginResult.Accept(principal, SessionCredential.Until(result.ValidUntil, time).And(acceptance));
    }

    private static bool TryParseBasicCredentials(
        string value, [NotNullWhen(true)] out string? user, [NotNullWhen(true)] out string? password)
    {
        user = null;
        password = null;
        var bytes = new byte[value.Length];
        if (!Convert.TryFromBase64String(value, bytes, out var length))
        {
            return false;
        }

        try
        {
            // A password may have colons.
            var parts = StrictUtf8.GetString(bytes, 0, length).Split(':', 2);
            if (parts is not [{ Length: > 0 } name, { Length: > 0 } secret])
            {
                return false;
            }

            user = name;
            password = secret;
            return true;
        }
        catch (DecoderFallbackException)
        {
            return false;
        }
    }

    /// <summary>Logs failed logins, at most once a minute.</summary>
    private void LogFailure(string host, string reason)
    {
        lock (_gate)
        {
            _failures++;
            if (_reportedAt is { } reported && time.GetElapsedTime(reported) < LogInterval)
            {
                return;
            }

            NodeLog.HttpLoginFailed(log, Protocol.Name, host, reason, _failures);
            _reportedAt = time.GetTimestamp();
            _failures = 0;
        }
    }
}
