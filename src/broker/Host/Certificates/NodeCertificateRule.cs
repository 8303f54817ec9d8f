using System.Security.Cryptography.X509Certificates;
using Milena.Host.Configuration;

namespace Milena.Host;

/// <summary>What a certificate needs to count as a node's, besides a trusted issuer.</summary>
/// <param name="nodeName">The DNS name that only nodes have in their certificates; null if none is required.</param>
internal sealed class NodeCertificateRule(string? nodeName)
{
    public const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    public const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    /// <returns>Null if the certificate has the name; otherwise a clause about its holder.</returns>
    public string? FindMissingName(X509Certificate2 certificate)
    {
        // Neither a wildcard nor the common name counts: a client's certificate may have either.
        if (nodeName is null || certificate.MatchesHostname(nodeName, allowWildcards: false, allowCommonName: false))
        {
            return null;
        }

        return $"its certificate ({certificate.Subject}) lacks the name {nodeName}, "
            + $"which {NodeKeys.ClusterTlsName} requires of nodes";
    }

    /// <summary>Finds what other nodes would reject in this node's certificate, apart from issuer and dates.</summary>
    /// <param name="host">The host name that they check; null for none.</param>
    /// <returns>Null if there is nothing; otherwise a clause about this node.</returns>
    public string? FindDefect(X509Certificate2 certificate, string? host)
    {
        if (host is not null && !certificate.MatchesHostname(host))
        {
            return $"its certificate ({certificate.Subject}) is not for the host name '{host}'";
        }

        if (!Allows(certificate, ServerAuthentication) || !Allows(certificate, ClientAuthentication))
        {
            return $"its certificate ({certificate.Subject}) is not for both server and client authentication";
        }

        return FindMissingName(certificate);
    }

    private static bool Allows(X509Certificate2 certificate, string usage) => certificate.Extensions
        .OfType<X509EnhancedKeyUsageExtension>()
        .All(extension => extension.EnhancedKeyUsages[usage] is not null);
}
