using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Milena.Platform;
using Milena.Wire;

namespace Milena.Host;

/// <summary>
/// Sends requests to services outside of this node. It uses nothing of the node's own identity: no certificate and no
/// token.
/// </summary>
public sealed class BasicLoginHandler : DelegatingHandler
{
    private readonly AuthenticationHeaderValue? _login;

    /// <param name="login">As <c>user:password</c>; null for none.</param>
    /// <param name="trusted">Only its trust store is used. Null for the certificates that the system trusts.</param>
    public BasicLoginHandler(string? login, CertificateStores? trusted)
    {
        _login = login is null ? null : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        InnerHandler = trusted is null
            ? CreateHandler(trusted: null)
            : new RenewingHandler(trusted, certificates => CreateHandler(certificates.Trusted));
    }

    protected override Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        request.Headers.Authorization = _login;
        return base.SendAsync(request, cancellationToken);
    }

    private static HttpMessageHandler CreateHandler(X509Certificate2Collection? trusted) =>
        HttpClientFactory.CreateHandler(new HttpHandlerOptions
        {
            DrainsAbandonedResponses = false,
            Tls = new() { CertificateChainPolicy = trusted is null ? null : PeerCertificate.PolicyFor(trusted) },
        });
}
