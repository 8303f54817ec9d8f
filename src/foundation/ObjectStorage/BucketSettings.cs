using System.Net;
using Milena.Platform;

namespace Milena.ObjectStorage;

/// <summary>The settings common to all object stores.</summary>
public abstract record BucketSettings
{
    /// <summary>The name of the bucket. Azure calls it a container.</summary>
    public required string Bucket { get; init; }

    /// <summary>The prefix of all object keys. It is empty or ends with a slash.</summary>
    public required string Prefix { get; init; }

    /// <summary>The URL of the server; null for that of the public cloud.</summary>
    public string? Url { get; init; }

    /// <summary>An HTTP proxy on the way to the store.</summary>
    public Uri? Proxy { get; init; }

    public NetworkCredential? ProxyLogin { get; init; }

    /// <summary>How often a request is retried after a temporary rejection or no response.</summary>
    public int Retries { get; init; } = 2;

    /// <summary>How many objects are listed with one request. Most stores give no more than 1000.</summary>
    public int PageSize { get; init; } = 1000;

    /// <summary>
    /// The timeout of a small request, including its retries. Large requests get more time. Null for no timeout.
    /// </summary>
    public TimeSpan? RequestTimeout { get; init; }

    /// <summary>The timeout of each try of a request; null for none.</summary>
    public TimeSpan? AttemptTimeout { get; init; }

    internal HttpClient CreateHttpClient() => HttpClientFactory.CreateClient(
        new HttpHandlerOptions
        {
            ConnectTimeout = Deadline.ConnectTimeout,
            KeepsCookies = false,
            Proxy = Proxy is null ? null : new WebProxy(Proxy) { Credentials = ProxyLogin },
        },
        new HttpClientOptions { Timeout = AttemptTimeout ?? Timeout.InfiniteTimeSpan });
}
