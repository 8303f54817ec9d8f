namespace Milena.Platform;

/// <summary>The address and the limits of an HTTP client's requests. The defaults are .NET's.</summary>
/// <remarks>
/// With <see cref="HttpCompletionOption.ResponseHeadersRead"/>, neither limit covers the body: the caller bounds it.
/// </remarks>
internal sealed record HttpClientOptions
{
    public Uri? BaseAddress { get; init; }

    /// <summary>The timeout for a whole request, including connecting and reading the response.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(100);

    /// <summary>The largest body of a response, after decompression.</summary>
    public long MaxResponseBytes { get; init; } = int.MaxValue;
}
