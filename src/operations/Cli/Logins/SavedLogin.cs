using System.Buffers.Text;
using Milena.Operations.Oidc;

namespace Milena.Cli.Logins;

/// <summary>
/// The result of <c>milena login</c>: tokens, and the only addresses that get them. Its properties are the format of a
/// file.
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
    private static readonly TimeSpan UnknownLifetime = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Stays the same through renewals, so that a connection to a broker never continues as another user.
    /// </summary>
    public Guid Id { get; init; } = Guid.NewGuid();

    public string Token { get; init; } = "";

    public string? RefreshToken { get; init; }

    public DateTimeOffset RenewAt { get; init; }

    public DateTimeOffset ExpiresAt { get; init; }

    public static string[] BrokersIn(string server) =>
        server.ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The unverified claims of a token; null if it is opaque.</summary>
    public static OidcResponse? ClaimsOf(string? token)
    {
        // A JWT is header.claims.signature.
        if (token?.Split('.') is not [_, var claims, _] || !Base64Url.IsValid(claims))
        {
            return null;
        }

        return OidcResponse.Parse(Base64Url.DecodeFromChars(claims));
    }

    /// <summary>A client may ask any of its bootstrap servers, so all of them must be known.</summary>
    public bool IsFor(string server)
    {
        var bootstrapServers = BrokersIn(server);
        return bootstrapServers.Length > 0 && !bootstrapServers.Except(Brokers).Any();
    }

    public bool IsFor(Uri request) => Services.Any(service => $"{request.GetLeftPart(UriPartial.Path)}/".StartsWith(
        service.AbsoluteUri, StringComparison.Ordinal));

    public OidcClient CreateClient() => new(Issuer, ClientId, ClientSecret);

    /// <exception cref="OidcException">The response lacks the token.</exception>
    public SavedLogin With(OidcResponse tokens, DateTimeOffset now)
    {
        var token = tokens.Required(UsesIdToken ? "id_token" : "access_token");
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

    /// <summary>Without secrets.</summary>
    public override string ToString() => string.Join(',', Brokers);

    /// <summary>
    /// A duration instead of an expiry time, because this machine's clock may differ from the provider's.
    /// </summary>
    private static TimeSpan GetLifetime(OidcResponse? claims, OidcResponse tokens)
    {
        var expiresAt = claims?.Seconds("exp");
        var issuedAt = claims?.Seconds("iat");
        if (expiresAt.HasValue && issuedAt.HasValue)
        {
            return expiresAt.Value - issuedAt.Value;
        }

        return tokens.Seconds("expires_in") ?? UnknownLifetime;
    }
}
