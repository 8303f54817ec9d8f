using System.Collections.Frozen;

namespace Milena.Security.Rules;

/// <summary>Decides by access rules, as Kafka's own authorizer does.</summary>
/// <remarks>
/// A rule that denies wins over all that allow. A resource without any rule is open to super users alone, or to all where the settings say so. The rules are compiled when the first
/// question comes after a change, so that a thousand changes in a row cost one compilation.
/// </remarks>
/// <param name="rules">Gives the rules of the moment: the same object as long as they have not changed.</param>
/// <param name="superUsers">Principals in text form that may do everything (<c>super.users</c>).</param>
/// <param name="allowWithoutRule">Whether a resource is open that no rule speaks of (<c>allow.everyone.if.no.acl.found</c>).</param>
public sealed class RuleAuthorizer(Func<IEnumerable<KeyValuePair<Guid, AccessRule>>> rules, IEnumerable<string> superUsers, bool allowWithoutRule) : IAuthorizer
{
    private readonly FrozenSet<Principal> _superUsers = superUsers.Select(Principal.Parse).ToFrozenSet();
    private readonly Lock _compiling = new();
    private volatile Compilation? _compilation;

    private sealed record Compilation(object Source, CompiledRules Rules);

    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
        Current.Decide(principal, host, operation, resource) switch
        {
            Verdict.Allowed => true,
            Verdict.NoRule when allowWithoutRule && !Current.SpeaksOf(resource) => true,
            _ => _superUsers.Contains(principal),
        };

    /// <remarks>A name that no rule speaks of is asked for too: a client that may do something with every resource without a rule may do it somewhere.</remarks>
    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
        IsAllowed(principal, host, operation, new Resource(type, NamedRules.Unnamed)) || Current.IsAllowedSomewhere(principal, host, operation, type);

    private CompiledRules Current
    {
        get
        {
            var source = rules();
            return _compilation is { } compilation && ReferenceEquals(compilation.Source, source) ? compilation.Rules : Compile();
        }
    }

    private CompiledRules Compile()
    {
        lock (_compiling)
        {
            var source = rules();
            if (_compilation is not { } compilation || !ReferenceEquals(compilation.Source, source))
            {
                _compilation = compilation = new Compilation(source, new CompiledRules(source.Select(rule => rule.Value)));
            }

            return compilation.Rules;
        }
    }
}
