using System.Net;
using Milena.Platform;

namespace Milena.Operations.Oidc;

/// <summary>
/// A client for an OpenID Connect provider. Thread-safe. Failures are thrown as
/// <see cref="OidcException"/>s.
/// </summary>
/// <param name="secret">Null for a public client.</param>
public sealed class OidcClient(string issuer, string clientId, string? secret)
{
    /// <summary>Does not follow redirects, which would send a request's secrets to another address.</summary>
    private static readonly HttpClient Http = HttpClientFactory.CreateClient(
        new HttpHandlerOptions { FollowsRedirects = false, KeepsCookies = false },
        new HttpClientOptions { Timeout = ResponseTimeout.FromSeconds(10), MaxResponseBytes = 1 << 20 });

    private volatile OidcResponse? _discovery;

    /// <summary>Whether secrets may go to a URL: it has TLS, or is on this machine.</summary>
    public static bool IsSecure(string url) =>
        Uri.TryCreate(url, UriKind.Absolute, out var parsed)
        && parsed is { Scheme: "https" } or { Scheme: "http", IsLoopback: true };

    /// <summary>
    /// Returns the standard scopes that the provider advertises. A fixed list would not work: Google rejects
    /// <c>offline_access</c>, while Entra ID and Okta issue no refresh token without it.
    /// </summary>
    public static string DefaultScopes(OidcResponse discovery)
    {
        string[] wanted = ["profile", "email", "offline_access"];
        var supported = wanted.Where(scope => discovery.Lists("scopes_supported", scope));
        return string.Join(' ', supported.Prepend("openid"));
    }

    /// <summary>Reads the discovery document again.</summary>
    public async Task<OidcResponse> DiscoverAsync(CancellationToken cancellation)
    {
        var discovery =
            await SendAsync($"{issuer.TrimEnd('/')}/.well-known/openid-configuration", form: null, cancellation);
        if (discovery.Required("issuer") != issuer)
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
        (await SendAsync(await GetRequiredEndpointAsync("jwks_uri", cancellation), form: null, cancellation))
            .ToString();

    /// <remarks>
    /// The request is not cancellable, because the provider may rotate the refresh token and the new one would be lost.
    /// </remarks>
    public Task<OidcResponse> RefreshAsync(string refreshToken) =>
        PostAsync(
            "token_endpoint",
            new() { ["grant_type"] = "refresh_token", ["refresh_token"] = refreshToken },
            CancellationToken.None);

    /// <summary>Revokes a refresh token (RFC 7009), if the provider can do that.</summary>
    public async Task RevokeAsync(string? refreshToken)
    {
        const string Endpoint = "revocation_endpoint";
        if (refreshToken is not null && await FindEndpointAsync(Endpoint, CancellationToken.None) is not null)
        {
            await PostAsync(
                Endpoint,
                new() { ["token"] = refreshToken, ["token_type_hint"] = "refresh_token" },
                CancellationToken.None);
        }
    }

    /// <summary>Sends a form with the client's credentials to an endpoint of the discovery document.</summary>
    public async Task<OidcResponse> PostAsync(
        string endpoint, Dictionary<string, string> form, CancellationToken cancellation)
    {
        var authenticated = new Dictionary<string, string>(form) { ["client_id"] = clientId };
        if (secret is not null)
        {
            authenticated["client_secret"] = secret;
        }

        return await SendAsync(await GetRequiredEndpointAsync(endpoint, cancellation), authenticated, cancellation);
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

    private async Task<string> GetRequiredEndpointAsync(string name, CancellationToken cancellation) =>
        await FindEndpointAsync(name, cancellation)
        ?? throw new OidcException($"The identity provider {issuer} has no {name}.");

    private async Task<OidcResponse> SendAsync(
        string url, Dictionary<string, string>? form, CancellationToken cancellation)
    {
        if (!IsSecure(url))
        {
            throw new OidcException($"The identity provider's address must begin with https://, unlike '{Hide(url)}'.");
        }

        try
        {
            using var response = await (form is null
                ? Http.GetAsync(url, cancellation)
                : Http.PostAsync(url, new FormUrlEncodedContent(form), cancellation));
            var bytes = await response.Content.ReadAsByteArrayAsync(cancellation);
            var body = OidcResponse.Parse(bytes is [] ? [.. "{}"u8] : bytes);
            var isTemporary =
                response.StatusCode is HttpStatusCode.TooManyRequests or >= HttpStatusCode.InternalServerError;
            if (form is not null && !isTemporary && body?["error"] is { } error)
            {
                string?[] sent =
                [
                    form.GetValueOrDefault("refresh_token"),
                    form.GetValueOrDefault("token"),
                    form.GetValueOrDefault("device_code"),
                ];
                throw new OidcException(Hide(Explain(error, body["error_description"]), sent), error);
            }

            if (response.IsSuccessStatusCode && body is not null)
            {
                return body;
            }

            var advice = isTemporary ? "Try again later." : "Check the issuer's URL.";
            throw new OidcException(
                $"The identity provider gives no result at {Hide(url)} (status {(int)response.StatusCode}). {advice}");
        }
        catch (Exception e)
            when (e is HttpRequestException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            var reason = e is HttpRequestException
                ? e.GetBaseException().Message.TrimEnd('.')
                : $"no response within {Http.Timeout.TotalSeconds} s";
            throw new OidcException(Hide($"The identity provider {issuer} cannot be reached: {reason}."));
        }
    }
}
