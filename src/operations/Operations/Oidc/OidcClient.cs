using System.Net;
using Duende.IdentityModel.Client;
using Milena.OAuth;
using Milena.Platform;

namespace Milena.Operations.Oidc;

/// <summary>
/// A client for an OpenID Connect provider. Thread-safe. Failures are thrown as
/// <see cref="OidcException"/>s.
/// </summary>
/// <param name="secret">Null for a public client.</param>
internal sealed class OidcClient(string issuer, string clientId, string? secret)
{
    private static readonly OAuthClient Provider = new(new HttpHandlerOptions(), ResponseTimeout.FromSeconds(10));

    private volatile OAuthResponse? _discovery;

    /// <summary>
    /// Returns the standard scopes that the provider advertises. A fixed list would not work: Google rejects
    /// <c>offline_access</c>, while Entra ID and Okta issue no refresh token without it.
    /// </summary>
    public static string DefaultScopes(OAuthResponse discovery)
    {
        string[] wanted = ["profile", "email", "offline_access"];
        var supported = wanted.Where(scope => discovery.Lists("scopes_supported", scope));
        return string.Join(' ', supported.Prepend("openid"));
    }

    /// <exception cref="OidcException">The member is missing.</exception>
    public static string GetRequired(OAuthResponse response, string name) =>
        response[name] ?? throw new OidcException($"The identity provider's response has no {name}.");

    /// <summary>Reads the discovery document again.</summary>
    public async Task<OAuthResponse> DiscoverAsync(CancellationToken cancellation)
    {
        var discovery = await GetAsync($"{issuer.TrimEnd('/')}/.well-known/openid-configuration", cancellation);
        if (GetRequired(discovery, "issuer") != issuer)
        {
            throw new OidcException(
                $"The identity provider's issuer is '{discovery["issuer"]}', not '{issuer}'. The two must match exactly.");
        }

        _discovery = discovery;
        return discovery;
    }

    /// <param name="name">A member of the discovery document, such as <c>token_endpoint</c>.</param>
    /// <returns>Null if the provider has no such endpoint.</returns>
    public async Task<string?> FindEndpointAsync(string name, CancellationToken cancellation) =>
        (_discovery ?? await DiscoverAsync(cancellation))[name];

    /// <returns>The signing keys, as a JSON Web Key Set.</returns>
    public async Task<string> ReadKeysAsync(CancellationToken cancellation) =>
        (await GetAsync(await GetRequiredEndpointAsync("jwks_uri", cancellation), cancellation)).Body;

    /// <remarks>
    /// The request is not cancellable, because the provider may rotate the refresh token and the new one would be lost.
    /// </remarks>
    public Task<OAuthResponse> RefreshAsync(string refreshToken) =>
        PostAsync("token_endpoint", new RefreshTokenRequest { RefreshToken = refreshToken }, CancellationToken.None);

    /// <summary>Revokes a refresh token (RFC 7009), if the provider can do that.</summary>
    public async Task RevokeAsync(string? refreshToken)
    {
        const string Endpoint = "revocation_endpoint";
        if (!string.IsNullOrWhiteSpace(refreshToken)
            && await FindEndpointAsync(Endpoint, CancellationToken.None) is not null)
        {
            var request = new TokenRevocationRequest { Token = refreshToken, TokenTypeHint = "refresh_token" };
            await PostAsync(Endpoint, request, CancellationToken.None);
        }
    }

    /// <summary>Sends a request with the client's credentials to an endpoint of the discovery document.</summary>
    public async Task<OAuthResponse> PostAsync(string endpoint, ProtocolRequest request, CancellationToken cancellation)
    {
        request.ClientId = clientId;
        request.ClientSecret = secret;
        request.ClientCredentialStyle = ClientCredentialStyle.PostBody;
        var url = await GetRequiredEndpointAsync(endpoint, cancellation);
        var response = await SendAsync(url, request, cancellation);
        if (!IsTemporaryFailure(response) && response["error"] is { } error)
        {
            throw new OidcException(response.Hide(Explain(error, response["error_description"])), error);
        }

        return RequireResult(url, response);
    }

    /// <summary>Builds a message for an OAuth error, with a hint about its usual cause.</summary>
    public string Explain(string error, string? description)
    {
        var advice = error switch
        {
            "invalid_client" or "unauthorized_client" =>
                $" Check the id, the secret and the allowed flows of the client '{clientId}'.",
            "invalid_scope" => $" Check the scopes that the client '{clientId}' may request.",
            _ => "",
        };
        var detail = description is null ? "" : $": {description.TrimEnd('.')}";
        return Hide($"The identity provider responds with {error}{detail}.{advice}");
    }

    /// <summary>
    /// Redacts the client secret and the given secrets from a text, because providers quote requests in their errors.
    /// </summary>
    public string Hide(string text, params string?[] secrets)
    {
        var redactor = new Redactor();
        Array.ForEach([secret, .. secrets], redactor.Add);
        return redactor.Hide(text);
    }

    private static bool IsTemporaryFailure(OAuthResponse response) =>
        response.Http.StatusCode is HttpStatusCode.TooManyRequests or >= HttpStatusCode.InternalServerError;

    private async Task<string> GetRequiredEndpointAsync(string name, CancellationToken cancellation) =>
        await FindEndpointAsync(name, cancellation)
        ?? throw new OidcException($"The identity provider {issuer} has no {name}.");

    private async Task<OAuthResponse> GetAsync(string url, CancellationToken cancellation) =>
        RequireResult(url, await SendAsync(url, new ProtocolRequest(), cancellation));

    private async Task<OAuthResponse> SendAsync(string url, ProtocolRequest request, CancellationToken cancellation)
    {
        if (!OidcUrls.IsSecure(url))
        {
            throw new OidcException($"The identity provider's address must begin with https://, unlike '{Hide(url)}'.");
        }

        request.RequestUri = new Uri(url);
        try
        {
            return await Provider.SendAsync(request, cancellation);
        }
        catch (OAuthException e)
        {
            throw new OidcException($"The identity provider {e.Message}");
        }
    }

    private OAuthResponse RequireResult(string url, OAuthResponse response)
    {
        // A revocation succeeds with an empty body.
        if (response.Http.IsSuccessStatusCode && (response.IsJsonObject || response.Body.Length == 0))
        {
            return response;
        }

        var advice = IsTemporaryFailure(response) ? "Try again later." : "Check the issuer's URL.";
        throw new OidcException(
            $"The identity provider gives no result at {Hide(url)} (status {(int)response.Http.StatusCode}). {advice}");
    }
}
