using Duende.IdentityModel.Client;
using Milena.OAuth;
using Milena.Platform;

namespace Milena.Wire;

/// <summary>
/// Fetches tokens from an identity provider, for a client that has an id and a secret there (OAuth 2.0, client
/// credentials; KIP-768).
/// </summary>
internal sealed class TokenEndpoint(Uri address, string id, string secret, string? scope)
{
    private static readonly OAuthClient Provider = new(new HttpHandlerOptions(), TimeSpan.FromSeconds(30));

    /// <param name="login">
    /// The options in <c>sasl.jaas.config</c>, where Kafka had the id and the secret before version 4.1.
    /// </param>
    /// <exception cref="FormatException">A setting is missing.</exception>
    public static TokenEndpoint From(Func<string, string?> setting, Dictionary<string, string> login)
    {
        string GetRequiredSetting(string name, string jaasOption) =>
            setting(name)
            ?? login.GetValueOrDefault(jaasOption) ?? throw new FormatException($"OAUTHBEARER needs {name}.");

        var url = setting("sasl.oauthbearer.token.endpoint.url");
        if (!Uri.TryCreate(url, UriKind.Absolute, out var address) || address.Scheme is not ("http" or "https"))
        {
            throw new FormatException(
                "OAUTHBEARER needs sasl.oauthbearer.token.endpoint.url, an address that begins with https://.");
        }

        return new TokenEndpoint(
            address,
            GetRequiredSetting("sasl.oauthbearer.client.credentials.client.id", "clientId"),
            GetRequiredSetting("sasl.oauthbearer.client.credentials.client.secret", "clientSecret"),
            setting("sasl.oauthbearer.scope") ?? login.GetValueOrDefault("scope"));
    }

    /// <exception cref="IOException">The identity provider returned no token.</exception>
    public async ValueTask<string> GetAsync(CancellationToken cancellation)
    {
        using var request = new ClientCredentialsTokenRequest
        {
            RequestUri = address,
            ClientId = id,
            ClientSecret = secret,
            Scope = scope,
        };
        try
        {
            var response = await Provider.SendAsync(request, cancellation).ConfigureAwait(false);
            if (!response.Http.IsSuccessStatusCode)
            {
                throw new IOException($"{address} gives '{id}' no token: status {(int)response.Http.StatusCode}.");
            }

            return response["access_token"] ?? throw new IOException($"{address} responds without an access_token.");
        }
        catch (OAuthException e)
        {
            throw new IOException($"'{id}' gets no token: {e.Message}", e);
        }
    }
}
