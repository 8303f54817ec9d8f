using Milena.Client;

namespace Milena.Operations.Access;

/// <summary>
/// A role held by a user or group on one resource or the whole cluster. Holding a role means having all its ACLs.
/// </summary>
public sealed record RoleBinding(Role Role, IReadOnlyList<AclRule> Rules)
{
    public string Principal => Rules[0].Principal;

    /// <summary>A description of the resource to which the role applies.</summary>
    public string Resource => Role.IsForCluster ? "everything" : RuleText.ResourceOf(Rules[0]);

    /// <summary>
    /// Infers role bindings from ACLs, regardless of how the ACLs were created. A role is omitted if broader roles
    /// already account for all its ACLs.
    /// </summary>
    public static IReadOnlyList<RoleBinding> In(IEnumerable<AclRule> rules)
    {
        var bindings = new List<RoleBinding>();
        foreach (var principalRules in rules.Where(rule => rule is { Permission: AclPermission.Allow, Host: "*" })
            .GroupBy(rule => rule.Principal))
        {
            var grantedRules = principalRules.ToHashSet();
            var coveredRules = new HashSet<AclRule>();
            var resources = principalRules.DistinctBy(rule => (rule.ResourceType, rule.ResourceName, rule.Pattern))
                .ToList();
            foreach (var role in Role.Predefined)
            {
                var candidates = role.IsForCluster
                    ? [role.RulesFor(principalRules.Key, new())]
                    : resources.ConvertAll<IReadOnlyList<AclRule>>(resource => [.. role.RulesOn(resource)]);
                foreach (var needed in candidates.Where(
                    needed => grantedRules.IsSupersetOf(needed) && !coveredRules.IsSupersetOf(needed)))
                {
                    bindings.Add(new RoleBinding(role, needed));
                    coveredRules.UnionWith(needed);
                }
            }
        }

        return bindings;
    }

    /// <summary>
    /// Determines which ACLs to delete to revoke a role. ACLs shared with another role of the principal are kept.
    /// </summary>
    /// <param name="revoked">The rules of the role.</param>
    /// <param name="held">All rules of the principal.</param>
    /// <returns>The ACLs to delete, and the role bindings that still need the remaining ACLs.</returns>
    public static (IReadOnlyList<AclRule> Deleted, IReadOnlyList<RoleBinding> Keeping) Revoke(
        IReadOnlyList<AclRule> revoked, IReadOnlyList<AclRule> held)
    {
        var keeping = In(held)
            .Where(other => other.Rules.Except(revoked).Any() && other.Rules.Intersect(revoked).Any())
            .ToList();
        return ([.. revoked.Intersect(held).Except(keeping.SelectMany(other => other.Rules))], keeping);
    }
}
