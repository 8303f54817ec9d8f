namespace Milena.Security;

/// <summary>The ways around a node's logins and ACLs that its setup leaves open, for <c>milena doctor</c>.</summary>
/// <remarks>It is part of a node's report, so members may be added but must never be renamed.</remarks>
public sealed record SecurityGaps
{
    /// <summary>Whether a secured broker still takes nodes that do not log in, as during an upgrade.</summary>
    public bool HasOpenClusterPorts { get; init; }

    /// <summary>
    /// The users with <c>Alter</c> on the cluster whose names an identity provider or a user directory can give to an
    /// account.
    /// </summary>
    public IReadOnlyList<string> ExternalSuperUsers { get; init; } = [];

    /// <summary>Why the LDAP groups cannot be read, and the effect, in two sentences; null if they can.</summary>
    public string? LdapProblem { get; init; }
}
