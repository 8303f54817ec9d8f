using Microsoft.IdentityModel.JsonWebTokens;
using Milena.OAuth;
using Milena.Operations.Oidc;

namespace Milena.Cli.Logins;

/// <summary>
/// The result of <c>milena login</c>: the tokens, and the only addresses to which they may be sent. This record is
/// serialized to logins.json, so its properties define the file format.
/// </summary>
/// <param name="Brokers">Each as <c>HOST:PORT</c>.</param>
/// <param name="HasTls">Whether the brokers get the token only over TLS.</param>
/// <param name="Services">The base URLs of the HTTP services, each with a final slash.</param>
/// <param name="Scopes">Null for the default.</param>
internal sealed record SavedLogin(
    string[] Brokers,
    bool HasTls,
    Uri[] Services,
    string Issuer,
    string ClientId,
    string? ClientSecret,
    string? Scopes,
    bool UsesIdToken)
{
    private static readonly TimeSpan DefaultTokenLifetime = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Identifies the login across token renewals. A new login gets a new id, so that an open broker connection never
    /// reauthenticates as a different user.
    /// </summary>
    public Guid Id { get; init; } = Guid.NewGuid();

    public string Token { get; init; } = "";

    public string? RefreshToken { get; init; }

    public DateTimeOffset RenewAt { get; init; }

    public DateTimeOffset ExpiresAt { get; init; }

    public static string[] BrokersIn(string server) =>
        server.ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The unverified claims of a token; null if it is opaque.</summary>
    public static JsonWebToken? ClaimsOf(string? token)
    {
        try
        {
            return new JsonWebToken(token) is { IsEncrypted: false } jwt ? jwt : null;
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            return null;
        }
    }

    /// <summary>
    /// Whether the login covers all given bootstrap servers. The client may send the token to any of them.
    /// </summary>
    public bool IsFor(string server)
    {
        var bootstrapServers = BrokersIn(server);
        return bootstrapServers.Length > 0 && !bootstrapServers.Except(Brokers).Any();
    }

    public bool IsFor(Uri request) => Services.Any(service => $"{request.GetLeftPart(UriPartial.Path)}/".StartsWith(
        service.AbsoluteUri, StringComparison.Ordinal));

    public OidcClient CreateClient() => new(Issuer, ClientId, ClientSecret);

    /// <exception cref="OidcException">The response lacks the token.</exception>
    public SavedLogin With(OAuthResponse tokens, DateTimeOffset now)
    {
        var token = OidcClient.GetRequired(tokens, UsesIdToken ? "id_token" : "access_token");
        var claims = UsesIdToken ? ClaimsOf(token) : null;
        var lifetime = GetLifetime(claims, tokens);
        return this with
        {
            Token = token,
            RefreshToken = tokens["refresh_token"] ?? RefreshToken,
            RenewAt = now + (lifetime / 2),
            ExpiresAt = now + lifetime,
        };
    }

    /// <summary>Returns only the broker addresses, so that tokens and secrets are never printed.</summary>
    public override string ToString() => string.Join(',', Brokers);

    /// <summary>
    /// Returns the token's lifetime. Its absolute expiry time is not used, because the local clock may differ from the
    /// provider's.
    /// </summary>
    private static TimeSpan GetLifetime(JsonWebToken? claims, OAuthResponse tokens)
    {
        if (claims is not null
            && claims.TryGetPayloadValue<long>("exp", out var expiresAt)
            && claims.TryGetPayloadValue<long>("iat", out var issuedAt))
        {
            return TimeSpan.FromSeconds(expiresAt - issuedAt);
        }

        return tokens.GetSeconds("expires_in") ?? DefaultTokenLifetime;
    }
}
