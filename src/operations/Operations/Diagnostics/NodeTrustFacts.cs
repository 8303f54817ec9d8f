namespace Milena.Operations.Diagnostics;

/// <summary>Which certificates a node with <c>milena.cluster-tls</c> shows to other nodes, and accepts.</summary>
/// <param name="Chain">The key ids of the node's certificate and its issuers; empty if it does not trust them.</param>
/// <param name="IsSharedWithClients">Whether a client's certificate from a trusted CA would pass for a node's.</param>
public sealed record NodeTrustFacts(
    IReadOnlyList<string> Chain, IReadOnlyList<AuthorityFacts> Trusted, bool IsSharedWithClients)
{
    internal bool Trusts(string keyId) => Trusted.Any(authority => authority.KeyId == keyId);
}

/// <summary>A certificate in a trust store.</summary>
/// <param name="KeyId">A hash of its public key.</param>
public sealed record AuthorityFacts(string KeyId, string Subject, DateTimeOffset End);
