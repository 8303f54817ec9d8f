using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Milena.Platform;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Services;

/// <summary>
/// Connects to an HTTP service named in a mirror's settings. The node's own credentials are never sent to it.
/// </summary>
public static class SourceService
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(30);

    /// <param name="url">The service URL. Credentials in the URL are sent with basic authentication.</param>
    /// <returns>
    /// A client whose base address has no login. For TLS it has the mirror's trust store and key store, if there are
    /// any.
    /// </returns>
    public static HttpClient Open(MirrorSettings settings, string url)
    {
        var address = new Uri(url);
        var withoutLogin = address.GetComponents(
            UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped);
        var http = HttpClientFactory.CreateClient(
            new Handler(settings),
            new HttpClientOptions
            {
                BaseAddress = new Uri(withoutLogin.TrimEnd('/') + "/"),
                Timeout = ResponseTimeout,
            });
        if (address.UserInfo.Length > 0)
        {
            http.DefaultRequestHeaders.Authorization =
                new AuthenticationHeaderValue(
                    "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(Uri.UnescapeDataString(address.UserInfo))));
        }

        return http;
    }

    /// <summary>
    /// Loads certificates on the first request, so that a missing file fails requests instead of client creation.
    /// </summary>
    private sealed class Handler(MirrorSettings settings) : HttpMessageHandler
    {
        private readonly Lazy<HttpMessageInvoker> _inner =
            new(() => CreateInvoker(settings), LazyThreadSafetyMode.PublicationOnly);

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            _inner.Value.SendAsync(request, cancellationToken);

        protected override void Dispose(bool disposing)
        {
            if (disposing && _inner.IsValueCreated)
            {
                _inner.Value.Dispose();
            }

            base.Dispose(disposing);
        }

        private static HttpMessageInvoker CreateInvoker(MirrorSettings settings)
        {
            try
            {
                var handler = settings.Security.Tls is { } tls
                    ? new RenewingHandler(new CertificateStores(tls, TimeProvider.System), CreateHandler)
                    : CreateHandler(certificates: null);
                return new HttpMessageInvoker(handler);
            }
            catch (FormatException e)
            {
                throw new HttpRequestException(settings.Hide(e.Message), e);
            }
        }

        private static HttpMessageHandler CreateHandler(LoadedCertificates? certificates) =>
            HttpClientFactory.CreateHandler(new HttpHandlerOptions
            {
                Decompression = DecompressionMethods.GZip,
                ConnectTimeout = ConnectTimeout,
                Tls = new()
                {
                    CertificateChainPolicy = certificates?.Trusted is { } trusted
                        ? PeerCertificate.PolicyFor(trusted)
                        : null,
                    ClientCertificateContext = certificates?.Identity,
                },
            });
    }
}
