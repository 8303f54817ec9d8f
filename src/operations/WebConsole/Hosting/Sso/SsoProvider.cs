using Microsoft.Extensions.Logging;
using Milena.Operations.Oidc;
using Milena.Platform;
using Milena.Security;
using Milena.Security.Tokens;

namespace Milena.WebConsole.Hosting.Sso;

/// <summary>A validated ID token, with its user and expiry time.</summary>
internal sealed record IdToken(string Text, Principal User, DateTimeOffset ValidUntil);

/// <summary>
/// The console's identity provider. ID tokens pass the same checks as bearer tokens, with the console as their
/// audience.
/// </summary>
internal sealed partial class SsoProvider
{
    private readonly SignedTokens _tokens;
    private readonly ILogger _log;

    public SsoProvider(SsoOptions options, ILogger log)
    {
        var settings = options.Settings;
        _log = log;
        Options = options;
        Clock = new MonotonicClock(options.Time);
        Client = new OidcClient(settings.Issuer, settings.ClientId, settings.ClientSecret);
        var keys = new JsonWebKeys(
            Client.ReadKeysAsync,
            failure => LogNoKeys(failure.Message),
            refresh: TimeSpan.FromHours(1),
            pause: TimeSpan.Zero,
            options.Time);
        _tokens = new SignedTokens(
            keys, options.Claims with { Issuer = settings.Issuer, Audiences = [settings.ClientId] }, options.Time);
    }

    public SsoOptions Options { get; }

    /// <summary>Measures the lengths of all sessions.</summary>
    public MonotonicClock Clock { get; }

    public OidcClient Client { get; }

    /// <exception cref="OidcException">The token is not accepted.</exception>
    public async Task<IdToken> ValidateAsync(string token)
    {
        var result = await _tokens.ValidateAsync(token, CancellationToken.None);
        if (result.Principal is not { } user)
        {
            throw new OidcException(
                $"The ID token is not accepted: {result.Wrong}. Check the claims that the provider gives the client '{Options.Settings.ClientId}'.",
                "invalid_token");
        }

        return new IdToken(token, user, result.ValidUntil);
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "The console logs in at {Issuer}, which must allow the redirect URI {RedirectUri}")]
    public partial void LogStart(string issuer, string redirectUri);

    [LoggerMessage(Level = LogLevel.Information, Message = "The console session of {User} is not renewed: {Reason}")]
    public partial void LogNotRenewed(Principal user, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The refresh token of {User} is not revoked: {Reason}")]
    public partial void LogNotRevoked(Principal user, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The console cannot read the keys for ID tokens: {Reason}")]
    private partial void LogNoKeys(string reason);
}
