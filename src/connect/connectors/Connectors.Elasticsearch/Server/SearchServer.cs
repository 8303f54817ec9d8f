using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Elastic.Transport;
using Milena.Platform;
using Milena.Wire;
using HttpMethod = System.Net.Http.HttpMethod;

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
    private const int MaxPartLength = 64 * 1024;

    private static readonly string[] RetryHeaders = ["Retry-After", "Date"];
    private static readonly RequestConfiguration BulkRequest = new() { ContentType = "application/x-ndjson" };

    private readonly HttpMessageHandler _handler;
    private readonly DistributedTransport _transport;
    private readonly Uri[] _urls;
    private readonly int _retries;
    private readonly TimeSpan _backoff;
    private readonly TimeSpan _responseTimeout;
    private volatile Uri _lastUrl;

    /// <exception cref="ConfigException">The certificates cannot be read.</exception>
    public SearchServer(ConfigValues config)
    {
        _urls = [.. config.GetList(SinkKeys.Urls).Select(url => SinkKeys.ParseAddress(url)!)];
        _lastUrl = _urls[0];
        var compresses = config.GetBoolean(SinkKeys.Compression);
        _retries = config.GetInt(SinkKeys.Retries);
        _backoff = config.GetMs(SinkKeys.Backoff);
        var handlerOptions = new HttpHandlerOptions
        {
            ConnectTimeout = ToTimeout(config.GetInt(SinkKeys.ConnectTimeout), forever: 0),
            IdleTimeout = ToTimeout(config.GetInt(SinkKeys.IdleTime), forever: -1),
            ConnectionLifetime = Timeout.InfiniteTimeSpan,
            Decompression = compresses ? DecompressionMethods.GZip : DecompressionMethods.None,
            Proxy = CreateProxy(config),
            UsesSystemProxy = false,
            Tls = CreateTlsOptions(config),
        };
        _responseTimeout = ToTimeout(config.GetInt(SinkKeys.ReadTimeout), forever: 0);
        _handler = HttpClientFactory.CreateHandler(handlerOptions);
        var invoker = new HttpRequestInvoker((_, _) => _handler);
        _transport = new DistributedTransport(new TransportConfiguration(new StaticNodePool(_urls), invoker)
        {
            Authentication = config.Find(SinkKeys.User) is { Length: > 0 } user
                ? new BasicAuthentication(user, config.GetString(SinkKeys.Secret))
                : null,
            EnableHttpCompression = compresses,
            ResponseHeadersToParse = new HeadersList(RetryHeaders),
            DisablePings = true,
            // The library would retry without a pause, and never after a 429.
            MaxRetries = 0,
            // Its timeout includes the upload. Only a chunked body is written as it is sent, and shows its progress.
            RequestTimeout = TimeSpan.FromMilliseconds(int.MaxValue),
            TransferEncodingChunked = true,
            // Otherwise it would dispose the handler after some minutes.
            DnsRefreshTimeout = Timeout.InfiniteTimeSpan,
        });
    }

    /// <summary>The address of the last request, for messages.</summary>
    public string Name => FormatAddress(_lastUrl);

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
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var (url, result, error) = await SendOnceAsync(method, path, body, deadline);
            var server = Array.Find(_urls, known => url is not null && known.IsBaseOf(url)) ?? _lastUrl;
            _lastUrl = server;
            var name = FormatAddress(server);
            if (result is not { } response)
            {
                cancellation.ThrowIfCancellationRequested();
                var cause = error?.GetBaseException();
                var problem = deadline.IsCancellationRequested || cause is TimeoutException or TaskCanceledException
                    ? $"{name} does not respond in time ({SinkKeys.ConnectTimeout}, {SinkKeys.ReadTimeout})."
                    : $"{name} does not respond: {cause?.Message.TrimEnd('.')}.";
                await retries.PauseAsync(problem, cause, retryAfter: TimeSpan.Zero, cancellation);
                continue;
            }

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

            // With several addresses, the next try goes to a server that has not asked for a pause.
            var retryAfter = _urls.Length == 1 ? response.RetryAfter : TimeSpan.Zero;
            var overload = $"{name} cannot serve the request: {response.Reason.TrimEnd('.')}.";
            await retries.PauseAsync(overload, cause: null, retryAfter, cancellation);
        }
    }

    public void Dispose() => _handler.Dispose();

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

    private static string FormatAddress(Uri url) => url.ToString().TrimEnd('/');

    private static TimeSpan ToTimeout(int ms, int forever) =>
        ms == forever ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(ms);

    /// <returns>The address that the library has chosen, and either the response or why there is none.</returns>
    private async Task<(Uri? Url, Response? Response, Exception? Error)> SendOnceAsync(
        HttpMethod method, string path, ReadOnlyMemory<byte> body, CancellationTokenSource deadline)
    {
        deadline.CancelAfter(_responseTimeout);
        try
        {
            var result = await _transport.RequestAsync<BytesResponse>(
                new EndpointPath(Enum.Parse<Elastic.Transport.HttpMethod>(method.Method), path),
                body.IsEmpty ? null : CreateContent(body, deadline),
                configureActivity: null,
                path.StartsWith("_bulk?", StringComparison.Ordinal) ? BulkRequest : null,
                deadline.Token);
            var call = result.ApiCallDetails;
            if (call.HttpStatusCode is not { } code)
            {
                return (call.Uri, Response: null, call.OriginalException);
            }

            var status = (HttpStatusCode)code;
            var reason = code is >= 200 and < 300 ? "" : ParseErrorReason(status, result.Body);
            return (call.Uri, new Response(status, result.Body, reason, ReadRetryAfter(call)), Error: null);
        }
        catch (TransportException e)
        {
            return (e.Endpoint?.Uri, Response: null, e);
        }
    }

    /// <summary>Each part extends the deadline, so that a slow link is not taken for a dead server.</summary>
    private PostData CreateContent(ReadOnlyMemory<byte> body, CancellationTokenSource deadline) =>
        PostData.StreamHandler(body, (bytes, stream) => stream.Write(bytes.Span), async (bytes, stream, cancellation) =>
        {
            for (var position = 0; position < bytes.Length; position += MaxPartLength)
            {
                var part = bytes.Slice(position, Math.Min(MaxPartLength, bytes.Length - position));
                await stream.WriteAsync(part, cancellation);
                deadline.CancelAfter(_responseTimeout);
            }
        });

    private static TimeSpan ReadRetryAfter(ApiCallDetails call)
    {
        using var response = new HttpResponseMessage();
        foreach (var name in RetryHeaders)
        {
            if (call.TryGetHeader(name, out var values))
            {
                response.Headers.TryAddWithoutValidation(name, values);
            }
        }

        return HttpRetry.RetryAfterOf(response);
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
