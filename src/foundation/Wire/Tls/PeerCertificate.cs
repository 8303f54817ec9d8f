using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Milena.Wire;

/// <summary>Judges the certificate of the other side of a connection, and says in words what is wrong with it.</summary>
public static class PeerCertificate
{
    /// <summary>A chain may end at any certificate that is trusted, also at one that another has signed, as in Java.</summary>
    private const X509ChainStatusFlags EndsEarly = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>The rules by which the system follows a certificate to its root. To be made for each connection: a connection adds to it.</summary>
    /// <param name="trusted">Null for what the system trusts.</param>
    public static X509ChainPolicy PolicyFor(X509Certificate2Collection? trusted)
    {
        // Certificates name addresses for further ones and for lists of revoked ones. Nothing that the other side names is asked.
        var policy = new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (trusted is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(trusted);
        }

        return policy;
    }

    /// <param name="errors">What the system found.</param>
    /// <param name="host">That a server's certificate must be for; null where it may be for any.</param>
    /// <returns>Null for a certificate that is accepted, else why it is not, as the end of a sentence about the other side.</returns>
    public static string? WhyRefused(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, X509Certificate2Collection? trusted, string? host)
    {
        if (certificate is null || chain is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable))
        {
            return "it shows no certificate";
        }

        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors) && WhyBroken(certificate, chain, trusted) is { } reason)
        {
            return reason;
        }

        return errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) && host is not null
            ? $"its certificate ({certificate.Subject}) is not for the host name '{host}'"
            : null;
    }

    private static string? WhyBroken(X509Certificate2 certificate, X509Chain chain, X509Certificate2Collection? trusted)
    {
        var problems = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, one) => all | one.Status);
        if (problems.HasFlag(X509ChainStatusFlags.NotTimeValid))
        {
            var now = chain.ChainElements.Select(element => element.Certificate).FirstOrDefault(one => one.NotAfter < DateTime.Now || one.NotBefore > DateTime.Now) ?? certificate;
            return now.NotAfter < DateTime.Now
                ? $"its certificate ({now.Subject}) has expired on {now.NotAfter.ToUniversalTime():yyyy-MM-dd HH:mm} UTC"
                : $"its certificate ({now.Subject}) is not valid before {now.NotBefore.ToUniversalTime():yyyy-MM-dd HH:mm} UTC: is a clock wrong?";
        }

        if ((problems & ~EndsEarly) == X509ChainStatusFlags.NoError)
        {
            return trusted is not null && chain.ChainElements.Any(element => trusted.Any(one => one.RawDataMemory.Span.SequenceEqual(element.Certificate.RawDataMemory.Span)))
                ? null
                : $"its certificate ({certificate.Subject}) was issued by {certificate.Issuer}, which is not trusted here";
        }

        return $"its certificate ({certificate.Subject}) is not accepted: {chain.ChainStatus.First(one => (one.Status & ~EndsEarly) != 0).StatusInformation.Trim().TrimEnd('.')}";
    }
}
