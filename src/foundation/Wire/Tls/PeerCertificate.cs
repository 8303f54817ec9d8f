using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Milena.Wire;

/// <summary>Validates the peer's certificate, and explains in words what is wrong with it.</summary>
internal static class PeerCertificate
{
    /// <summary>Tolerated as in Java: a chain may end at any trusted certificate, even an intermediate one.</summary>
    private const X509ChainStatusFlags IncompleteChainFlags = X509ChainStatusFlags.PartialChain
        | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>
    /// The policy for building a certificate chain. Create one for each connection, because a connection modifies it.
    /// </summary>
    /// <param name="trusted">Null for what the system trusts.</param>
    public static X509ChainPolicy PolicyFor(X509Certificate2Collection? trusted)
    {
        // Certificates name URLs of intermediates and revocation lists. Never contact a URL that the peer supplies.
        var policy = new X509ChainPolicy
        {
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        if (trusted is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(trusted);
        }

        return policy;
    }

    /// <summary>Decides whether the certificate of the other side is trusted.</summary>
    /// <param name="errors">The errors from the platform's own validation.</param>
    /// <param name="host">The host name that a server's certificate must match; null for no check.</param>
    /// <returns>
    /// Null if the certificate is accepted; otherwise a clause about the peer, such as "it shows no certificate".
    /// </returns>
    public static string? WhyRefused(
        X509Certificate2? certificate,
        X509Chain? chain,
        SslPolicyErrors errors,
        X509Certificate2Collection? trusted,
        string? host)
    {
        if (certificate is null || chain is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable))
        {
            return "it shows no certificate";
        }

        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors)
            && FindChainProblem(certificate, chain, trusted) is { } reason)
        {
            return reason;
        }

        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) && host is not null)
        {
            return $"its certificate ({certificate.Subject}) is not for the host name '{host}'";
        }

        return null;
    }

    private static string? FindChainProblem(
        X509Certificate2 certificate, X509Chain chain, X509Certificate2Collection? trusted)
    {
        var problems = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, status) => all | status.Status);
        if (problems.HasFlag(X509ChainStatusFlags.NotTimeValid))
        {
            var invalid = chain.ChainElements.Select(element => element.Certificate)
                .FirstOrDefault(candidate => candidate.NotAfter < DateTime.Now || candidate.NotBefore > DateTime.Now);
            return DescribeValidityProblem(invalid ?? certificate);
        }

        if ((problems & ~IncompleteChainFlags) == X509ChainStatusFlags.NoError)
        {
            if (trusted is not null && chain.ChainElements.Any(element => IsTrusted(element.Certificate, trusted)))
            {
                return null;
            }

            return $"its certificate ({certificate.Subject}) was issued by {certificate.Issuer}, which is not trusted here";
        }

        var firstProblem = chain.ChainStatus.First(status => (status.Status & ~IncompleteChainFlags) != 0);
        var reason = firstProblem.StatusInformation.Trim().TrimEnd('.');
        return $"its certificate ({certificate.Subject}) is not accepted: {reason}";
    }

    private static bool IsTrusted(X509Certificate2 certificate, X509Certificate2Collection trusted) =>
        trusted.Any(candidate => candidate.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span));

    private static string DescribeValidityProblem(X509Certificate2 certificate)
    {
        if (certificate.NotAfter < DateTime.Now)
        {
            var end = certificate.NotAfter.ToUniversalTime();
            return $"its certificate ({certificate.Subject}) has expired on {end:yyyy-MM-dd HH:mm} UTC";
        }

        var start = certificate.NotBefore.ToUniversalTime();
        return $"its certificate ({certificate.Subject}) is not valid before {start:yyyy-MM-dd HH:mm} UTC: is a clock wrong?";
    }
}
