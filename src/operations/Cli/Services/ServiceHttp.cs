using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Milena.Cli.Logins;
using Milena.Platform;
using Milena.Wire;

namespace Milena.Cli.Services;

/// <summary>
/// Creates HTTP clients for services such as the schema registry, with TLS and credentials from Kafka client settings.
/// </summary>
internal static class ServiceHttp
{
    /// <param name="address">
    /// The service URL. Credentials in the URL take precedence over those in the settings.
    /// </param>
    /// <returns>A client without a base address. The caller disposes it.</returns>
    /// <exception cref="CommandException">
    /// A setting is not understood, or a store of certificates cannot be read.
    /// </exception>
    public static HttpClient Open(Uri address, ClientSettings settings)
    {
        var login = settings.Services;
        var handler = HandlerOf(settings, hasTls: address.Scheme == Uri.UriSchemeHttps);
        var http = HttpClientFactory.CreateClient(handler, new HttpClientOptions());
        var basicLogin = address.UserInfo.Length > 0 ? Uri.UnescapeDataString(address.UserInfo) : login.BasicAuth;
        if (basicLogin is not null)
        {
            var encoded = Convert.ToBase64String(Encoding.UTF8.GetBytes(basicLogin));
            http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", encoded);
        }
        else if (login.BearerToken is { } token)
        {
            http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        }

        return http;
    }

    /// <summary>Creates the message handler alone, for a client that sets its own authorization header.</summary>
    /// <exception cref="CommandException">
    /// A setting is not understood, or a store of certificates cannot be read.
    /// </exception>
    public static HttpMessageHandler HandlerOf(ClientSettings settings, bool hasTls)
    {
        var stores = hasTls ? settings.ServiceTls : null;
        // Skip the saved login: its token would override the user identified by the client certificate.
        if (stores?.Current.Identity is not null && !settings.NeedsSavedLogin)
        {
            return new Handler(stores);
        }

        return new LoginHandler(LoginStore.ForCurrentUser, new Handler(stores));
    }

    /// <summary>Rewrites connection errors into messages that say what to do.</summary>
    private sealed class Handler : DelegatingHandler
    {
        private volatile string? _certificateError;

        public Handler(CertificateStores? stores)
        {
            InnerHandler = HttpClientFactory.CreateHandler(new HttpHandlerOptions
            {
                FollowsRedirects = true,
                DrainsAbandonedResponses = false,
                Tls = stores is null ? null : CreateTlsOptions(stores),
            });
        }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            }
            catch (HttpRequestException e)
                when (e.HttpRequestError == HttpRequestError.SecureConnectionError
                    || IsClientCertificateRejection(e, request.RequestUri!))
            {
                var explanation = _certificateError
                    ?? $"TLS cannot be set up ({e.GetBaseException().Message.TrimEnd('.')}). If the server has no TLS there, "
                        + "its address begins with http://. "
                    + "If it asks for a client's certificate, name the file with it in ssl.keystore.location=FILE, in the settings of --config.";
                throw new HttpRequestException(e.HttpRequestError, explanation, e);
            }
            catch (HttpRequestException e)
                when (e.HttpRequestError == HttpRequestError.ResponseEnded
                    && request.RequestUri!.Scheme == Uri.UriSchemeHttp)
            {
                throw new HttpRequestException(
                    e.HttpRequestError,
                    "it ends the connection without a response. If it has TLS, its address begins with https://.",
                    e);
            }
        }

        private SslClientAuthenticationOptions CreateTlsOptions(CertificateStores stores)
        {
            var options = stores.Options;
            var certificates = stores.Current;
            return new SslClientAuthenticationOptions
            {
                ClientCertificateContext = certificates.Identity,
                EnabledSslProtocols = options.Protocols,
                CipherSuitesPolicy = ClientTls.SuitesOf(options),
                // Without configured trusted certificates, use the system's, as a browser does.
                CertificateChainPolicy = certificates.Trusted is null
                    ? null
                    : PeerCertificate.PolicyFor(certificates.Trusted),
                RemoteCertificateValidationCallback = ValidateServer,
            };

            bool ValidateServer(
                object connection, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
            {
                var host = options.CheckHostName ? ((SslStream)connection).TargetHostName : null;
                var rejection = ExplainRejection(
                    certificate as X509Certificate2, chain, errors, certificates.Trusted, host);
                _certificateError = rejection;
                return rejection is null;
            }
        }

        /// <summary>
        /// Detects a refused client certificate under TLS 1.3, which shows only as an I/O error after the request has
        /// begun.
        /// </summary>
        private static bool IsClientCertificateRejection(HttpRequestException error, Uri address) =>
            address.Scheme == Uri.UriSchemeHttps
                && error is { HttpRequestError: HttpRequestError.Unknown, InnerException: IOException }
                && error.GetBaseException() is not SocketException;

        /// <returns>Null for a certificate that is accepted.</returns>
        private static string? ExplainRejection(
            X509Certificate2? certificate,
            X509Chain? chain,
            SslPolicyErrors errors,
            X509Certificate2Collection? trusted,
            string? host)
        {
            if (PeerCertificate.WhyRefused(certificate, chain, errors, trusted, host: null) is { } reason)
            {
                if (certificate is null || chain is null)
                {
                    return $"{reason}.";
                }

                if (chain.ChainStatus.Any(status => status.Status.HasFlag(X509ChainStatusFlags.NotTimeValid)))
                {
                    return $"{reason}. The server needs a new one; 'milena secure renew' issues those of a closed cluster.";
                }

                return $"{reason}. If that is right, name the file with the issuer's certificate in ssl.truststore.location=FILE, "
                    + "in the settings of --config.";
            }

            if (PeerCertificate.WhyRefused(certificate, chain, errors, trusted, host) is { } mismatch)
            {
                return $"{mismatch}. Use a name that it is for: {string.Join(", ", ListAlternativeNames(certificate!))}.";
            }

            return null;
        }

        private static IEnumerable<string> ListAlternativeNames(X509Certificate2 certificate) =>
            certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
                .SelectMany(
                    names => names.EnumerateDnsNames()
                        .Concat(names.EnumerateIPAddresses().Select(address => address.ToString())));
    }
}
