using Milena.Host.Modules;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>The roles that <c>milena.roles</c> chooses from: the broker, and those of the modules' ports.</summary>
internal static class NodeRoles
{
    public const string Broker = "broker";

    public static IReadOnlyList<string> Of(IEnumerable<NodeModule> modules) =>
        [Broker, .. modules.SelectMany(module => module.Ports).Select(port => port.Role).Distinct()];

    /// <param name="text">Comma-separated role names; null for all roles.</param>
    /// <exception cref="StartupException">A role is unknown, or the list is empty.</exception>
    public static IReadOnlySet<string> Parse(string? text, IEnumerable<NodeModule> modules)
    {
        var known = Of(modules);
        var names = text is null ? known : SettingDefinition.SplitList(text);
        var roles = names.ToHashSet(StringComparer.OrdinalIgnoreCase);
        var availableRoles = $"The roles of a node are {string.Join(", ", known)}.";
        if (roles.FirstOrDefault(role => !known.Contains(role, StringComparer.OrdinalIgnoreCase)) is { } unknown)
        {
            throw new StartupException(
                $"Unknown role '{unknown}' in {NodeKeys.Roles}. {availableRoles}{Hints.For(unknown, known)}");
        }

        if (roles.Count <= 0)
        {
            throw new StartupException($"{NodeKeys.Roles} is empty. {availableRoles}");
        }

        return roles;
    }
}
