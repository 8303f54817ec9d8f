namespace Milena.Settings;

/// <summary>
/// Broker settings for a single listener (KIP-103): <c>listener.name.NAME.SETTING</c>, with the listener's name in
/// lower case. A setting for one SASL mechanism has the mechanism after the name, as in
/// <c>listener.name.clients.plain.sasl.jaas.config</c>.
/// </summary>
public static class ListenerSettings
{
    private const string Prefix = "listener.name.";

    /// <summary>The settings that say which listeners a broker has, and at which addresses.</summary>
    public static IReadOnlyList<string> Defining { get; } =
        ["listeners", "advertised.listeners", "listener.security.protocol.map"];

    /// <summary>The limits that Kafka also has for single listeners.</summary>
    private static readonly string[] Limits =
        ["max.connections", "max.connection.creation.rate", "num.network.threads"];

    /// <param name="mechanism">Null for a setting that is not for one mechanism.</param>
    public static string NameOf(string listener, string setting, string? mechanism = null)
    {
        var mechanismPrefix = mechanism is null ? "" : $"{mechanism.ToLowerInvariant()}.";
        return $"{Prefix}{listener.ToLowerInvariant()}.{mechanismPrefix}{setting}";
    }

    /// <summary>Whether the setting can make a listener ask for a login.</summary>
    public static bool DecidesLogin(string name) =>
        Defining.Contains(name) || (WithoutPrefix(name) ?? name) == "ssl.client.auth";

    /// <summary>Whether the name is a TLS setting of a listener. These may change while the listener runs.</summary>
    public static bool IsOfTls(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal)
        && name.Contains(".ssl.", StringComparison.Ordinal)
        && SettingTable.Broker.Find(name) is not null;

    /// <summary>
    /// Whether the name is a limit of a listener. Unlike the listener's other settings, these can be set for all
    /// brokers at once.
    /// </summary>
    public static bool IsLimit(string name) => Limits.Contains(WithoutPrefix(name));

    /// <returns>
    /// The name of the setting after the listener and the mechanism; null if the name is not a listener setting.
    /// </returns>
    internal static string? WithoutPrefix(string name) => FindUnprefixed(name, SettingTable.Broker.ByName)?.Name;

    /// <returns>
    /// The definition of the setting after the prefix, without a default; null if the name is not a listener setting.
    /// </returns>
    internal static SettingDefinition? Find(
        string name, IReadOnlyDictionary<string, SettingDefinition> brokerSettings) =>
        FindUnprefixed(name, brokerSettings) is { } definition ? definition with { Name = name, Default = null } : null;

    private static SettingDefinition? FindUnprefixed(
        string name, IReadOnlyDictionary<string, SettingDefinition> brokerSettings)
    {
        if (!name.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return null;
        }

        for (var dot = name.IndexOf('.', Prefix.Length); dot > Prefix.Length; dot = name.IndexOf('.', dot + 1))
        {
            if (brokerSettings.TryGetValue(name[(dot + 1)..], out var definition)
                && CanBeSetPerListener(definition.Name))
            {
                return definition;
            }
        }

        return null;
    }

    private static bool CanBeSetPerListener(string setting) =>
        setting.StartsWith("ssl.", StringComparison.Ordinal)
        || setting.StartsWith("sasl.", StringComparison.Ordinal)
        || setting == "connections.max.reauth.ms"
        || Limits.Contains(setting);
}
