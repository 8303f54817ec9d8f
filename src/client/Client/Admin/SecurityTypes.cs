namespace Milena.Client;

/// <summary>The type of resource that a rule applies to, with Kafka's numeric values.</summary>
public enum AclResourceType : sbyte
{
    /// <summary>Only in filters.</summary>
    Any = 1,

    /// <summary>A topic.</summary>
    Topic = 2,

    /// <summary>A group.</summary>
    Group = 3,

    /// <summary>The cluster itself, whose name is <c>kafka-cluster</c>.</summary>
    Cluster = 4,

    /// <summary>A producer's transactional id.</summary>
    TransactionalId = 5,

    /// <summary>A delegation token.</summary>
    DelegationToken = 6,

    /// <summary>A user, as the owner of delegation tokens.</summary>
    User = 7,
}

/// <summary>How a rule's name is compared, with Kafka's numeric values.</summary>
public enum AclPattern : sbyte
{
    /// <summary>Only in filters: rules of either pattern with this very name.</summary>
    Any = 1,

    /// <summary>Only in filters: all rules that apply to a resource of this name.</summary>
    Match = 2,

    /// <summary>The rule applies to exactly this name, or to all names if it is <c>*</c>.</summary>
    Literal = 3,

    /// <summary>The rule applies to all names that begin with this one.</summary>
    Prefixed = 4,
}

/// <summary>Whether a rule allows or denies, with Kafka's numeric values.</summary>
public enum AclPermission : sbyte
{
    /// <summary>Only in filters.</summary>
    Any = 1,

    /// <summary>Forbids the operation, whatever other rules allow.</summary>
    Deny = 2,

    /// <summary>Permits the operation, unless another rule denies it.</summary>
    Allow = 3,
}

/// <summary>A rule that allows or denies a principal an operation.</summary>
/// <param name="Principal">Such as <c>User:alice</c>; <c>User:*</c> is everybody.</param>
/// <param name="Host">The address that requests come from, <c>*</c> for any.</param>
public sealed record AclRule(
    AclResourceType ResourceType,
    string ResourceName,
    string Principal,
    AclOperation Operation,
    AclPermission Permission = AclPermission.Allow,
    AclPattern Pattern = AclPattern.Literal,
    string Host = "*")
{
    /// <summary>The rule in one line.</summary>
    public override string ToString() =>
        $"{Permission} {Principal} {Operation} on {Pattern} {ResourceType} '{ResourceName}' from {Host}";
}

/// <summary>Selects the rules that match all given fields.</summary>
public sealed record AclFilter(
    AclResourceType ResourceType = AclResourceType.Any,
    string? ResourceName = null,
    string? Principal = null,
    AclOperation Operation = AclOperation.Any,
    AclPermission Permission = AclPermission.Any,
    AclPattern Pattern = AclPattern.Any,
    string? Host = null);

/// <summary>A SCRAM mechanism, with Kafka's numeric values.</summary>
public enum ScramMechanism : sbyte
{
    /// <summary>A mechanism that this client does not know.</summary>
    Unknown = 0,

    /// <summary><c>SCRAM-SHA-256</c>.</summary>
    Sha256 = 1,

    /// <summary><c>SCRAM-SHA-512</c>.</summary>
    Sha512 = 2,
}

/// <summary>How a user's password is stored. The password itself cannot be read.</summary>
/// <param name="Iterations">How often the password was hashed.</param>
public readonly record struct ScramCredential(ScramMechanism Mechanism, int Iterations);

/// <summary>A secret with which a client logs in for the token's owner, until it expires.</summary>
/// <param name="Hmac">The secret.</param>
/// <param name="Expires">When the token expires unless it is renewed.</param>
/// <param name="ExpiresForGood">The token cannot be renewed beyond this time.</param>
public sealed record DelegationToken(
    string Id, ReadOnlyMemory<byte> Hmac, string Owner, string Requester, DateTimeOffset Issued, DateTimeOffset Expires,
    DateTimeOffset ExpiresForGood, IReadOnlyList<string> Renewers);
