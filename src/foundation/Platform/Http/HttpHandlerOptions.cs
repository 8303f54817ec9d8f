using System.Net;
using System.Net.Security;

namespace Milena.Platform;

/// <summary>How an HTTP client connects to servers.</summary>
internal sealed record HttpHandlerOptions
{
    /// <summary>As .NET's own handler: it follows redirects, and keeps a busy connection forever.</summary>
    public static HttpHandlerOptions RuntimeDefaults { get; } = new()
    {
        FollowsRedirects = true,
        ConnectionLifetime = Timeout.InfiniteTimeSpan,
    };

    /// <summary>Null to trust the system's certificate authorities, and to present no certificate.</summary>
    public SslClientAuthenticationOptions? Tls { get; init; }

    public IWebProxy? Proxy { get; init; }

    /// <summary>
    /// Whether the system's proxy, such as <c>HTTPS_PROXY</c>, applies if <see cref="Proxy"/> is null.
    /// </summary>
    public bool UsesSystemProxy { get; init; } = true;

    /// <summary>Off by default, because a redirect could send secrets in the headers or body to another host.</summary>
    public bool FollowsRedirects { get; init; }

    /// <summary>The timeout for the TCP connection and the TLS handshake.</summary>
    public TimeSpan ConnectTimeout { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>How long a connection is reused. Only new connections follow changes in DNS.</summary>
    public TimeSpan ConnectionLifetime { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long an unused connection stays open.</summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether the rest of a disposed response is read, to reuse its connection. Clients of SQL turn it off: closing
    /// the connection ends an abandoned query at once.
    /// </summary>
    public bool DrainsAbandonedResponses { get; init; } = true;

    public DecompressionMethods Decompression { get; init; }

    public bool KeepsCookies { get; init; } = true;

    /// <summary>If false, a header that is not ASCII fails the request.</summary>
    public bool SendsUtf8Headers { get; init; }
}
