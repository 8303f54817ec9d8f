using Milena.Client;
using Milena.Operations.Access;
using Milena.Security.Rules;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Access;

/// <summary>
/// Detects ACL changes that would have a different effect in the local cluster than in the source. Performs no I/O.
/// </summary>
/// <param name="here">All ACLs of the local cluster.</param>
/// <param name="madeHere">The local ACLs that were created locally, not copied by the mirror.</param>
/// <param name="isOpen">Whether the local cluster allows everyone to access a resource that has no ACL.</param>
internal sealed class RuleGuard(
    IReadOnlyList<AclRule> source, IReadOnlyList<AclRule> here, IReadOnlySet<AclRule> madeHere, bool isOpen)
{
    private static readonly MirrorSettings AllTopics = new(new Dictionary<string, string> { ["topics"] = "*" });

    private readonly HashSet<AclRule> _source = [.. source];

    /// <summary>The topics of this cluster that do not come from the source.</summary>
    public HashSet<string> LocalTopics { get; init; } = [];

    public HashSet<string> MirroredTopics { get; init; } = [];

    /// <summary>
    /// The topics that are cut over or failing back. They belong to this cluster until they follow again.
    /// </summary>
    public HashSet<string> SwitchedTopics { get; init; } = [];

    /// <summary>Whether a rule lets its principal change the rules, or act as a broker.</summary>
    public static bool IsAdministrative(AclRule rule) => rule is
    {
        ResourceType: AclResourceType.Cluster,
        Permission: AclPermission.Allow,
        Operation: AclOperation.All or AclOperation.Alter or AclOperation.AlterConfigs or AclOperation.ClusterAction,
    };

    /// <returns>Null if a rule of the source may be added here.</returns>
    public MirrorNote? FindObjectionToAdding(AclRule rule)
    {
        var reason = rule switch
        {
            { ResourceType: AclResourceType.Cluster, Permission: AclPermission.Deny } =>
                "it could lock out this cluster's administrators",
            _ when IsAdministrative(rule) || rule.ResourceType == AclResourceType.User =>
                "it would let its user administer this cluster or act as others",
            { ResourceType: AclResourceType.Cluster } when isOpen && !here.Any(IsClusterRule) =>
                "the first ACL for the cluster would lock out all other users",
            { ResourceType: AclResourceType.Cluster } when IsLimitedByUncopiedDenial(rule) =>
                "an ACL that limits it on the source is not copied",
            _ when IsForTopicIn(rule, SwitchedTopics) => "its topic is cut over, and has its own ACLs now",
            _ when DeniesAllWriters(rule) =>
                "it shuts all writers out of the source, and here they must be let in after the cutover",
            { Permission: AclPermission.Allow } when IsForTopicIn(rule, LocalTopics) =>
                "this cluster has a topic of its own with this name",
            { Permission: AclPermission.Allow } when IsForServiceTopic(rule) =>
                "a topic of this name would belong to this cluster's own services",
            _ => null,
        };
        if (reason is null)
        {
            return null;
        }

        // Warn about a skipped Deny ACL, because clients then have more permissions locally than in the source. The
        // exception is an ACL whose only purpose is to keep old writers out of the source.
        var isWriteOnSwitchedTopic = IsForTopicIn(rule, SwitchedTopics) && rule.Operation == AclOperation.Write;
        var isWarning = rule.Permission == AclPermission.Deny && !DeniesAllWriters(rule) && !isWriteOnSwitchedTopic;
        return new MirrorNote(
            RuleText.Of(rule),
            $"It is not copied: {reason}. To have it: {RuleText.CommandToAdd(rule)}",
            IsWarning: isWarning);
    }

    /// <returns>Null if a copied rule that the source no longer has may be deleted here.</returns>
    public MirrorNote? FindObjectionToDeleting(AclRule rule)
    {
        var reason = rule switch
        {
            _ when IsForTopicIn(rule, SwitchedTopics) => "its topic is cut over, and has its own ACLs now",
            _ when isOpen && !IsCoveredByRemainingRule(rule) =>
                $"without any ACL its resource would be open to all ({AccessPolicy.AllowWithoutRuleSetting})",
            { Permission: AclPermission.Deny } when OverlapsLocalGrant(rule) =>
                "it limits an ACL that was made in this cluster",
            _ => null,
        };
        if (reason is null)
        {
            return null;
        }

        return new MirrorNote(
            RuleText.Of(rule),
            $"The source no longer has it, but it stays: {reason}. To delete it: {RuleText.CommandToDelete(rule)}",
            IsWarning: !IsForTopicIn(rule, SwitchedTopics));
    }

    /// <summary>
    /// Returns a note if a prefixed or wildcard ACL also grants access to local, unmirrored topics; otherwise null.
    /// </summary>
    public MirrorNote? FindEffectOnOwnTopics(AclRule rule)
    {
        var isTopicGrant = rule is { ResourceType: AclResourceType.Topic, Permission: AclPermission.Allow };
        var isForManyTopics = rule.Pattern == AclPattern.Prefixed || IsWildcard(rule);
        if (!isTopicGrant || !isForManyTopics)
        {
            return null;
        }

        // Applications' topics come first, so that those of the services do not hide them.
        var covered = LocalTopics
            .Where(topic => !topic.StartsWith("__", StringComparison.Ordinal) && MatchesResource(rule, topic))
            .OrderBy(topic => !AllTopics.TakesTopic(topic))
            .ThenBy(topic => topic, StringComparer.Ordinal)
            .ToList();
        if (covered.Count == 0)
        {
            return null;
        }

        return new MirrorNote(
            RuleText.Of(rule),
            $"Here it also applies to topics that do not come from the source: {Diagnostics.Checks.Names(covered)}. "
                + $"To delete it here for good: {RuleText.CommandToDelete(rule)}");
    }

    private bool IsLimitedByUncopiedDenial(AclRule rule) => source
        .Where(other => IsClusterRule(other) && other.Permission == AclPermission.Deny)
        .Any(denial => MayOverlap(rule, denial) && !here.Contains(denial));

    private bool IsCoveredByRemainingRule(AclRule rule) => here
        .Where(other => madeHere.Contains(other) || _source.Contains(other))
        .Any(remaining => CoversResourcesOf(remaining, rule));

    private bool OverlapsLocalGrant(AclRule rule) => madeHere
        .Where(other => other.Permission == AclPermission.Allow && !_source.Contains(other))
        .Any(grant => MayOverlap(rule, grant));

    /// <summary>
    /// Whether the ACL names a topic reserved for local services. Such a topic may not exist yet, because services
    /// create their topics on demand. It can hold passwords and SQL statements.
    /// </summary>
    private bool IsForServiceTopic(AclRule rule) =>
        rule is { ResourceType: AclResourceType.Topic, Pattern: AclPattern.Literal }
            && !AllTopics.TakesTopic(rule.ResourceName) && !MirroredTopics.Contains(rule.ResourceName);

    /// <summary>
    /// Whether the ACL denies writes to everyone, which fences the source cluster. A narrower Deny ACL may instead
    /// revoke a user's access, and must be copied.
    /// </summary>
    private static bool DeniesAllWriters(AclRule rule) => rule is
    {
        ResourceType: AclResourceType.Topic,
        Permission: AclPermission.Deny,
        Operation: AclOperation.Write,
        Principal: AccessRule.Everyone,
        Host: AccessRule.Any,
    };

    private static bool IsClusterRule(AclRule rule) => rule.ResourceType == AclResourceType.Cluster;

    private static bool IsForTopicIn(AclRule rule, HashSet<string> topics) =>
        rule is { ResourceType: AclResourceType.Topic, Pattern: AclPattern.Literal }
        && topics.Contains(rule.ResourceName);

    private static bool IsWildcard(AclRule rule) =>
        rule is { Pattern: AclPattern.Literal, ResourceName: AccessRule.Any };

    private static bool MatchesResource(AclRule rule, string name)
    {
        if (rule.Pattern == AclPattern.Prefixed)
        {
            return name.StartsWith(rule.ResourceName, StringComparison.Ordinal);
        }

        return IsWildcard(rule) || name == rule.ResourceName;
    }

    /// <summary>Whether one rule names all resources that another does.</summary>
    private static bool CoversResourcesOf(AclRule wide, AclRule narrow)
    {
        if (wide.ResourceType != narrow.ResourceType)
        {
            return false;
        }

        if (IsWildcard(wide))
        {
            return true;
        }

        if (IsWildcard(narrow) || !MatchesResource(wide, narrow.ResourceName))
        {
            return false;
        }

        // A literal name does not cover a prefix.
        return wide.Pattern == AclPattern.Prefixed || narrow.Pattern == AclPattern.Literal;
    }

    /// <summary>Whether two rules can apply to the same user and resource. Any user may be in any group.</summary>
    private static bool MayOverlap(AclRule first, AclRule second)
    {
        if (!CoversResourcesOf(first, second) && !CoversResourcesOf(second, first))
        {
            return false;
        }

        return first.Principal == second.Principal
            || IsGroupOrEveryone(first.Principal)
            || IsGroupOrEveryone(second.Principal);
    }

    private static bool IsGroupOrEveryone(string principal) =>
        principal == AccessRule.Everyone || principal.StartsWith("Group:", StringComparison.Ordinal);
}
