using System.Net;
using Milena.Platform;

namespace Milena.Connectors.Http;

/// <param name="MaxResponseBytes">The maximum size of a response body after decompression.</param>
/// <param name="Proxy">Null to connect directly. As in Java, the system proxy is ignored.</param>
/// <param name="FollowsRedirects">Whether HTTP redirects are followed.</param>
/// <param name="TrustsAll">Whether server certificate validation is disabled.</param>
internal sealed record HttpCallerOptions(
    TimeSpan ConnectTimeout,
    TimeSpan ResponseTimeout,
    long MaxResponseBytes,
    IWebProxy? Proxy = null,
    bool FollowsRedirects = true,
    bool TrustsAll = false)
{
    public TimeSpan ConnectionTtl { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The setting that a user changes when a response is larger than <see cref="MaxResponseBytes"/>.
    /// </summary>
    public string LimitSetting { get; init; } = "";

    /// <summary>
    /// The setting that a user changes when a response takes longer than <see cref="ResponseTimeout"/>.
    /// </summary>
    public string TimeoutSetting { get; init; } = "";

    /// <summary>Whether a larger response is truncated instead of being an error.</summary>
    public bool TruncatesResponses { get; init; }

    public HttpHandlerOptions ToHandlerOptions() => new()
    {
        Decompression = DecompressionMethods.All,
        ConnectTimeout = ConnectTimeout,
        ConnectionLifetime = ConnectionTtl,
        Proxy = Proxy,
        UsesSystemProxy = false,
        SendsUtf8Headers = true,
        KeepsCookies = false,
        Tls = TrustsAll ? HttpClientFactory.CreateUnverifiedTls() : null,
    };
}

/// <summary>Sends requests to one service, and converts failures to exceptions with readable messages.</summary>
internal sealed class ServiceCaller : IDisposable
{
    private const int MaxRedirects = 5;

    private readonly HttpClient _client;
    private readonly HttpCallerOptions _options;
    private readonly Authorization _authorization;

    public ServiceCaller(HttpCallerOptions options, Authorization authorization)
    {
        _options = options;
        _authorization = authorization;
        _client = HttpClientFactory.CreateClient(
            options.ToHandlerOptions(), new HttpClientOptions { Timeout = Timeout.InfiniteTimeSpan });
    }

    /// <summary>Returns the scheme, host and port of a URL.</summary>
    public static string GetOrigin(Uri address) =>
        address.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    /// <returns>The response, whatever its status.</returns>
    /// <exception cref="RetriableException">The service cannot be reached, or does not respond in time.</exception>
    /// <exception cref="ConnectException">The response is too large, or its redirect cannot be followed.</exception>
    public async Task<HttpResponse> SendAsync(HttpCall call, CancellationToken cancellation)
    {
        var origin = call.Address;
        var mayRenew = _authorization.CanRenew;
        var redirects = 0;
        while (true)
        {
            var isOriginalService = Addresses.AreSameService(origin, call.Address);
            var (response, location) = await SendOnceAsync(call, isOriginalService, cancellation);
            if (response.Status == 401 && mayRenew && isOriginalService)
            {
                // The token was revoked or expired early: fetch a new one, once.
                mayRenew = false;
                _authorization.DiscardToken();
                continue;
            }

            if (location is null || !_options.FollowsRedirects)
            {
                return response;
            }

            redirects++;
            if (redirects > MaxRedirects)
            {
                throw new ConnectException($"{response.Service} redirects more than {MaxRedirects} times.");
            }

            call = CreateRedirectedCall(call, response, location);
        }
    }

    public void Dispose()
    {
        _client.Dispose();
        _authorization.Dispose();
    }

    /// <summary>
    /// Follows a redirect. Another host gets no headers except Accept, because they may hold secrets.
    /// </summary>
    private static HttpCall CreateRedirectedCall(HttpCall call, HttpResponse response, Uri location)
    {
        if (location.Scheme != call.Address.Scheme && location.Scheme != Uri.UriSchemeHttps)
        {
            throw new ConnectException(
                $"{response.Service} redirects to {location.Scheme}://{location.Authority}, which is not encrypted.");
        }

        var keepsBody = response.Status is 307 or 308;
        var isSameService = Addresses.AreSameService(call.Address, location);
        if (keepsBody && call.Body is not null && !isSameService)
        {
            throw new ConnectException(
                $"{response.Service} redirects to {GetOrigin(location)}. Only requests without a body are sent to another host: set that address.");
        }

        var method = keepsBody || call.Method == HttpMethod.Head ? call.Method : HttpMethod.Get;
        return new HttpCall(method, location)
        {
            Headers = [.. call.Headers.Where(header => IsHeaderForwarded(header.Key))],
            Body = keepsBody ? call.Body : null,
        };

        bool IsHeaderForwarded(string name)
        {
            if (!isSameService)
            {
                return name.Equals("Accept", StringComparison.OrdinalIgnoreCase);
            }

            return keepsBody || !name.StartsWith("Content-", StringComparison.OrdinalIgnoreCase);
        }
    }

    private async Task<(HttpResponse Response, Uri? Location)> SendOnceAsync(
        HttpCall call, bool isOriginalService, CancellationToken cancellation)
    {
        var service = GetOrigin(call.Address);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(_options.ConnectTimeout + _options.ResponseTimeout);
        try
        {
            using var message = call.ToMessage();
            if (isOriginalService && await _authorization.GetHeaderAsync(deadline.Token) is { } header)
            {
                message.Headers.Remove("Authorization");
                message.Headers.TryAddWithoutValidation("Authorization", header);
            }

            using var response =
                await _client.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, deadline.Token);
            deadline.CancelAfter(_options.ResponseTimeout);
            var type = response.Content.Headers.ContentType;
            var result = new HttpResponse(
                (int)response.StatusCode, response.ReasonPhrase ?? "", service, type?.MediaType, type?.CharSet,
                await ReadBodyAsync(response, service, deadline), HttpRetry.RetryAfterOf(response), call.Address,
                LinkHeader.FindNext(response, call.Address));
            var isRedirect = result.Status is 301 or 302 or 303 or 307 or 308;
            if (isRedirect && response.Headers.Location is { } target)
            {
                return (result, new Uri(call.Address, target));
            }

            return (result, null);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new RetriableException(
                $"{service} does not respond within {_options.ResponseTimeout.TotalSeconds:0.###} s ({_options.TimeoutSetting}).",
                e);
        }
        catch (HttpRequestException e)
        {
            throw new RetriableException($"{service} cannot be reached: {Reasons.Describe(e, call.Address.Host)}", e);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            throw new RetriableException($"The response of {service} breaks off or is damaged: {e.Message}", e);
        }
    }

    private async Task<byte[]> ReadBodyAsync(
        HttpResponseMessage response, string service, CancellationTokenSource deadline)
    {
        await using var stream = await response.Content.ReadAsStreamAsync(deadline.Token);
        using var body = new MemoryStream();
        var buffer = new byte[64 << 10];
        while (true)
        {
            var count = await stream.ReadAsync(buffer, deadline.Token);
            if (count == 0)
            {
                break;
            }

            if (body.Length + count > _options.MaxResponseBytes)
            {
                if (_options.TruncatesResponses)
                {
                    break;
                }

                throw new ConnectException(
                    $"The response of {service} is larger than {_options.MaxResponseBytes} bytes ({_options.LimitSetting}). "
                    + "Ask for fewer records at once, or raise the limit.");
            }

            body.Write(buffer, 0, count);
            // Restart the timeout: it limits the idle time between reads, not the total download time.
            deadline.CancelAfter(_options.ResponseTimeout);
        }

        return body.ToArray();
    }
}
