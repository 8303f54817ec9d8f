using System.Net.Security;
using System.Text;

namespace Milena.Platform;

/// <summary>Constructs every HTTP client, and every handler that opens connections.</summary>
internal static class HttpClientFactory
{
    /// <summary>Creates a client with its own connections.</summary>
    public static HttpClient CreateClient(HttpHandlerOptions handlerOptions, HttpClientOptions options) =>
        CreateClient(CreateHandler(handlerOptions), options);

    /// <summary>Creates a client on a handler that is shared, wrapped, or supplied by an application.</summary>
    public static HttpClient CreateClient(
        HttpMessageHandler handler, HttpClientOptions options, bool disposeHandler = true)
    {
        return new HttpClient(handler, disposeHandler)
        {
            BaseAddress = options.BaseAddress,
            Timeout = options.Timeout,
            MaxResponseContentBufferSize = options.MaxResponseBytes,
        };
    }

    public static HttpMessageHandler CreateHandler(HttpHandlerOptions options)
    {
        var handler = new SocketsHttpHandler
        {
            SslOptions = options.Tls,
            Proxy = options.Proxy,
            UseProxy = options.Proxy is not null || options.UsesSystemProxy,
            AllowAutoRedirect = options.FollowsRedirects,
            ConnectTimeout = options.ConnectTimeout,
            PooledConnectionLifetime = options.ConnectionLifetime,
            PooledConnectionIdleTimeout = options.IdleTimeout,
            AutomaticDecompression = options.Decompression,
            UseCookies = options.KeepsCookies,
        };
        if (!options.DrainsAbandonedResponses)
        {
            handler.MaxResponseDrainSize = 0;
        }

        if (options.SendsUtf8Headers)
        {
            handler.RequestHeaderEncodingSelector = (_, _) => Encoding.UTF8;
        }

        return handler;
    }

    /// <summary>TLS that accepts any server's certificate. Use it only where a user's setting asks for that.</summary>
    public static SslClientAuthenticationOptions CreateUnverifiedTls() =>
        new() { RemoteCertificateValidationCallback = (_, _, _, _) => true };
}
