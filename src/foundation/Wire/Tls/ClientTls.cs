using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Milena.Wire;

/// <summary>The client's side of TLS.</summary>
internal static class ClientTls
{
    /// <summary>Starts TLS on a connection on which nothing was sent yet.</summary>
    /// <param name="plain">Disposed with the returned stream, or when this fails.</param>
    /// <param name="host">The host name that the server's certificate must match.</param>
    /// <exception cref="IOException">The TLS handshake failed. The message says why.</exception>
    public static async Task<Stream> OpenAsync(
        Stream plain, string host, CertificateStores stores, CancellationToken cancellation)
    {
        string? certificateProblem = null;
        var options = stores.Options;
        var certificates = stores.Current;
        var tls = new SslStream(plain);
        try
        {
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = host,
                    ClientCertificateContext = certificates.Identity,
                    EnabledSslProtocols = options.Protocols,
                    AllowRenegotiation = false,
                    CertificateChainPolicy = PeerCertificate.PolicyFor(certificates.Trusted),
                    CipherSuitesPolicy = SuitesOf(options),
                    RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                    {
                        var expectedHost = options.CheckHostName ? host : null;
                        certificateProblem = certificates.FindPeerProblem(
                            certificate as X509Certificate2, chain, errors, expectedHost);
                        return certificateProblem is null;
                    },
                },
                cancellation).ConfigureAwait(false);
            return tls;
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            throw new IOException(DescribeHandshakeFailure(e, certificateProblem), e);
        }
        catch
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>The cipher suites that the options allow.</summary>
    /// <returns>Null for the system's default cipher suites.</returns>
    public static CipherSuitesPolicy? SuitesOf(TlsOptions options)
    {
        if (options.CipherSuites.Count == 0)
        {
            return null;
        }

        if (!OperatingSystem.IsLinux())
        {
            throw new PlatformNotSupportedException(
                "ssl.cipher.suites works only on Linux: elsewhere the system decides.");
        }

        return new CipherSuitesPolicy(options.CipherSuites);
    }

    private static string DescribeHandshakeFailure(Exception error, string? certificateProblem)
    {
        if (certificateProblem is not null)
        {
            return $"the server is not trusted: {certificateProblem}";
        }

        if (error is IOException)
        {
            return "the server ended the connection while TLS was set up: "
                + $"it may have no TLS there, or refuse this client's certificate ({error.Message.TrimEnd('.')})";
        }

        var cause = error.InnerException ?? error;
        return $"TLS cannot be set up: {cause.Message.TrimEnd('.')}";
    }
}
