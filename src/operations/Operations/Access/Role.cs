using Milena.Client;
using Milena.Platform;
using static Milena.Client.AclOperation;

namespace Milena.Operations.Access;

/// <summary>A set of permissions named after a Confluent role. The cluster stores it as ordinary ACLs.</summary>
/// <param name="IsForCluster">
/// Whether the role covers all resources of the cluster. Otherwise it is granted on named ones.
/// </param>
/// <param name="Rights">
/// The operations by resource type. Implied Describe and DescribeConfigs are omitted to reduce overlap between roles.
/// </param>
public sealed record Role(
    string Name, string Summary, bool IsForCluster, IReadOnlyDictionary<AclResourceType, AclOperation[]> Rights)
{
    private static readonly AccessScope Everything = new()
    {
        Topics = ["*"],
        Groups = ["*"],
        TransactionalIds = ["*"],
        IncludesCluster = true,
    };

    /// <summary>The built-in roles, from broadest to narrowest.</summary>
    public static IReadOnlyList<Role> Predefined { get; } =
    [
        DefineRole(
            "SystemAdmin", "do everything", isForCluster: true, topic: [All], group: [All], transaction: [All],
            cluster: [All]),
        DefineRole(
            "ClusterAdmin",
            "manage topics, groups, brokers, users and ACLs",
            isForCluster: true,
            topic: [Create, Delete, Alter, AlterConfigs],
            group: [Delete, AlterConfigs],
            transaction: [Describe],
            cluster: [Create, Alter, AlterConfigs]),
        DefineRole(
            "Operator",
            "see everything but records, and change nothing",
            isForCluster: true,
            topic: [Describe, DescribeConfigs],
            group: [Describe, DescribeConfigs],
            transaction: [Describe],
            cluster: [Describe, DescribeConfigs]),
        DefineRole(
            "ResourceOwner", "do everything with its resources", isForCluster: false, topic: [All], group: [All],
            transaction: [All], cluster: []),
        DefineRole(
            "DeveloperManage",
            "create and delete, without reading or writing",
            isForCluster: false,
            topic: [Create, Delete, DescribeConfigs],
            group: [Delete],
            transaction: [Describe],
            cluster: [Create, DescribeConfigs]),
        DefineRole(
            "DeveloperWrite", "produce", isForCluster: false, topic: [Write], group: [], transaction: [Write],
            cluster: [IdempotentWrite]),
        DefineRole(
            "DeveloperRead", "consume", isForCluster: false, topic: [Read], group: [Read], transaction: [Describe],
            cluster: []),
    ];

    /// <exception cref="FormatException">There is no such role.</exception>
    public static Role Named(string name) =>
        Predefined.FirstOrDefault(role => role.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
        ?? throw new FormatException(
            $"'{name}' is no role. There are: {string.Join(", ", Predefined.Select(role => role.Name))}."
                + Spelling.Suggest(name, Predefined.Select(role => role.Name)));

    /// <summary>The rules that give a user or a group this role.</summary>
    /// <exception cref="FormatException">The role is not for these resources.</exception>
    public IReadOnlyList<AclRule> RulesFor(string user, AccessScope scope)
    {
        if (IsForCluster && scope.Resources.Any(resource => resource.Type != AclResourceType.Cluster))
        {
            throw new FormatException($"{Name} is for the whole cluster, and cannot be limited to some resources.");
        }

        var effectiveScope = IsForCluster ? Everything : scope;
        var resources = effectiveScope.Resources.ToList();
        if (resources.Count == 0 || resources.Exists(resource => !Rights.ContainsKey(resource.Type)))
        {
            throw new FormatException(
                $"{Name} is granted on resources of these kinds: {string.Join(", ", Rights.Keys.Select(RuleText.WordOf))}.");
        }

        var principal = AccessGrant.PrincipalOf(user);
        return [.. resources.SelectMany(
            resource => RulesOn(new(resource.Type, resource.Name, principal, All, Pattern: resource.Pattern)))
            .Distinct()];
    }

    /// <summary>The role's rules for the principal and the resource of another rule.</summary>
    internal IEnumerable<AclRule> RulesOn(AclRule example) =>
        (Rights.GetValueOrDefault(example.ResourceType) ?? [])
            .Select(operation => example with { Operation = operation });

    private static Role DefineRole(
        string name, string summary, bool isForCluster,
        AclOperation[] topic, AclOperation[] group, AclOperation[] transaction, AclOperation[] cluster)
    {
        var rights = new Dictionary<AclResourceType, AclOperation[]>
        {
            [AclResourceType.Topic] = topic,
            [AclResourceType.Group] = group,
            [AclResourceType.TransactionalId] = transaction,
            [AclResourceType.Cluster] = cluster,
        };
        return new Role(name, summary, isForCluster, rights.Where(pair => pair.Value.Length > 0).ToDictionary());
    }
}
