using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Polly;
using Polly.Retry;

namespace Milena.Schemas.Serdes;

/// <summary>Sends requests to the servers of a registry, and tries the next server if one cannot respond.</summary>
internal sealed class RegistryConnection : IDisposable
{
    private const int MaxResponseBytes = 32 << 20;
    private const int MaxExcerptBytes = 200;
    private static readonly MediaTypeHeaderValue MediaType = new("application/vnd.schemaregistry.v1+json");

    private readonly Server[] _servers;
    private readonly SchemaRegistryOptions _options;
    private readonly HttpClient _http;
    private readonly ResiliencePipeline<bool> _rounds;

    /// <summary>The index of the server that responded last.</summary>
    private volatile int _lastServerIndex;

    /// <exception cref="FormatException">A URL cannot be used.</exception>
    public RegistryConnection(string urls, SchemaRegistryOptions options)
    {
        _options = options;
        _rounds = CreateRounds(options);
        _servers = [.. urls.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(url => Server.Parse(url, urls, options.BasicAuth))];
        if (_servers.Length == 0)
        {
            throw new FormatException("There is no URL of a schema registry, such as http://localhost:8081.");
        }

        var handler = options.Handler
            ?? HttpClientFactory.CreateHandler(new HttpHandlerOptions { FollowsRedirects = true });
        _http = HttpClientFactory.CreateClient(
            handler,
            new HttpClientOptions { Timeout = Timeout.InfiniteTimeSpan, MaxResponseBytes = MaxResponseBytes },
            disposeHandler: options.Handler is null);
    }

    /// <param name="path">The URL-encoded path and query.</param>
    /// <param name="body">Null for a GET.</param>
    /// <exception cref="RegistryException">The registry refuses the request, or no server serves it.</exception>
    public Task<SchemaResponse> SendAsync(string path, SchemaRequest? body, CancellationToken cancellation)
    {
        var json = body is null
            ? null
            : JsonSerializer.SerializeToUtf8Bytes(body, RegistryBodies.Default.SchemaRequest);
        return SendAsync(path, json, RegistryBodies.Default.SchemaResponse, cancellation);
    }

    /// <summary>Sends a request to the key registry: a POST of the key, or a GET if the key is null.</summary>
    public Task<KeyBody> SendAsync(string path, KeyBody? key, CancellationToken cancellation)
    {
        var json = key is null ? null : JsonSerializer.SerializeToUtf8Bytes(key, RegistryBodies.Default.KeyBody);
        return SendAsync(path, json, RegistryBodies.Default.KeyBody, cancellation);
    }

    private async Task<T> SendAsync<T>(string path, byte[]? body, JsonTypeInfo<T> type, CancellationToken cancellation)
        where T : class
    {
        var first = _lastServerIndex;
        var candidates = Enumerable.Range(0, _servers.Length).Select(i => (first + i) % _servers.Length).ToList();
        var failures = new Dictionary<int, RegistryException>();
        T? response = null;
        await _rounds.ExecuteAsync(TryEachServerAsync, cancellation).ConfigureAwait(false);
        return response ?? throw CombineFailures([.. failures.Values]);

        // Returns whether another round may help.
        async ValueTask<bool> TryEachServerAsync(CancellationToken stop)
        {
            foreach (var index in candidates.ToList())
            {
                (response, var failure, var timedOut) =
                    await TrySendAsync(_servers[index], path, body, type, stop).ConfigureAwait(false);
                if (response is not null)
                {
                    _lastServerIndex = index;
                    return false;
                }

                failures[index] = failure!;
                if (timedOut)
                {
                    candidates.Remove(index);
                }
            }

            return candidates.Count > 0;
        }
    }

    public void Dispose() => _http.Dispose();

    private static ResiliencePipeline<bool> CreateRounds(SchemaRegistryOptions options)
    {
        if (options.Retries <= 0)
        {
            return ResiliencePipeline<bool>.Empty;
        }

        var retry = new RetryStrategyOptions<bool>
        {
            ShouldHandle = new PredicateBuilder<bool>().HandleResult(true),
            MaxRetryAttempts = options.Retries,
            BackoffType = DelayBackoffType.Exponential,
            Delay = options.RetryBackoff,
        };
        return new ResiliencePipelineBuilder<bool> { TimeProvider = options.Time }.AddRetry(retry).Build();
    }

    private static RegistryException CombineFailures(List<RegistryException> failures)
    {
        // Milena.Streams does not know RegistryException. It retries if an inner exception is a retriable client
        // error, so add one as the cause.
        var cause = new ClientException(
            ErrorCode.NetworkException, "No server of the registry could respond.", new AggregateException(failures));
        return new RegistryException(
            failures[^1].ErrorCode, string.Join(" ", failures.Select(failure => failure.Message)), cause);
    }

    /// <returns>The response, or a failure of this server after which another server may still respond.</returns>
    /// <exception cref="RegistryException">The registry refuses the request.</exception>
    private async Task<(T? Result, RegistryException? Failure, bool TimedOut)> TrySendAsync<T>(
        Server server, string path, byte[]? body, JsonTypeInfo<T> type, CancellationToken cancellation)
        where T : class
    {
        var method = body is null ? HttpMethod.Get : HttpMethod.Post;
        var call = $"{method} {server.Url}{path}";
        using var timeout = new CancellationTokenSource(_options.RequestTimeout, _options.Time);
        using var linkedCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            using var request = new HttpRequestMessage(method, new Uri(server.Url + path));
            request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue(MediaType.MediaType!));
            // With this header, registries respond to a registration with the schema's rules and GUID, not only with
            // its id.
            request.Headers.Add("Confluent-Accept-Unknown-Properties", "true");
            // Tell the registry not to search other contexts for the subject. An id from another context would resolve
            // to a different schema for readers in this context.
            request.Headers.Add("Milena-Own-Context", "true");
            request.Headers.Authorization = await CreateAuthorizationAsync(server, linkedCancellation.Token)
                .ConfigureAwait(false);
            request.Content = body is null
                ? null
                : new ByteArrayContent(body) { Headers = { ContentType = MediaType } };
            using var response = await _http.SendAsync(request, linkedCancellation.Token).ConfigureAwait(false);
            var bytes = await response.Content.ReadAsByteArrayAsync(linkedCancellation.Token).ConfigureAwait(false);
            if (response.IsSuccessStatusCode)
            {
                if (TryDeserialize(bytes, type) is { } result)
                {
                    return (result, Failure: null, TimedOut: false);
                }

                var invalidResponse = new RegistryException(
                    0, $"{call} got a response that no schema registry gives: {FormatBodyExcerpt(bytes)}");
                return (Result: null, invalidResponse, TimedOut: false);
            }

            var error = ParseError(call, response.StatusCode, bytes);
            var isRetriable = response.StatusCode
                is HttpStatusCode.RequestTimeout or HttpStatusCode.TooManyRequests
                    or >= HttpStatusCode.InternalServerError;
            if (!isRetriable)
            {
                throw error;
            }

            return (Result: null, error, TimedOut: false);
        }
        catch (HttpRequestException e)
        {
            var failure =
                new RegistryException(0, $"The schema registry {server.Url} cannot be reached: {e.Message}", e);
            return (Result: null, failure, TimedOut: false);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            var failure = new RegistryException(
                0,
                $"The schema registry {server.Url} has not responded within {_options.RequestTimeout.TotalSeconds:0.###} s.",
                e);
            return (Result: null, failure, TimedOut: true);
        }
    }

    private static RegistryException ParseError(string call, HttpStatusCode status, byte[] body)
    {
        var error = TryDeserialize(body, RegistryBodies.Default.RegistryErrorResponse);
        if (error is { ErrorCode: { } code })
        {
            return new RegistryException(code, $"{error.Message} (error {code}, {call})");
        }

        return new RegistryException(
            0, $"{call} got the status {(int)status} and no error of a schema registry: {FormatBodyExcerpt(body)}");
    }

    private async ValueTask<AuthenticationHeaderValue?> CreateAuthorizationAsync(
        Server server, CancellationToken cancellation)
    {
        if (_options.BearerTokens is { } fetchToken)
        {
            return new("Bearer", await fetchToken(cancellation).ConfigureAwait(false));
        }

        if (_options.BearerToken is { } token)
        {
            return new("Bearer", token);
        }

        if (server.BasicAuth is { } basic)
        {
            return new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(basic)));
        }

        return null;
    }

    private static T? TryDeserialize<T>(byte[] json, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(json, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string FormatBodyExcerpt(byte[] bytes) =>
        bytes.Length == 0
            ? "an empty body."
            : Encoding.UTF8.GetString(bytes, 0, Math.Min(bytes.Length, MaxExcerptBytes)).ReplaceLineEndings(" ");

    /// <param name="Url">The URL without a trailing slash and without credentials.</param>
    private sealed record Server(string Url, string? BasicAuth)
    {
        public static Server Parse(string text, string allUrls, string? basicAuth)
        {
            if (!Uri.TryCreate(text, UriKind.Absolute, out var uri)
                || uri.Scheme is not ("http" or "https")
                || uri.Query.Length > 0)
            {
                // A password may hold a comma, so this part alone does not show whether it is a secret.
                var shownUrl = allUrls.Contains('@') ? Redactor.HideUserInfo(allUrls) : text;
                throw new FormatException(
                    $"'{shownUrl}' is no URL of a schema registry, such as http://localhost:8081. Several have commas in between.");
            }

            var url = uri.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped)
                .TrimEnd('/');
            return new Server(url, uri.UserInfo.Length > 0 ? Uri.UnescapeDataString(uri.UserInfo) : basicAuth);
        }
    }
}
