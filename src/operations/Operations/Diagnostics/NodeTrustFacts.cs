namespace Milena.Operations.Diagnostics;

/// <summary>Which certificates a node shows to other nodes, and accepts.</summary>
/// <param name="Chain">The key ids of the node's certificate and its issuers; empty if it does not trust them.</param>
public sealed record NodeTrustFacts(IReadOnlyList<string> Chain, IReadOnlyList<AuthorityFacts> Trusted)
{
    internal bool Trusts(string keyId) => Trusted.Any(authority => authority.KeyId == keyId);
}

/// <summary>A certificate in a trust store.</summary>
/// <param name="KeyId">A hash of its public key.</param>
public sealed record AuthorityFacts(string KeyId, string Subject, DateTimeOffset End);
