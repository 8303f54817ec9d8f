using System.Security.Cryptography.X509Certificates;
using Milena.Host.Configuration;
using Milena.Metadata.Image;
using Milena.Security;
using Milena.Security.Rules;
using Milena.Settings;

namespace Milena.Host;

/// <summary>What a certificate needs to count as a node's, besides a trusted issuer.</summary>
/// <remarks>
/// With <c>milena.cluster-tls-name</c> it needs that name. With a trust store for nodes alone it needs nothing.
/// Otherwise clients may have the same issuer, and its user must be this node's own, or a super user.
/// </remarks>
/// <param name="findUser">Applies <c>ssl.principal.mapping.rules</c>; null if no rule fits.</param>
internal sealed class NodeCertificateRule(NodeConfiguration configuration, Func<X509Certificate2, Principal?> findUser)
{
    public const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    public const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private static readonly string[] TrustStoreSettings = ["ssl.truststore.location", "ssl.truststore.certificates"];

    private readonly string? _nodeName = configuration.ClusterTlsName;
    private readonly bool _trustsOnlyNodes = HasOwnTrustStore(configuration.Kafka);
    private readonly string[] _superUsers =
        AccessPolicy.SuperUsersIn(configuration.Kafka.GetString(AccessPolicy.SuperUsersSetting));

    /// <returns>Null if the certificate is a node's; otherwise a clause about its holder.</returns>
    public string? FindRejection(X509Certificate2 certificate, X509Certificate2 own)
    {
        if (_nodeName is not null)
        {
            return FindMissingName(certificate);
        }

        if (_trustsOnlyNodes || certificate.RawDataMemory.Span.SequenceEqual(own.RawDataMemory.Span))
        {
            return null;
        }

        // Certificates without a subject do not belong to one user.
        if (findUser(certificate) is not { Name.Length: > 0 } user)
        {
            return $"its certificate ({certificate.Subject}) names no user. "
                + $"If it is a node's, set {NodeKeys.ClusterTlsName}";
        }

        if (user == findUser(own) || _superUsers.Contains(user.ToString()))
        {
            return null;
        }

        return $"its certificate ({certificate.Subject}) may be a client's. If it is a node's, add {user} to "
            + $"{AccessPolicy.SuperUsersSetting}, or set {NodeKeys.ClusterTlsName}";
    }

    /// <returns>Null if the certificate has the name, or needs none; otherwise a clause about its holder.</returns>
    public string? FindMissingName(X509Certificate2 certificate)
    {
        // Neither a wildcard nor the common name counts: a client's certificate may have either.
        if (_nodeName is null || certificate.MatchesHostname(_nodeName, allowWildcards: false, allowCommonName: false))
        {
            return null;
        }

        return $"its certificate ({certificate.Subject}) lacks the name {_nodeName}, "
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

    /// <summary>A setting that repeats the trust store of the broker or a listener keeps no client out.</summary>
    private static bool HasOwnTrustStore(StaticSettings kafka) => TrustStoreSettings.Any(setting =>
        kafka.FindSet(ListenerSettings.NameOf(BrokerEndPoint.ClusterListener, setting)) is { Length: > 0 } store
        && kafka.SetNames.Count(
            name => name.EndsWith(setting, StringComparison.Ordinal) && kafka.FindSet(name) == store) == 1);
}
