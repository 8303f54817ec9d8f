using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Milena.OAuth;
using Milena.Platform;

namespace Milena.Connectors.Salesforce;

/// <summary>Sends requests within a session, and logs in again when it has expired.</summary>
/// <remarks>Used by one task. Its calls come one at a time, except for the long poll of events.</remarks>
internal sealed class SalesforceClient : IDisposable
{
    private const long MaxResponseBytes = 256 << 20;

    private readonly Login _login;
    private readonly HttpClient _http;
    private readonly OAuthClient _provider;
    private readonly TimeSpan _timeout;
    private readonly string _configuredVersion;
    private Uri? _instance;
    private string? _token;
    private string? _version;

    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public SalesforceClient(ConfigValues config)
    {
        _login = Login.From(config);
        _timeout = config.GetMs(SalesforceKeys.Timeout);
        _configuredVersion = config.GetString(SalesforceKeys.Version);
        var proxy = config.Find(SalesforceKeys.Proxy) is { Length: > 0 } address
            ? new WebProxy($"http://{address}")
            : null;
        var handlerOptions = new HttpHandlerOptions
        {
            Decompression = DecompressionMethods.All,
            ConnectTimeout = _timeout,
            Proxy = proxy,
            UsesSystemProxy = false,
            // The event API needs cookies for its session.
            KeepsCookies = true,
        };
        _http = HttpClientFactory.CreateClient(
            handlerOptions,
            new HttpClientOptions { Timeout = Timeout.InfiniteTimeSpan, MaxResponseBytes = MaxResponseBytes });
        _provider = new OAuthClient(handlerOptions, _timeout);
    }

    /// <summary>Salesforce's clock at the last response. Changes are read up to this time.</summary>
    public DateTimeOffset ServerTime { get; private set; } = DateTimeOffset.UtcNow;

    /// <summary>The version of the API, such as <c>65.0</c>.</summary>
    /// <exception cref="RetriableException">Salesforce is unavailable.</exception>
    public async ValueTask<string> GetApiVersionAsync(CancellationToken cancellation)
    {
        if (_configuredVersion != "latest")
        {
            return _configuredVersion;
        }

        if (_version is null)
        {
            using var versions = await SendAsync(HttpMethod.Get, "/services/data/", null, cancellation);
            _version = versions.RootElement.EnumerateArray()
                .Select(element => element.GetProperty("version").GetString()!)
                .MaxBy(Version.Parse);
        }

        return _version!;
    }

    /// <param name="path">The path relative to the versioned API root, such as <c>sobjects/Lead/describe</c>.</param>
    /// <inheritdoc cref="SendAsync"/>
    public async Task<JsonDocument> CallAsync(
        HttpMethod method, string path, object? body, CancellationToken cancellation) =>
        await SendAsync(method, $"/services/data/v{await GetApiVersionAsync(cancellation)}/{path}", body, cancellation);

    /// <param name="path">The path from the server's root.</param>
    /// <param name="timeout">Null to use the configured timeout.</param>
    /// <exception cref="RetriableException">Salesforce is unavailable or busy.</exception>
    /// <exception cref="SalesforceException">Salesforce rejected the request.</exception>
    public async Task<JsonDocument> SendAsync(
        HttpMethod method, string path, object? body, CancellationToken cancellation, TimeSpan? timeout = null)
    {
        var isNewSession = false;
        while (true)
        {
            if (_token is null)
            {
                await LogInAsync(cancellation);
                isNewSession = true;
            }

            using var request = new HttpRequestMessage(method, new Uri(_instance!, path));
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", _token);
            if (body is not null)
            {
                request.Content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(body));
                request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
            }

            try
            {
                return await SendAndParseAsync(request, timeout ?? _timeout, cancellation);
            }
            catch (SalesforceException e) when (e.Status == 401 && !isNewSession)
            {
                EndSession();
            }
            catch (SalesforceException e) when (e.IsTransient)
            {
                throw e.ToRetriable();
            }
        }
    }

    /// <summary>Discards the session, so that the next request logs in again.</summary>
    public void EndSession() => _token = null;

    public void Dispose()
    {
        _http.Dispose();
        _provider.Dispose();
    }

    private async Task LogInAsync(CancellationToken cancellation)
    {
        const string Failure = "No login: ";
        using var request = _login.CreateRequest(DateTimeOffset.UtcNow);
        request.RequestUri = _login.Address;
        OAuthResponse response;
        try
        {
            response = await _provider.SendAsync(request, cancellation);
        }
        catch (OAuthException e)
        {
            var message = Failure + e.Message;
            throw e.IsTemporary ? new RetriableException(message, e) : new ConnectException(message, e);
        }

        if (!response.Http.IsSuccessStatusCode)
        {
            var error = SalesforceException.From(response.Http, response.Hide(response.Body));
            throw error.IsTransient ? error.ToRetriable(Failure) : new ConnectException(Failure + error.Message, error);
        }

        if (response["access_token"] is not { } token
            || !Uri.TryCreate(response["instance_url"], UriKind.Absolute, out _instance))
        {
            throw new ConnectException(
                $"{_login.Address.Authority} responds to a login with no session. {SalesforceKeys.Instance} must be an address of Salesforce.");
        }

        _token = token;
    }

    private async Task<JsonDocument> SendAndParseAsync(
        HttpRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
    {
        var host = request.RequestUri!.Authority;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        try
        {
            using var response = await _http.SendAsync(request, deadline.Token);
            ServerTime = response.Headers.Date ?? DateTimeOffset.UtcNow;
            var body = await response.Content.ReadAsByteArrayAsync(deadline.Token);
            if (!response.IsSuccessStatusCode)
            {
                throw SalesforceException.From(response, Encoding.UTF8.GetString(body));
            }

            return JsonDocument.Parse(body.Length == 0 ? "null"u8.ToArray() : body);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new RetriableException($"{host} does not respond within {timeout.TotalSeconds:0.###} s.", e);
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConfigurationLimitExceeded)
        {
            throw new ConnectException(
                $"The response of {host} is larger than {MaxResponseBytes >> 20} MiB. Ask for fewer fields.", e);
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            throw new RetriableException($"{host} cannot be reached: {e.GetBaseException().Message}", e);
        }
        catch (JsonException e)
        {
            throw new ConnectException(
                $"{host} responds with something else than JSON. {SalesforceKeys.Instance} must be an address of Salesforce.",
                e);
        }
    }
}
