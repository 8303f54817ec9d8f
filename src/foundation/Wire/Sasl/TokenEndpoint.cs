using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Milena.Platform;

namespace Milena.Wire;

/// <summary>
/// Fetches tokens from an identity provider, for a client that has an id and a secret there (OAuth 2.0, client
/// credentials; KIP-768).
/// </summary>
internal sealed class TokenEndpoint(Uri address, string id, string secret, string? scope)
{
    private static readonly HttpClient Http = HttpClientFactory.CreateClient(
        new HttpHandlerOptions(),
        new HttpClientOptions { Timeout = TimeSpan.FromSeconds(30), MaxResponseBytes = 1 << 20 });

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
        var form = new Dictionary<string, string> { ["grant_type"] = "client_credentials" };
        if (scope is not null)
        {
            form["scope"] = scope;
        }

        using var request = new HttpRequestMessage(HttpMethod.Post, address)
        {
            Content = new FormUrlEncodedContent(form),
        };
        request.Headers.Authorization = new AuthenticationHeaderValue(
            "Basic",
            Convert.ToBase64String(
                Encoding.UTF8.GetBytes($"{Uri.EscapeDataString(id)}:{Uri.EscapeDataString(secret)}")));
        try
        {
            using var response = await Http.SendAsync(request, cancellation).ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode)
            {
                throw new IOException($"{address} gives '{id}' no token: status {(int)response.StatusCode}.");
            }

            var json = JsonDocument.Parse(body).RootElement;
            if (json.TryGetProperty("access_token", out var token) && token.GetString() is { Length: > 0 } text)
            {
                return text;
            }

            throw new IOException($"{address} responds without an access_token.");
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or InvalidOperationException)
        {
            throw new IOException($"{address} gives '{id}' no token: {e.Message}", e);
        }
    }
}
