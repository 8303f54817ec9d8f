using Milena.Client;

namespace Milena.Operations.Access;

/// <summary>
/// A role that a user or a group has, on one resource or on the whole cluster: it has all rules of that role there.
/// </summary>
public sealed record RoleBinding(Role Role, IReadOnlyList<AclRule> Rules)
{
    public string Principal => Rules[0].Principal;

    /// <summary>What the role is held on, in words.</summary>
    public string Resource => Role.IsForCluster ? "everything" : RuleText.ResourceOf(Rules[0]);

    /// <summary>
    /// The roles that these rules make up, however they were added. A role is left out if wider ones explain all its
    /// rules.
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
    /// What it takes to revoke a role: its rules go, except those that another role of the principal needs too.
    /// </summary>
    /// <param name="revoked">The rules of the role.</param>
    /// <param name="held">All rules of the principal.</param>
    /// <returns>The rules to delete, and the roles that keep the others.</returns>
    public static (IReadOnlyList<AclRule> Deleted, IReadOnlyList<RoleBinding> Keeping) Revoke(
        IReadOnlyList<AclRule> revoked, IReadOnlyList<AclRule> held)
    {
        var keeping = In(held)
            .Where(other => other.Rules.Except(revoked).Any() && other.Rules.Intersect(revoked).Any())
            .ToList();
        return ([.. revoked.Intersect(held).Except(keeping.SelectMany(other => other.Rules))], keeping);
    }
}
