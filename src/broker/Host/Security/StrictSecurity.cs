using Milena.Host.Configuration;
using Milena.Network;
using Milena.Security.Rules;

namespace Milena.Host;

/// <summary>
/// The rules of <see cref="NodeKeys.StrictSecurity"/> that concern a node's settings. A node without that setting
/// reports what they would refuse.
/// </summary>
internal static class StrictSecurity
{
    /// <exception cref="StartupException">The node is strict, and its settings leave a way around logins.</exception>
    public static void Check(NodeConfiguration configuration)
    {
        if (!configuration.IsStrict)
        {
            return;
        }

        if (FindIgnoredClassSettings(configuration) is [_, ..] settings)
        {
            throw new StartupException(
                $"Milena runs no Java classes, so the checks of these settings would be lost: {string.Join(", ", settings)}. "
                    + $"{NodeKeys.StrictSecurity} refuses that. Replace the checks with ACLs and quotas, and remove the settings.");
        }

        if (FindOpenServices(configuration) is [_, ..] services)
        {
            throw new StartupException(
                $"These services would need no login: {string.Join(", ", services)}. {NodeKeys.StrictSecurity} refuses that. "
                    + $"Set {NodeKeys.HttpAuthentication}=basic, or switch them off with --roles.");
        }
    }

    /// <summary>Finds the settings that name a class whose checks the node does not make.</summary>
    public static List<string> FindIgnoredClassSettings(NodeConfiguration configuration)
    {
        var kafka = configuration.Kafka;
        var names = kafka.SetNames.Where(name => IsCheckingClassSetting(name) && !IsBuiltIn(kafka.GetString(name)));
        return [.. names.Order(StringComparer.Ordinal)];
    }

    /// <summary>Finds the services that need no login, also those on loopback addresses.</summary>
    public static List<string> FindOpenServices(NodeConfiguration configuration)
    {
        var requiresLogin = configuration.Http.Authentication.Count > 0
            || NodeHttp.CertificatesOf(configuration) == ClientCertificates.Required;
        return requiresLogin ? [] : [.. configuration.OpenPorts.Select(open => open.Port.Name)];
    }

    /// <returns>Null unless the node is strict.</returns>
    public static ProtectedTopics? FindProtectedTopics(NodeConfiguration configuration)
    {
        if (!configuration.IsStrict)
        {
            return null;
        }

        var topics = configuration.Modules.SelectMany(module => module.StateTopics(configuration));
        return new ProtectedTopics(topics.Append(configuration.Audit?.Topic).OfType<string>());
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
