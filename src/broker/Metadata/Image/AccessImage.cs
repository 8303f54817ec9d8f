using System.Collections.Immutable;
using Milena.Security.Authentication;
using Milena.Security.Quotas;
using Milena.Security.Rules;

namespace Milena.Metadata.Image;

/// <summary>Users, access rules and quotas. Each part stays the same object until it changes.</summary>
/// <param name="Rules">By rule id.</param>
/// <param name="Quotas">By entity, then by <see cref="QuotaKeys"/>.</param>
public sealed record AccessImage(
    ImmutableSortedDictionary<string, UserCredentials> Users,
    ImmutableDictionary<Guid, AccessRule> Rules,
    ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> Quotas)
{
    /// <summary>Delegation tokens by id, including expired ones that the controller has not removed yet.</summary>
    public ImmutableDictionary<string, IssuedToken> Tokens { get; init; } =
        ImmutableDictionary<string, IssuedToken>.Empty;

    public static AccessImage Empty { get; } = new(
        ImmutableSortedDictionary.Create<string, UserCredentials>(StringComparer.Ordinal),
        ImmutableDictionary<Guid, AccessRule>.Empty,
        ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>>.Empty);
}

/// <summary>A user's SCRAM credential for each hash algorithm, or null if the user has none for it.</summary>
public sealed record UserCredentials(ScramCredential? Sha256, ScramCredential? Sha512)
{
    public static UserCredentials None { get; } = new(Sha256: null, Sha512: null);

    public ScramCredential? this[ScramHash hash] => hash == ScramHash.Sha512 ? Sha512 : Sha256;

    public UserCredentials With(ScramHash hash, ScramCredential? credential) =>
        hash == ScramHash.Sha512 ? this with { Sha512 = credential } : this with { Sha256 = credential };
}

/// <summary>The cluster's current credentials for one hash.</summary>
public sealed class ClusterCredentials(MetadataStore metadata, ScramHash hash) : IScramCredentials
{
    public ScramCredential? First =>
        metadata.Current.Access.Users.Values.Select(user => user[hash])
            .FirstOrDefault(credential => credential is not null);

    public ScramCredential? Find(string user) => metadata.Current.Access.Users.GetValueOrDefault(user)?[hash];
}
