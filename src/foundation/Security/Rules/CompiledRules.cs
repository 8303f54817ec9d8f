namespace Milena.Security.Rules;

internal enum AclDecision
{
    NoRule,
    Allowed,
    Denied,
}

/// <summary>
/// Rules indexed by principal, resource type and name, so that a check reads only a few of them, however many there
/// are. Immutable.
/// </summary>
internal sealed class CompiledRules
{
    private readonly Dictionary<Principal, NamedRules?[]> _byPrincipal;
    private readonly Dictionary<string, NamedRules?[]> _byGroup;

    /// <summary>Ignores case, as a directory does: it may spell one group in several ways.</summary>
    private readonly Dictionary<string, NamedRules?[]> _denyRulesByGroup;

    private readonly NamedRules?[] _groupDenyRules;
    private readonly IUserGroups? _directory;
    private readonly NamedRules?[] _wildcardUserRules;
    private readonly NamedRules?[] _allRules = new NamedRules?[ResourceTypeCount];

    /// <summary>One more than the highest number of a resource type.</summary>
    private const int ResourceTypeCount = (int)ResourceType.User + 1;

    /// <param name="directory">The user directory for group lookups; null if groups come only from tokens.</param>
    public CompiledRules(IEnumerable<AccessRule> rules, IUserGroups? directory)
    {
        var parsed = rules.Select(rule => (Principal: Principal.Parse(rule.Principal), Rule: rule))
            .Where(entry => Enum.IsDefined(entry.Rule.ResourceType))
            .ToList();
        _byPrincipal = parsed.GroupBy(entry => entry.Principal)
            .ToDictionary(
                group => group.Key, group => IndexByResourceType(group.Select(entry => entry.Rule)), Principal.ByName);
        _byGroup = _byPrincipal.Where(pair => pair.Key.Type == Principal.GroupType)
            .ToDictionary(pair => pair.Key.Name, pair => pair.Value);
        var groupDenials = parsed.FindAll(
            entry => entry is { Principal.Type: Principal.GroupType, Rule.Permission: RulePermission.Deny });
        _denyRulesByGroup = groupDenials
            .GroupBy(entry => entry.Principal.Name, entry => entry.Rule, StringComparer.OrdinalIgnoreCase)
            .ToDictionary(group => group.Key, IndexByResourceType, StringComparer.OrdinalIgnoreCase);
        _groupDenyRules = IndexByResourceType(groupDenials.Select(entry => entry.Rule));
        _directory = directory;
        _wildcardUserRules = _byPrincipal.GetValueOrDefault(Principal.Parse(AccessRule.Everyone))
            ?? new NamedRules?[ResourceTypeCount];
        _allRules = IndexByResourceType(parsed.Select(entry => entry.Rule));
    }

    public AclDecision Decide(Principal principal, string host, Operation operation, Resource resource)
    {
        var type = (int)resource.Type;
        var permissions = default(Permissions);
        _wildcardUserRules[type]?.Collect(resource.Name, host, ref permissions);
        if (_byPrincipal.TryGetValue(principal, out var principalRules))
        {
            principalRules[type]?.Collect(resource.Name, host, ref permissions);
        }

        if (_byGroup.Count > 0 && principal.Type == Principal.UserType)
        {
            CollectGroupPermissions(_byGroup, principal.Groups, host, resource, ref permissions);
            var isCurrent = _directory is not { IsOutdated: true };
            if (FindDirectoryGroups(principal) is { } directoryGroups)
            {
                CollectGroupPermissions(_denyRulesByGroup, directoryGroups, host, resource, ref permissions);
                if (isCurrent)
                {
                    CollectGroupPermissions(_byGroup, directoryGroups, host, resource, ref permissions);
                }
            }
            else
            {
                // While the user's groups are unknown, every rule that denies a group applies.
                _groupDenyRules[type]?.Collect(resource.Name, host, ref permissions);
            }
        }

        return permissions.Decide(operation);
    }

    /// <summary>Whether any rule matches the resource, for any principal and operation.</summary>
    public bool HasRuleFor(Resource resource) => _allRules[(int)resource.Type]?.HasAny(resource.Name) == true;

    /// <summary>Whether the operation is allowed on at least one possible resource name of this type.</summary>
    public bool IsAllowedSomewhere(Principal principal, string host, Operation operation, ResourceType type)
    {
        var groups = principal.Groups.Concat(FindDirectoryGroups(principal) ?? []).Append(AccessRule.Any);
        var ruleSets = groups.Select(_byGroup.GetValueOrDefault)
            .Prepend(_wildcardUserRules)
            .Prepend(_byPrincipal.GetValueOrDefault(principal));
        var names = ruleSets.SelectMany(rules => rules?[(int)type]?.SampleNames ?? []);

        // Test one sample name per rule with a full decision, because a deny rule for the same name or for a shorter
        // prefix overrides an allow rule.
        return names.Any(name => Decide(principal, host, operation, new Resource(type, name)) == AclDecision.Allowed);
    }

    private IReadOnlyList<string>? FindDirectoryGroups(Principal principal) =>
        _directory is null ? Array.Empty<string>() : _directory.Of(principal.Name);

    private static void CollectGroupPermissions(
        Dictionary<string, NamedRules?[]> byGroup,
        IReadOnlyList<string> groups,
        string host,
        Resource resource,
        ref Permissions permissions)
    {
        if (groups.Count > 0)
        {
            byGroup.GetValueOrDefault(AccessRule.Any)?[(int)resource.Type]?.Collect(
                resource.Name, host, ref permissions);
        }

        for (var i = 0; i < groups.Count; i++)
        {
            byGroup.GetValueOrDefault(groups[i])?[(int)resource.Type]?.Collect(resource.Name, host, ref permissions);
        }
    }

    private static NamedRules?[] IndexByResourceType(IEnumerable<AccessRule> rules)
    {
        var byType = new NamedRules?[ResourceTypeCount];
        foreach (var group in rules.GroupBy(rule => rule.ResourceType))
        {
            byType[(int)group.Key] = new NamedRules(group);
        }

        return byType;
    }
}

/// <summary>What rules allow and deny, as bit sets of operations.</summary>
internal struct Permissions
{
    private uint _allowed;
    private uint _denied;

    public void Add(in Permissions others)
    {
        _allowed |= others._allowed;
        _denied |= others._denied;
    }

    public void Add(AccessRule rule)
    {
        var operations = rule.Operation == Operation.All ? uint.MaxValue : 1u << (int)rule.Operation;
        if (rule.Permission == RulePermission.Deny)
        {
            _denied |= operations;
            return;
        }

        // Allowing an operation implies allowing the matching describe operation. Denying implies nothing.
        uint impliedOperations = rule.Operation switch
        {
            Operation.Read or Operation.Write or Operation.Delete or Operation.Alter => 1u << (int)Operation.Describe,
            Operation.AlterConfigs => 1u << (int)Operation.DescribeConfigs,
            _ => 0,
        };
        _allowed |= operations | impliedOperations;
    }

    public readonly AclDecision Decide(Operation operation)
    {
        var bit = 1u << (int)operation;
        if ((_denied & bit) != 0)
        {
            return AclDecision.Denied;
        }

        return (_allowed & bit) != 0 ? AclDecision.Allowed : AclDecision.NoRule;
    }
}
