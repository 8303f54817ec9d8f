using Milena.Host.Configuration;

namespace Milena.Host;

/// <summary>Judges the certificates that a node has loaded, for its alerts and metrics.</summary>
/// <param name="tls">Null if the ports between nodes have no certificates to judge.</param>
/// <param name="listUses">The ports and links that have TLS, except those between nodes.</param>
internal sealed class NodeCredentials(
    NodeConfiguration configuration, ClusterTls? tls, Func<IEnumerable<CertificateUse>> listUses, TimeProvider time)
{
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
        var status = betweenNodes.ReadStatus(now)!;
        if (tls.Rule is not { } rule)
        {
            return new CredentialStatus([.. certificates, status], Trust: null, passwordStep);
        }

        var trust = ReadTrust(betweenNodes);
        certificates.Add(status with { Problem = status.Problem ?? FindRejection(tls, rule, trust) });
        return new CredentialStatus(certificates, trust, passwordStep);
    }

    private static NodeTrustStatus ReadTrust(CertificateUse betweenNodes)
    {
        var trusted = betweenNodes.ReadTrusted();
        var chain = betweenNodes.ReadChain().ConvertAll(certificate => certificate.KeyId);
        var isTrusted = trusted.Exists(authority => chain.Contains(authority.KeyId));
        return new NodeTrustStatus(isTrusted ? chain : [], trusted);
    }

    /// <summary>Finds why nodes with the same settings as this one would reject its certificate.</summary>
    private string? FindRejection(ClusterTls betweenNodes, NodeCertificateRule rule, NodeTrustStatus trust)
    {
        var certificate = betweenNodes.Stores.Current.Identity!.TargetCertificate;
        if (trust.Chain.Count == 0)
        {
            return $"Its trust store lacks {certificate.Issuer}, which has issued its own certificate.";
        }

        var quorumHost = (configuration.QuorumListen ?? configuration.ClusterListen).Host;
        var isHostChecked = betweenNodes.ChecksQuorumHost
            && configuration.Join.Count > 0
            && Uri.CheckHostName(quorumHost) != UriHostNameType.Unknown;
        var defect = rule.FindDefect(certificate, isHostChecked ? quorumHost : null);
        return defect is null ? null : $"Other nodes refuse it, because {defect}.";
    }
}
