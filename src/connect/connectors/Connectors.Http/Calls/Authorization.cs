using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Milena.Connectors.Http;

/// <summary>
/// The value of the <c>Authorization</c> header: none, a fixed value, or a token that is fetched from a service and
/// renewed.
/// </summary>
internal sealed class Authorization : IDisposable
{
    private const int MaxTokenResponseBytes = 1 << 20;

    /// <summary>The lifetime assumed for a token if the service does not state one.</summary>
    private static readonly TimeSpan DefaultLifetime = TimeSpan.FromMinutes(5);

    /// <summary>
    /// A token is renewed this long before it expires, to allow for clock differences and slow requests.
    /// </summary>
    private static readonly TimeSpan RenewalMargin = TimeSpan.FromSeconds(30);

    private readonly string? _header;
    private readonly ServiceCaller? _caller;
    private TokenSource? _source;
    private string? _token;
    private long _renewAtMs;

    private Authorization(string? header, TokenSource? source, HttpCallerOptions? options)
    {
        _header = header;
        _source = source;
        if (source is not null)
        {
            var tokenOptions = options! with
            {
                FollowsRedirects = false,
                MaxResponseBytes = MaxTokenResponseBytes,
                LimitSetting = "for tokens",
            };
            _caller = new ServiceCaller(tokenOptions, None);
        }
    }

    public static Authorization None { get; } = new(header: null, source: null, options: null);

    public bool CanRenew => _source is not null;

    public static Authorization Basic(string user, string password) => Fixed(BasicHeader(user, password));

    public static string BasicHeader(string user, string password) =>
        $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"))}";

    public static Authorization Fixed(string header) => new(header.Trim(), source: null, options: null);

    public static Authorization Renewed(TokenSource source, HttpCallerOptions options) =>
        new(header: null, source, options);

    /// <exception cref="ConnectException">The service does not issue a token.</exception>
    public async ValueTask<string?> GetHeaderAsync(CancellationToken cancellation)
    {
        if (_source is null)
        {
            return _header;
        }

        if (_token is null || Environment.TickCount64 >= _renewAtMs)
        {
            await RenewTokenAsync(_source, cancellation);
        }

        return $"Bearer {_token}";
    }

    /// <summary>Discards the token, so that the next request fetches a new one.</summary>
    public void DiscardToken() => _token = null;

    public void Dispose() => _caller?.Dispose();

    /// <summary>
    /// Fetches a token. If the request fails, the next attempt uses <see cref="TokenSource.OtherHeader"/>. Once a
    /// request has succeeded, only the header that worked is used.
    /// </summary>
    private async Task RenewTokenAsync(TokenSource source, CancellationToken cancellation)
    {
        try
        {
            await FetchTokenAsync(source, cancellation);
        }
        catch (ConnectException e) when (source.OtherHeader is not null)
        {
            source = source with { Header = source.OtherHeader, OtherHeader = source.Header };
            _source = source;
            if (e is RetriableException)
            {
                throw;
            }

            await FetchTokenAsync(source, cancellation);
        }

        _source = source with { OtherHeader = null };
    }

    private async Task FetchTokenAsync(TokenSource source, CancellationToken cancellation)
    {
        var response = await _caller!.SendAsync(source.ToCall(), cancellation);
        if (!response.IsSuccess)
        {
            throw response.ToError("No access token: ");
        }

        using var json = response.ReadJson();
        if (json.RootElement.ValueKind != JsonValueKind.Object
            || !json.RootElement.TryGetProperty(source.TokenProperty, out var token)
            || token.ValueKind != JsonValueKind.String)
        {
            throw new ConnectException(
                $"The response of {response.Service} has no access token '{source.TokenProperty}'.");
        }

        var lifetime = ReadLifetime(json.RootElement);
        var renewAfter = lifetime > 2 * RenewalMargin ? lifetime - RenewalMargin : lifetime / 2;
        _token = token.GetString();
        _renewAtMs = Environment.TickCount64 + (long)renewAfter.TotalMilliseconds;
    }

    private static TimeSpan ReadLifetime(JsonElement response)
    {
        if (response.TryGetProperty("expires_in", out var expiresIn)
            && double.TryParse(expiresIn.ToString(), NumberStyles.Float, CultureInfo.InvariantCulture, out var seconds)
            && seconds is > 0 and < int.MaxValue)
        {
            return TimeSpan.FromSeconds(seconds);
        }

        return DefaultLifetime;
    }
}

/// <summary>How a token is requested.</summary>
/// <param name="Body">A form or JSON.</param>
/// <param name="TokenProperty">The property of the JSON response that holds the token.</param>
internal sealed record TokenSource(Uri Address, string Body, string MediaType, string? Header, string TokenProperty)
{
    /// <summary>The header to try if <see cref="Header"/> fails; null for none.</summary>
    public string? OtherHeader { get; init; }

    /// <summary>Creates an OAuth 2.0 client credentials request. The form's field names can be overridden.</summary>
    /// <param name="isInHeader">
    /// Whether id and secret are sent in the header <c>Authorization</c>, and not in the form.
    /// </param>
    public static TokenSource ClientCredentials(
        Uri address,
        string id,
        string secret,
        string? scope,
        bool isInHeader,
        string tokenProperty = "access_token",
        string idName = "client_id",
        string secretName = "client_secret",
        string grantName = "grant_type",
        string grant = "client_credentials")
    {
        List<(string Name, string Value)> form = [(grantName, grant)];
        if (!string.IsNullOrWhiteSpace(scope))
        {
            form.Add(("scope", scope));
        }

        if (!isInHeader)
        {
            form.AddRange([(idName, id), (secretName, secret)]);
        }

        // RFC 6749, 2.3.1 requires the ID and the secret to be form-encoded in the header too. Some services do not
        // decode them, so the unencoded header is kept as a fallback.
        var encoded = Authorization.BasicHeader(Uri.EscapeDataString(id), Uri.EscapeDataString(secret));
        var unencoded = Authorization.BasicHeader(id, secret);
        var header = isInHeader ? encoded : null;
        var fields = form.Select(entry => $"{Uri.EscapeDataString(entry.Name)}={Uri.EscapeDataString(entry.Value)}");
        var body = string.Join('&', fields);
        return new TokenSource(address, body, "application/x-www-form-urlencoded", header, tokenProperty)
        {
            OtherHeader = isInHeader && unencoded != encoded ? unencoded : null,
        };
    }

    public HttpCall ToCall()
    {
        List<KeyValuePair<string, string>> headers =
            [new("Content-Type", MediaType), new("Accept", "application/json")];
        if (Header is not null)
        {
            headers.Add(new("Authorization", Header));
        }

        return new HttpCall(HttpMethod.Post, Address) { Headers = headers, Body = Encoding.UTF8.GetBytes(Body) };
    }
}
