using Milena.Client;

namespace Milena.Operations.Resources;

/// <summary>
/// The resources declared in a file or read from a cluster. A null property means that kind is neither read nor
/// changed.
/// </summary>
public sealed record ResourceSet
{
    /// <summary>Whether an export lacks SQL statements that the user may not see.</summary>
    public bool HasHiddenStatements { get; init; }

    /// <summary>The settings that apply to all brokers.</summary>
    public SettingsResource? Cluster { get; init; }

    public IReadOnlyList<TopicResource>? Topics { get; init; }

    public IReadOnlyList<SettingsResource>? Groups { get; init; }

    public IReadOnlyList<UserResource>? Users { get; init; }

    public IReadOnlyList<RuleResource>? Rules { get; init; }

    public IReadOnlyList<QuotaResource>? Quotas { get; init; }

    /// <summary>The compatibility of subjects that have none of their own.</summary>
    public string? Compatibility { get; init; }

    public IReadOnlyList<SubjectResource>? Schemas { get; init; }

    public IReadOnlyList<ConnectorResource>? Connectors { get; init; }

    public IReadOnlyList<SqlResource>? Sql { get; init; }
}

/// <param name="Line">The 1-based line in the file; 0 for a resource that was read from a cluster.</param>
public closed record Resource(int Line);

/// <summary>The value of a setting or a password.</summary>
/// <param name="Text">The value; null if <paramref name="Source"/> does not provide it.</param>
/// <param name="Source">
/// Where the value comes from, such as "the variable X"; null for a literal in the file. A value with a source is never
/// printed.
/// </param>
public sealed record Given(string? Text, string? Source = null)
{
    /// <summary>A secret that the cluster has, and that is not exported.</summary>
    public static Given Withheld { get; } = new(null, "the cluster");

    public override string ToString() => Source is null ? Secrets.Quoted(Text) : Secrets.Hidden;
}

/// <param name="Name">The group id, or empty for the cluster-wide broker settings.</param>
public sealed record SettingsResource(string Name, IReadOnlyDictionary<string, Given> Settings, int Line = 0)
    : Resource(Line);

/// <param name="Partitions">
/// The partition count. If null, a new topic gets the brokers' default, and an existing topic keeps its count.
/// </param>
/// <param name="Replicas">The replication factor. Null has the same meaning as for the partition count.</param>
public sealed record TopicResource(
    string Name, int? Partitions, int? Replicas, IReadOnlyDictionary<string, Given> Settings, int Line = 0)
    : Resource(Line);

public sealed record UserResource(string Name, Given Password, IReadOnlyList<ScramMechanism> Mechanisms, int Line = 0)
    : Resource(Line);

public sealed record RuleResource(AclRule Rule, int Line = 0) : Resource(Line);

public sealed record QuotaResource(QuotaEntity Entity, IReadOnlyDictionary<string, double> Limits, int Line = 0)
    : Resource(Line);

/// <param name="Versions">The subject's versions, oldest first.</param>
public sealed record SubjectResource(
    string Name, string? Compatibility, IReadOnlyList<SchemaResource> Versions, int Line = 0) : Resource(Line);

/// <summary>One version of a subject.</summary>
/// <param name="Number">
/// The version number in the registry that the schema was exported from, if any. References in the file use this
/// number.
/// </param>
/// <param name="Metadata">The schema's metadata in the registry's JSON format.</param>
/// <param name="RuleSet">The schema's rule set in the registry's JSON format.</param>
public sealed record SchemaResource(
    int? Number,
    string Type,
    string Text,
    IReadOnlyList<SchemaLink> References,
    string? Metadata,
    string? RuleSet,
    int Line = 0) : Resource(Line);

/// <param name="Version">Null for the subject's last version in the file, or else in the registry.</param>
public sealed record SchemaLink(string Name, string Subject, int? Version);

/// <param name="State">
/// RUNNING, PAUSED or STOPPED; null to leave an existing connector as it is, and to run a new one.
/// </param>
public sealed record ConnectorResource(
    string Name, string? State, IReadOnlyDictionary<string, Given> Settings, int Line = 0) : Resource(Line);

public sealed record SqlResource(string Statement, int Line = 0) : Resource(Line);
