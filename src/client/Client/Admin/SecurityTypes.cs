namespace Milena.Client;

/// <summary>The type of resource that a rule applies to, with Kafka's numeric values.</summary>
public enum AclResourceType : sbyte
{
    /// <summary>Only in filters.</summary>
    Any = 1,
    Topic = 2,
    Group = 3,
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

/// <summary>How a rule's name is compared, with Kafka's numeric values.</summary>
public enum AclPattern : sbyte
{
    /// <summary>Only in filters: rules of either pattern with this very name.</summary>
    Any = 1,

    /// <summary>Only in filters: all rules that apply to a resource of this name.</summary>
    Match = 2,
    Literal = 3,
    Prefixed = 4,
}

/// <summary>Has Kafka's numeric values.</summary>
public enum AclPermission : sbyte
{
    /// <summary>Only in filters.</summary>
    Any = 1,
    Deny = 2,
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
    public override string ToString() => $"{Permission} {Principal} {Operation} on {Pattern} {ResourceType} '{ResourceName}' from {Host}";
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

/// <summary>Has Kafka's numeric values.</summary>
public enum ScramMechanism : sbyte
{
    Unknown = 0,
    Sha256 = 1,
    Sha512 = 2,
}

/// <param name="Iterations">How often the password was hashed.</param>
public readonly record struct ScramCredential(ScramMechanism Mechanism, int Iterations);

/// <param name="Hmac">The secret.</param>
/// <param name="Expires">When the token expires unless it is renewed.</param>
/// <param name="ExpiresForGood">The token cannot be renewed beyond this time.</param>
public sealed record DelegationToken(
    string Id, ReadOnlyMemory<byte> Hmac, string Owner, string Requester, DateTimeOffset Issued, DateTimeOffset Expires,
    DateTimeOffset ExpiresForGood, IReadOnlyList<string> Renewers);
