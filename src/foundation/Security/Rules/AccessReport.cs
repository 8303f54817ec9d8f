using System.Text.Json;

namespace Milena.Security.Rules;

/// <summary>
/// What a broker's decisions depend on, besides the ACLs. Nodes without a broker read the report in order to decide
/// alike, and <c>milena acl why</c> in order to explain a decision.
/// </summary>
/// <remarks>Reports are exchanged between versions, so members may be added but must never be renamed.</remarks>
public sealed record AccessReport(IReadOnlyList<string> SuperUsers, bool AllowWithoutRule, string? AuditTopic)
{
    /// <summary>The broker's <see cref="ProtectedTopics.Configured"/>; null if it protects no topics.</summary>
    public IReadOnlyList<string>? ProtectedNames { get; init; }

    /// <summary>The target of each schedule topic.</summary>
    public IReadOnlyDictionary<string, string> ScheduleTargets { get; init; } = new Dictionary<string, string>();

    /// <summary>The users whose passwords the cluster keeps itself.</summary>
    public IReadOnlyList<string> LocalUsers { get; init; } = [];

    /// <summary>Whether the broker reads groups from a user directory.</summary>
    public bool HasDirectory { get; init; }

    public static AccessReport Parse(ReadOnlySpan<byte> json) => JsonSerializer.Deserialize<AccessReport>(json)!;

    /// <summary>Returns the broker's policy, without its directory.</summary>
    public AccessPolicy ToPolicy() => new(SuperUsers, AllowWithoutRule, AuditTopic)
    {
        Protected = ProtectedNames is null ? null : new ProtectedTopics(ProtectedNames),
    };

    /// <summary>Formats the report as JSON in ASCII.</summary>
    public override string ToString() => JsonSerializer.Serialize(this);
}
