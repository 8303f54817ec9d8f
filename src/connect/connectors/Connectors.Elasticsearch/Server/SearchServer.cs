using System.IO.Compression;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Milena.Platform;
using Milena.Wire;

namespace Milena.Connectors.Elasticsearch;

/// <summary>A server's response to a request as a whole.</summary>
/// <param name="Reason">The error message; empty on success.</param>
internal readonly record struct Response(HttpStatusCode Status, byte[] Body, string Reason, TimeSpan RetryAfter)
{
    public bool IsSuccess => (int)Status is >= 200 and < 300;
}

/// <summary>A cluster of Elasticsearch or OpenSearch, over HTTP. Thread-safe.</summary>
internal sealed class SearchServer : IDisposable
{
    private const int MaxReasonLength = 500;

    private readonly HttpClient _http;
    private readonly Uri[] _urls;
    private readonly bool _compresses;
    private readonly int _retries;
    private readonly TimeSpan _backoff;
    private readonly TimeSpan _responseTimeout;

    /// <summary>The index of the address in use. It advances when that address does not respond.</summary>
    private int _currentUrlIndex;

    /// <exception cref="ConfigException">The certificates cannot be read.</exception>
    public SearchServer(ConfigValues config)
    {
        _urls = [.. config.GetList(SinkKeys.Urls).Select(url => SinkKeys.ParseAddress(url)!)];
        _currentUrlIndex = Random.Shared.Next(_urls.Length);
        _compresses = config.GetBoolean(SinkKeys.Compression);
        _retries = config.GetInt(SinkKeys.Retries);
        _backoff = config.GetMs(SinkKeys.Backoff);
        var handlerOptions = new HttpHandlerOptions
        {
            ConnectTimeout = ToTimeout(config.GetInt(SinkKeys.ConnectTimeout), forever: 0),
            IdleTimeout = ToTimeout(config.GetInt(SinkKeys.IdleTime), forever: -1),
            ConnectionLifetime = Timeout.InfiniteTimeSpan,
            Decompression = _compresses ? DecompressionMethods.GZip : DecompressionMethods.None,
            Proxy = CreateProxy(config),
            UsesSystemProxy = false,
            Tls = CreateTlsOptions(config),
        };
        _responseTimeout = ToTimeout(config.GetInt(SinkKeys.ReadTimeout), forever: 0);
        _http = HttpClientFactory.CreateClient(
            handlerOptions, new HttpClientOptions { Timeout = Timeout.InfiniteTimeSpan });
        if (config.Find(SinkKeys.User) is { Length: > 0 } user)
        {
            _http.DefaultRequestHeaders.Authorization =
                new AuthenticationHeaderValue(
                    "Basic",
                    Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{config.GetString(SinkKeys.Secret)}")));
        }
    }

    /// <summary>The address in use, for messages.</summary>
    public string Name => FormatAddress(Volatile.Read(ref _currentUrlIndex));

    /// <returns>Null where the user has no certificates of their own.</returns>
    /// <exception cref="ConfigException">A setting is wrong, or a file cannot be read.</exception>
    public static SslClientAuthenticationOptions? CreateTlsOptions(ConfigValues config)
    {
        if (!config.GetString(SinkKeys.Protocol).Equals(SinkKeys.Ssl, StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        try
        {
            var options = TlsOptions.From(name => config.Settings.GetValueOrDefault($"{SinkKeys.TlsPrefix}{name}"));
            var certificates = new CertificateStores(options, TimeProvider.System).Current;
            return new SslClientAuthenticationOptions
            {
                ClientCertificateContext = certificates.Identity,
                EnabledSslProtocols = options.Protocols,
                CipherSuitesPolicy = ClientTls.SuitesOf(options),
                CertificateChainPolicy = certificates.Trusted is null
                    ? null
                    : PeerCertificate.PolicyFor(certificates.Trusted),
                RemoteCertificateValidationCallback = IsServerTrusted,
            };

            bool IsServerTrusted(
                object connection, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
            {
                var host = options.CheckHostName ? ((SslStream)connection).TargetHostName : null;
                return PeerCertificate.WhyRefused(
                    certificate as X509Certificate2, chain, errors, certificates.Trusted, host) is null;
            }
        }
        catch (Exception e) when (e is FormatException or PlatformNotSupportedException)
        {
            throw new ConfigException($"The settings below {SinkKeys.TlsPrefix} cannot be used: {e.Message}", e);
        }
    }

    /// <summary>Creates the retry budget for one piece of work.</summary>
    public RetryBudget CreateRetryBudget() => new(_retries, _backoff);

    /// <summary>Sends a request, and retries while the servers are unreachable, overloaded or starting.</summary>
    /// <param name="path">Without a slash at its beginning.</param>
    /// <param name="body">JSON, or lines of it; empty for none.</param>
    /// <exception cref="ConnectException">The retries are used up, or the user is not authorized.</exception>
    public async Task<Response> SendAsync(
        HttpMethod method, string path, ReadOnlyMemory<byte> body, RetryBudget retries,
        CancellationToken cancellation)
    {
        while (true)
        {
            var current = Volatile.Read(ref _currentUrlIndex);
            var name = FormatAddress(current);
            string problem;
            Exception? cause = null;
            var retryAfter = TimeSpan.Zero;
            try
            {
                var response = await SendOnceAsync(method, new Uri(_urls[current], path), body, cancellation);
                if (response.Status == HttpStatusCode.Unauthorized)
                {
                    throw new ConnectException(
                        $"{name} refuses the user ({SinkKeys.User}, {SinkKeys.Secret}): {response.Reason}");
                }

                if (response.Status == HttpStatusCode.Forbidden)
                {
                    throw new ConnectException($"{name} does not allow {method} {path}: {response.Reason}");
                }

                if (!HttpRetry.IsTemporary((int)response.Status))
                {
                    return response;
                }

                problem = $"{name} cannot serve the request: {response.Reason.TrimEnd('.')}.";
                // With several addresses, the next try goes to a server that has not asked for a pause.
                retryAfter = _urls.Length == 1 ? response.RetryAfter : TimeSpan.Zero;
            }
            catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
            {
                cause = e;
                problem = $"{name} does not respond in time ({SinkKeys.ConnectTimeout}, {SinkKeys.ReadTimeout}).";
            }
            catch (Exception e) when (e is HttpRequestException or IOException)
            {
                cause = e;
                problem = $"{name} does not respond: {e.GetBaseException().Message.TrimEnd('.')}.";
            }

            Interlocked.CompareExchange(ref _currentUrlIndex, (current + 1) % _urls.Length, current);
            await retries.PauseAsync(problem, cause, retryAfter, cancellation);
        }
    }

    public void Dispose() => _http.Dispose();

    private static WebProxy? CreateProxy(ConfigValues config)
    {
        if (config.GetString(SinkKeys.ProxyHost) is not { Length: > 0 } host)
        {
            return null;
        }

        var proxy = new WebProxy(host, config.GetInt(SinkKeys.ProxyPort));
        if (config.GetString(SinkKeys.ProxyUser) is { Length: > 0 } user)
        {
            proxy.Credentials = new NetworkCredential(user, config.GetString(SinkKeys.ProxySecret));
        }

        return proxy;
    }

    private string FormatAddress(int index) => _urls[index].ToString().TrimEnd('/');

    private static TimeSpan ToTimeout(int ms, int forever) =>
        ms == forever ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(ms);

    private async Task<Response> SendOnceAsync(
        HttpMethod method, Uri url, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(_responseTimeout);
        using var request = new HttpRequestMessage(method, url);
        if (!body.IsEmpty)
        {
            var payload = _compresses ? Compress(body) : body;
            request.Content = new SentBytes(payload, () => deadline.CancelAfter(_responseTimeout));
            var isBulk = url.AbsolutePath.EndsWith("/_bulk", StringComparison.Ordinal);
            var mediaType = isBulk ? "application/x-ndjson" : "application/json";
            request.Content.Headers.ContentType = new MediaTypeHeaderValue(mediaType);
            if (_compresses)
            {
                request.Content.Headers.ContentEncoding.Add("gzip");
            }
        }

        using var response = await _http.SendAsync(request, deadline.Token);
        var result = await response.Content.ReadAsByteArrayAsync(deadline.Token);
        var reason = response.IsSuccessStatusCode ? "" : ParseErrorReason(response.StatusCode, result);
        return new Response(response.StatusCode, result, reason, HttpRetry.RetryAfterOf(response));
    }

    private static ReadOnlyMemory<byte> Compress(ReadOnlyMemory<byte> body)
    {
        using var stream = new MemoryStream();
        using (var gzip = new GZipStream(stream, CompressionLevel.Fastest))
        {
            gzip.Write(body.Span);
        }

        return stream.ToArray();
    }

    /// <summary>
    /// The reason of an error. The engines send <c>{"error":{"type":…,"reason":…}}</c>; a proxy in front of them may
    /// send anything.
    /// </summary>
    private static string ParseErrorReason(HttpStatusCode status, byte[] response)
    {
        var text = Encoding.UTF8.GetString(response).Trim();
        try
        {
            using var json = JsonDocument.Parse(response);
            if (json.RootElement.ValueKind == JsonValueKind.Object
                && json.RootElement.TryGetProperty("error", out var error)
                && error.ValueKind == JsonValueKind.Object)
            {
                text = ItemError.Read(error).ToString();
            }
        }
        catch (JsonException)
        {
            // Not JSON: show the body unchanged.
        }

        return $"HTTP {(int)status} {text[..Math.Min(text.Length, MaxReasonLength)]}";
    }
}
