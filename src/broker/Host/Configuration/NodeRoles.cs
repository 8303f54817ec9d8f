using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>The services that <c>milena.roles</c> chooses from.</summary>
public static class NodeRoles
{
    public const string Broker = "broker";
    public const string Registry = "registry";
    public const string Rest = "rest";
    public const string Connect = "connect";
    public const string Sql = "sql";
    public const string Console = "console";

    public static IReadOnlyList<string> All { get; } = [Broker, Registry, Rest, Connect, Sql, Console];

    /// <param name="text">Names with commas in between; null for all.</param>
    /// <exception cref="StartupException">A name is unknown, or the broker is left out.</exception>
    public static IReadOnlySet<string> Parse(string? text)
    {
        var roles = (text is null ? All : SettingDefinition.SplitList(text)).ToHashSet(StringComparer.OrdinalIgnoreCase);
        if (roles.FirstOrDefault(role => !All.Contains(role, StringComparer.OrdinalIgnoreCase)) is { } unknown)
        {
            throw new StartupException($"Unknown role '{unknown}' in {NodeKeys.Roles}. The roles of a node are {string.Join(", ", All)}.");
        }

        return roles.Contains(Broker)
            ? roles
            : throw new StartupException(
                $"{NodeKeys.Roles} is '{text}', and lacks '{Broker}': the other services of a node work through its broker.");
    }
}
