using Milena.Host.Configuration;
using Milena.Security.Rules;

namespace Milena.Host;

/// <summary>Refuses the settings that leave a way around logins and ACLs.</summary>
internal static class StrictSecurity
{
    /// <exception cref="StartupException">The settings leave such a way.</exception>
    public static void Check(NodeConfiguration configuration, IReadOnlyDictionary<string, string> own)
    {
        if (!own.Flag(NodeKeys.StrictSecurity, @default: true))
        {
            throw new StartupException(
                $"{NodeKeys.StrictSecurity} cannot be false. Check that the cluster keeps to the rules in "
                    + "docs/operate/security-policy.md, and remove the setting.");
        }

        if (FindIgnoredClassSettings(configuration) is [_, ..] settings)
        {
            throw new StartupException(
                $"Milena runs no Java classes, so the checks of these settings would be lost: {string.Join(", ", settings)}. "
                    + "Replace the checks with ACLs and quotas, and remove the settings.");
        }

        var services = configuration.OpenPorts.Select(open => open.Port.Name).ToList();
        if (configuration.IsSecured && services.Count > 0 && !NodeHttp.RequiresLogin(configuration))
        {
            throw new StartupException(
                $"This node has logins or ACLs, and these services would need no login: {string.Join(", ", services)}. "
                    + $"Set {NodeKeys.HttpAuthentication}=basic, or switch them off with --roles.");
        }
    }

    public static ProtectedTopics FindProtectedTopics(NodeConfiguration configuration)
    {
        var topics = configuration.Modules.SelectMany(module => module.StateTopics(configuration));
        return new ProtectedTopics(topics.Append(configuration.Audit?.Topic).OfType<string>());
    }

    /// <summary>Finds the settings that name a class whose checks the node does not make.</summary>
    private static List<string> FindIgnoredClassSettings(NodeConfiguration configuration)
    {
        var kafka = configuration.Kafka;
        var names = kafka.SetNames.Where(name => IsCheckingClassSetting(name) && !IsBuiltIn(kafka.GetString(name)));
        return [.. names.Order(StringComparer.Ordinal)];
    }

    /// <param name="name">A broker setting, with or without a listener's prefix.</param>
    private static bool IsCheckingClassSetting(string name) =>
        IdleSettings.CheckingClassSettings.Any(setting => name.EndsWith(setting, StringComparison.Ordinal));

    /// <summary>The node itself does what Kafka's own classes and Confluent's handler for LDAP do.</summary>
    private static bool IsBuiltIn(string className) =>
        string.IsNullOrWhiteSpace(className)
        || className.StartsWith("org.apache.kafka.", StringComparison.Ordinal)
        || LoginMechanisms.IsLdap(className);
}
