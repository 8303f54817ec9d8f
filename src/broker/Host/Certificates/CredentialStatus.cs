namespace Milena.Host;

/// <summary>The certificates and passwords that a node's next connections depend on. It holds no secret.</summary>
/// <param name="Trust">Null unless nodes prove themselves by certificate.</param>
/// <param name="PasswordStep">The step of <c>milena secure change-password</c> that is in force; null for none.</param>
public sealed record CredentialStatus(
    IReadOnlyList<CertificateStatus> Certificates, NodeTrustStatus? Trust, string? PasswordStep);

/// <summary>The certificates of one port or outgoing link.</summary>
/// <param name="Name">A listener's name, or <c>cluster</c>, <c>http</c>, <c>inter-broker</c> or <c>ldap</c>.</param>
/// <param name="End">When the first of them expires.</param>
/// <param name="Authority">The subject of that one if it is a CA's; null if it is the node's own.</param>
/// <param name="Problem">A sentence that says why the next start or handshake would fail; null for none.</param>
public sealed record CertificateStatus(string Name, DateTimeOffset End, string? Authority, string? Problem);

/// <summary>What nodes compare to see whether they accept each other's certificates.</summary>
/// <param name="Chain">The key ids of the node's certificate and its issuers; empty if it does not trust them.</param>
public sealed record NodeTrustStatus(IReadOnlyList<string> Chain, IReadOnlyList<CertificateSummary> Trusted);

/// <param name="KeyId">A hash of the public key, which stays the same when a CA's certificate is prolonged.</param>
public sealed record CertificateSummary(string KeyId, string Subject, DateTimeOffset Start, DateTimeOffset End);
