using System.Collections.Frozen;

namespace Milena.Security.Rules;

/// <summary>Decides by access rules, as Kafka's own authorizer does.</summary>
/// <remarks>
/// A deny rule wins over all allow rules. A resource without any rule is open only to super users, or to all if the
/// settings say so. The rules are compiled at the first check after a change, so that a thousand changes in a row cost
/// one compilation.
/// </remarks>
/// <param name="rules">Returns the current rules: the same object until they change.</param>
/// <param name="superUsers">Principals in text form that may do everything (<c>super.users</c>).</param>
/// <param name="allowWithoutRule">
/// Whether a resource that no rule matches is open to all (<c>allow.everyone.if.no.acl.found</c>).
/// </param>
/// <param name="directory">The user directory for group lookups; null if groups come only from tokens.</param>
public sealed class RuleAuthorizer(
    Func<IEnumerable<KeyValuePair<Guid, AccessRule>>> rules,
    IEnumerable<string> superUsers,
    bool allowWithoutRule,
    IUserGroups? directory = null)
    : IAuthorizer
{
    private readonly FrozenSet<Principal> _superUsers = superUsers.Select(Principal.Parse)
        .ToFrozenSet(Principal.ByName);
    private readonly FrozenSet<string> _superGroups =
        superUsers.Select(Principal.Parse)
            .Where(principal => principal.Type == Principal.GroupType)
            .Select(principal => principal.Name)
            .ToFrozenSet();

    private readonly Lock _compileLock = new();
    private volatile Compilation? _compilation;

    /// <summary>Selects the rules that count.</summary>
    internal Func<AccessRule, bool> Filter { get; init; } = _ => true;

    private sealed record Compilation(object Source, CompiledRules Rules);

    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
        CurrentRules.Decide(principal, host, operation, resource) switch
        {
            AclDecision.Allowed => true,
            AclDecision.NoRule when allowWithoutRule && !CurrentRules.HasRuleFor(resource) => true,
            _ => IsSuperUser(principal),
        };

    /// <remarks>
    /// The first check uses a name that no rule mentions. It covers super users, wildcard rules, and the setting that
    /// opens resources without a rule.
    /// </remarks>
    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
        IsAllowed(principal, host, operation, new Resource(type, NamedRules.ImpossibleName))
        || CurrentRules.IsAllowedSomewhere(principal, host, operation, type);

    internal bool IsSuperUser(Principal principal)
    {
        if (_superUsers.Contains(principal))
        {
            return true;
        }

        if (_superGroups.Count == 0 || principal.Type != Principal.UserType)
        {
            return false;
        }

        if (HasSuperGroup(principal.Groups))
        {
            return true;
        }

        return directory is { IsOutdated: false }
            && directory.Of(principal.Name) is { } directoryGroups
            && HasSuperGroup(directoryGroups);
    }

    private bool HasSuperGroup(IReadOnlyList<string> groups)
    {
        for (var i = 0; i < groups.Count; i++)
        {
            if (_superGroups.Contains(groups[i]))
            {
                return true;
            }
        }

        return false;
    }

    private CompiledRules CurrentRules
    {
        get
        {
            var source = rules();
            if (_compilation is { } compilation && ReferenceEquals(compilation.Source, source))
            {
                return compilation.Rules;
            }

            return CompileIfChanged();
        }
    }

    private CompiledRules CompileIfChanged()
    {
        lock (_compileLock)
        {
            var source = rules();
            if (_compilation is not { } compilation || !ReferenceEquals(compilation.Source, source))
            {
                var selected = source.Select(rule => rule.Value).Where(Filter);
                compilation = new Compilation(source, new CompiledRules(selected, directory));
                _compilation = compilation;
            }

            return compilation.Rules;
        }
    }
}
