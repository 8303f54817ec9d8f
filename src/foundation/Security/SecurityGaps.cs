namespace Milena.Security;

/// <summary>The ways around a node's logins and ACLs that its setup leaves open, for <c>milena doctor</c>.</summary>
/// <remarks>It is part of a node's report, so members may be added but must never be renamed.</remarks>
public sealed record SecurityGaps
{
    /// <summary>The setting with which a node refuses what earlier versions have accepted.</summary>
    public const string StrictSetting = "milena.security.strict";

    /// <summary>Whether the node has logins or ACLs, but not <see cref="StrictSetting"/>.</summary>
    public bool IsLenient { get; init; }

    /// <summary>The services that need no login, although the broker has logins or ACLs.</summary>
    public IReadOnlyList<string> OpenServices { get; init; } = [];

    /// <summary>Whether other machines can act as nodes, although the broker has logins or ACLs.</summary>
    public bool HasOpenClusterPorts { get; init; }

    /// <summary>The HTTP services without logins that serve a browser under any host name.</summary>
    public IReadOnlyList<string> ServicesWithoutHostCheck { get; init; } = [];

    /// <summary>The settings that name a Java class with security checks, which the node cannot run.</summary>
    public IReadOnlyList<string> IgnoredClassSettings { get; init; } = [];

    /// <summary>The data directories that every account of the machine can enter.</summary>
    public IReadOnlyList<string> OpenDirectories { get; init; } = [];

    /// <summary>
    /// The users with <c>Alter</c> on the cluster whose names an identity provider or a user directory can give to an
    /// account.
    /// </summary>
    public IReadOnlyList<string> ExternalSuperUsers { get; init; } = [];

    /// <summary>Why the LDAP groups cannot be read, and the effect, in two sentences; null if they can.</summary>
    public string? LdapProblem { get; init; }
}
