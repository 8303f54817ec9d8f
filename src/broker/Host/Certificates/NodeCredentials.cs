using Milena.Host.Configuration;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Host;

/// <summary>Judges the certificates that a node has loaded, for its alerts and metrics.</summary>
/// <param name="tls">Null without <c>milena.cluster-tls</c>.</param>
/// <param name="listUses">The ports and links that have TLS, except those between nodes.</param>
internal sealed class NodeCredentials(
    NodeConfiguration configuration, ClusterTls? tls, Func<IEnumerable<CertificateUse>> listUses, TimeProvider time)
{
    private static readonly string[] TrustStoreSettings = ["ssl.truststore.location", "ssl.truststore.certificates"];

    private readonly BrokerLogin? _login = BrokerSecurity.FindPlainLogin(configuration);

    public CredentialStatus ReadStatus()
    {
        var now = time.GetUtcNow();
        List<CertificateStatus> certificates =
            [.. listUses().Select(use => use.ReadStatus(now)).OfType<CertificateStatus>()];
        var passwordStep = _login?.Passwords.Current.Step;
        if (tls is null)
        {
            return new CredentialStatus(certificates, Trust: null, passwordStep);
        }

        var betweenNodes = new CertificateUse("cluster", tls.Stores, ShowsOwn: true, ChecksPeers: true);
        var trust = ReadTrust(betweenNodes);
        var status = betweenNodes.ReadStatus(now)!;
        certificates.Add(status with { Problem = status.Problem ?? FindRejection(betweenNodes, trust) });
        return new CredentialStatus(certificates, trust, passwordStep);
    }

    private NodeTrustStatus ReadTrust(CertificateUse betweenNodes)
    {
        var trusted = betweenNodes.ReadTrusted();
        var chain = betweenNodes.ReadChain().ConvertAll(certificate => certificate.KeyId);
        var isTrusted = trusted.Exists(authority => chain.Contains(authority.KeyId));
        return new NodeTrustStatus(isTrusted ? chain : [], trusted, IsTrustSharedWithClients());
    }

    /// <summary>Finds why nodes with the same settings as this one would reject its certificate.</summary>
    private string? FindRejection(CertificateUse betweenNodes, NodeTrustStatus trust)
    {
        var certificate = betweenNodes.Stores.Current.Identity!.TargetCertificate;
        if (trust.Chain.Count == 0)
        {
            return $"Its trust store lacks {certificate.Issuer}, which has issued its own certificate.";
        }

        var quorumHost = (configuration.QuorumListen ?? configuration.ClusterListen).Host;
        var isHostChecked = betweenNodes.Stores.Options.CheckHostName
            && configuration.Join.Count > 0
            && Uri.CheckHostName(quorumHost) != UriHostNameType.Unknown;
        var defect = new NodeCertificateRule(configuration.ClusterTlsName)
            .FindDefect(certificate, isHostChecked ? quorumHost : null);
        return defect is null ? null : $"Other nodes refuse it, because {defect}.";
    }

    private bool IsTrustSharedWithClients()
    {
        if (configuration.ClusterTlsName is not null || HasOwnTrustStore(BrokerEndPoint.ClusterListener))
        {
            return false;
        }

        var ofBrokers = BrokerSecurity.FindInterBrokerListener(configuration);
        var isForBrokersOnly = ofBrokers is not null && configuration.Listeners.Count > 1;
        return !isForBrokersOnly || !HasOwnTrustStore(ofBrokers!.Name);
    }

    /// <summary>A setting that repeats the broker's trust store keeps no client out.</summary>
    private bool HasOwnTrustStore(string listener) => TrustStoreSettings.Any(setting =>
        configuration.Kafka.FindSet(ListenerSettings.NameOf(listener, setting)) is { } store
        && store != configuration.Kafka.FindSet(setting));
}
