using Milena.Http;
using Milena.Security;
using Milena.Security.Tokens;

namespace Milena.WebConsole;

/// <summary>The settings of the console's OpenID Connect client.</summary>
/// <param name="Url">The console's address in browsers, which may be that of a reverse proxy. It has no path.</param>
/// <param name="ClientSecret">Null for a public client.</param>
/// <param name="Scopes">Space-separated scopes; null for the standard scopes that the provider supports.</param>
/// <param name="RenewalInterval">The longest time between two renewals of a session that is in use.</param>
public sealed record SsoSettings(
    Uri Url, string Issuer, string ClientId, string? ClientSecret, string? Scopes, TimeSpan RenewalInterval)
{
    public const int DefaultMaxSessionMs = 43_200_000;

    /// <summary>
    /// The maximum session length. Needed because providers accept offline refresh tokens for months.
    /// </summary>
    public TimeSpan MaxSession { get; init; } = TimeSpan.FromMilliseconds(DefaultMaxSessionMs);

    /// <summary>Overridden to omit the client secret.</summary>
    public override string ToString() => $"{ClientId} at {Issuer}";
}

/// <summary>What single sign-on needs from the node.</summary>
/// <param name="Claims">The rules for bearer tokens, so that a user has the same name and groups everywhere.</param>
/// <param name="CallerOf">Creates the HTTP caller for a user, with the node's authorizer.</param>
/// <param name="ReportFailure">Logs and audits a failed login, from the client's address and the reason.</param>
public sealed record SsoOptions(
    SsoSettings Settings,
    TokenRules Claims,
    Func<Requester, HttpCaller> CallerOf,
    Action<string, string> ReportFailure,
    TimeProvider Time);
