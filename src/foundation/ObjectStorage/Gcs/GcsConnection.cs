using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Google.Apis.Auth.OAuth2;
using Google.Apis.Auth.OAuth2.Responses;
using Polly;
using Polly.Retry;

namespace Milena.ObjectStorage;

/// <summary>
/// Sends requests to a Google Cloud Storage bucket, with authentication, retries and error translation. Thread-safe.
/// </summary>
internal sealed class GcsConnection(GcsSettings settings, GcsSettingNames names) : IDisposable
{
    /// <summary>The response to a part of an upload that is not the last one.</summary>
    public const HttpStatusCode Incomplete = HttpStatusCode.PermanentRedirect;

    private const string Scope = "https://www.googleapis.com/auth/devstorage.read_write";
    private const int MaxKeyBytes = 64 << 10;
    private const int MaxMessageLength = 300;

    private readonly HttpClient _http = settings.CreateHttpClient();
    private readonly ResiliencePipeline _retries = CreateRetries(settings.Retries);
    private volatile ITokenAccess? _credential;

    public string Where { get; } = $"the bucket '{settings.Bucket}' at {settings.Url ?? "Google Cloud Storage"}";

    /// <summary>Sends a request and returns the successful response. Throws for an error response.</summary>
    /// <param name="request">Makes a new request for each try.</param>
    /// <param name="bytes">The most bytes that the request transfers. Larger requests get a longer timeout.</param>
    public Task<HttpResponseMessage> RequestAsync(
        Func<HttpRequestMessage> request, long bytes, CancellationToken cancellation) =>
        RequestAsync(request, HttpCompletionOption.ResponseContentRead, bytes, cancellation);

    /// <inheritdoc cref="RequestAsync(Func{HttpRequestMessage}, long, CancellationToken)"/>
    public Task<HttpResponseMessage> RequestAsync(
        Func<HttpRequestMessage> request, HttpCompletionOption until, long bytes, CancellationToken cancellation) =>
        Deadline.RunWithTimeoutAsync(
            stop => SendWithRetriesAsync(request, until, stop),
            settings.RequestTimeout,
            bytes,
            Where,
            explain: _ => null,
            cancellation);

    public void Dispose() => _http.Dispose();

    private static ResiliencePipeline CreateRetries(int retries)
    {
        if (retries <= 0)
        {
            return ResiliencePipeline.Empty;
        }

        var options = new RetryStrategyOptions
        {
            ShouldHandle = new PredicateBuilder().Handle<StoreException>(error => error.IsTemporary),
            MaxRetryAttempts = retries,
            BackoffType = DelayBackoffType.Exponential,
            Delay = TimeSpan.FromMilliseconds(200),
            MaxDelay = TimeSpan.FromSeconds(25),
        };
        return new ResiliencePipelineBuilder().AddRetry(options).Build();
    }

    private Task<HttpResponseMessage> SendWithRetriesAsync(
        Func<HttpRequestMessage> createRequest, HttpCompletionOption until, CancellationToken cancellation)
    {
        return _retries.ExecuteAsync(SendOnceAsync, cancellation).AsTask();

        // This call only translates errors. The caller applies one timeout to all attempts together.
        ValueTask<HttpResponseMessage> SendOnceAsync(CancellationToken attempt) =>
            new(Deadline.RunWithTimeoutAsync(
                stop => SendAsync(createRequest, until, stop), least: null, bytes: 0, Where, TranslateError, attempt));
    }

    private static string ParseErrorMessage(string body)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            return json.RootElement.GetProperty("error").GetProperty("message").GetString() ?? "";
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            // The error body of a download is plain text, not JSON.
            return body[..Math.Min(body.Length, MaxMessageLength)].Trim();
        }
    }

    private async Task<HttpResponseMessage> SendAsync(
        Func<HttpRequestMessage> createRequest, HttpCompletionOption until, CancellationToken cancellation)
    {
        using var request = createRequest();
        var credential = _credential;
        if (credential is null)
        {
            credential = await FindCredentialAsync(cancellation).ConfigureAwait(false);
            _credential = credential;
        }

        if (credential is not null)
        {
            var token =
                await credential.GetAccessTokenForRequestAsync(cancellationToken: cancellation).ConfigureAwait(false);
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        }

        var response = await _http.SendAsync(request, until, cancellation).ConfigureAwait(false);
        var isPartAccepted = response.StatusCode == Incomplete && request.Method == HttpMethod.Put;
        if (response.IsSuccessStatusCode || isPartAccepted)
        {
            return response;
        }

        using (response)
        {
            var body = await response.Content.ReadAsStringAsync(cancellation).ConfigureAwait(false);
            throw CreateRejection(request.Method, response.StatusCode, ParseErrorMessage(body));
        }
    }

    private IOException CreateRejection(HttpMethod method, HttpStatusCode status, string message)
    {
        // A missing object and a missing bucket both return 404 and differ only in the message. No other 404 may be
        // mistaken for a missing object.
        if (status == HttpStatusCode.NotFound && message.StartsWith("No such object", StringComparison.Ordinal))
        {
            return new FileNotFoundException($"An object is missing in {Where}.");
        }

        var isBucketMissing = status == HttpStatusCode.NotFound
            && message.Contains("bucket does not exist", StringComparison.Ordinal);
        var (isTemporary, advice) = (int)status switch
        {
            _ when isBucketMissing => (false, $" Create it, or change {names.Bucket}."),
            429 => (true, " The store is overloaded."),
            408 or (>= 500 and not 501) => (true, ""),
            // The upload has expired. The next try of the object begins a new one.
            404 or 410 when method == HttpMethod.Put => (true, ""),
            400 when message.Contains("MD5", StringComparison.Ordinal) =>
                (true, " The bytes were damaged on their way."),
            401 => (false, $" Check the credentials: {names.Credentials}."),
            403 => (false, " The credentials need the role Storage Object User."),
            _ => (false, ""),
        };
        return new StoreException(
            $"{Where} responds with {(int)status}: {message.TrimEnd('.')}.{advice}", isTemporary, null)
        {
            Status = status,
            IsBucketMissing = isBucketMissing,
        };
    }

    private StoreException? TranslateError(Exception error) => error switch
    {
        StoreException or FileNotFoundException => null,
        TokenResponseException rejected => new StoreException(
            $"{Where} needs a token, and Google gives none: {rejected.Message}. Check the credentials: {names.Credentials}.",
            isTemporary: rejected.StatusCode is null or >= HttpStatusCode.InternalServerError,
            error),
        HttpRequestException or IOException or TimeoutException or OperationCanceledException =>
            StoreException.Unreachable(Where, error),
        _ => null,
    };

    /// <returns>Null where requests go without a token.</returns>
    private async Task<ITokenAccess?> FindCredentialAsync(CancellationToken cancellation)
    {
        var key = settings.KeyJson ?? await ReadKeyAsync(cancellation).ConfigureAwait(false);
        if (key is not null)
        {
            try
            {
                // Accept only service account keys, because other credential types can name files to read and programs
                // to run. With JWT access, tokens are signed locally instead of being requested from Google.
                var account = CredentialFactory.FromJson<ServiceAccountCredential>(key)
                    .WithUseJwtAccessWithScopes(true);
                return account.ToGoogleCredential().CreateScoped(Scope);
            }
            catch (Exception e)
                when (e is InvalidOperationException or ArgumentException or FormatException or NotSupportedException
                    or System.Security.Cryptography.CryptographicException or Newtonsoft.Json.JsonException)
            {
                // The library's message may show a part of the secret.
                throw new StoreException(
                    $"{Where} needs the key of a service account, in Google's JSON: {names.Credentials}.",
                    isTemporary: false,
                    inner: null);
            }
        }

        if (settings.Url is not null)
        {
            return null;
        }

        try
        {
            var credential = await GoogleCredential.GetApplicationDefaultAsync(cancellation).ConfigureAwait(false);
            return credential.CreateScoped(Scope);
        }
        catch (InvalidOperationException e)
        {
            throw new StoreException(
                $"{Where} needs credentials, and none are found: {names.Credentials}.", isTemporary: false, e);
        }
    }

    private async Task<string?> ReadKeyAsync(CancellationToken cancellation)
    {
        if (settings.KeyPath is not { } path)
        {
            return null;
        }

        try
        {
            using var file = new StreamReader(path);
            var text = new char[MaxKeyBytes];
            var length = await file.ReadBlockAsync(text, cancellation).ConfigureAwait(false);
            return new string(text, 0, length);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StoreException(
                $"{Where} needs a key, and its file cannot be read: {e.Message}", isTemporary: false, null);
        }
    }
}
