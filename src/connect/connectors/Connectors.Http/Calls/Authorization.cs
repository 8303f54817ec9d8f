using System.Text;
using Milena.OAuth;

namespace Milena.Connectors.Http;

/// <summary>
/// The value of the <c>Authorization</c> header: none, a fixed value, or a token that is fetched from a service and
/// renewed.
/// </summary>
internal sealed class Authorization : IDisposable
{
    /// <summary>The lifetime assumed for a token if the service does not state one.</summary>
    private static readonly TimeSpan DefaultLifetime = TimeSpan.FromMinutes(5);

    /// <summary>
    /// A token is renewed this long before it expires, to allow for clock differences and slow requests.
    /// </summary>
    private static readonly TimeSpan RenewalMargin = TimeSpan.FromSeconds(30);

    private readonly string? _header;
    private readonly OAuthClient? _provider;
    private TokenSource? _source;
    private string? _token;
    private long _renewAtMs;

    private Authorization(string? header, TokenSource? source, HttpCallerOptions? options)
    {
        _header = header;
        _source = source;
        if (options is not null)
        {
            _provider = new OAuthClient(options.ToHandlerOptions(), options.ConnectTimeout + options.ResponseTimeout);
        }
    }

    public static Authorization None { get; } = new(header: null, source: null, options: null);

    public bool CanRenew => _source is not null;

    public static Authorization Basic(string user, string password) =>
        Fixed($"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"))}");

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

    public void Dispose() => _provider?.Dispose();

    /// <summary>Describes a response in a task's status, without the secrets that it quotes.</summary>
    private static HttpResponse Describe(OAuthResponse response, Uri address) => new(
        (int)response.Http.StatusCode,
        response.Http.ReasonPhrase ?? "",
        ServiceCaller.GetOrigin(address),
        response.Http.Content.Headers.ContentType?.MediaType,
        Charset: null,
        Encoding.UTF8.GetBytes(response.Hide(response.Body)),
        HttpRetry.RetryAfterOf(response.Http),
        address,
        NextLink: null);

    /// <summary>
    /// Fetches a token. If the request fails, the next attempt uses <see cref="TokenSource.CreateOtherRequest"/>. Once
    /// a request has succeeded, only the form that worked is used.
    /// </summary>
    private async Task RenewTokenAsync(TokenSource source, CancellationToken cancellation)
    {
        try
        {
            await FetchTokenAsync(source, cancellation);
        }
        catch (ConnectException e) when (source.CreateOtherRequest is not null)
        {
            source = source with
            {
                CreateRequest = source.CreateOtherRequest,
                CreateOtherRequest = source.CreateRequest,
            };
            _source = source;
            if (e is RetriableException)
            {
                throw;
            }

            await FetchTokenAsync(source, cancellation);
        }

        _source = source with { CreateOtherRequest = null };
    }

    private async Task FetchTokenAsync(TokenSource source, CancellationToken cancellation)
    {
        const string Failure = "No access token: ";
        using var request = source.CreateRequest();
        OAuthResponse response;
        try
        {
            response = await _provider!.SendAsync(request, cancellation);
        }
        catch (OAuthException e)
        {
            var message = Failure + e.Message;
            throw e.IsTemporary ? new RetriableException(message, e) : new ConnectException(message, e);
        }

        var address = request.RequestUri!;
        if (!response.Http.IsSuccessStatusCode)
        {
            throw Describe(response, address).ToError(Failure);
        }

        // The body of a success is not quoted, because it may hold a token.
        _token = response[source.TokenProperty] ?? throw new ConnectException(
            $"The response of {ServiceCaller.GetOrigin(address)} is no JSON with an access token '{source.TokenProperty}'.");
        var statedLifetime = response.GetSeconds("expires_in") ?? TimeSpan.Zero;
        var lifetime = statedLifetime > TimeSpan.Zero ? statedLifetime : DefaultLifetime;
        var renewAfter = lifetime > 2 * RenewalMargin ? lifetime - RenewalMargin : lifetime / 2;
        _renewAtMs = Environment.TickCount64 + (long)renewAfter.TotalMilliseconds;
    }
}
