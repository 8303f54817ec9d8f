namespace Milena.Settings;

/// <summary>
/// Broker settings for one listener alone (KIP-103): <c>listener.name.NAME.SETTING</c>, with the listener's name in small letters, and with the name of a SASL mechanism behind it
/// where the setting is for that one, as in <c>listener.name.clients.plain.sasl.jaas.config</c>.
/// </summary>
public static class ListenerSettings
{
    private const string Prefix = "listener.name.";

    /// <param name="mechanism">Null for a setting that is not for one mechanism.</param>
    public static string NameOf(string listener, string setting, string? mechanism = null) =>
        $"{Prefix}{listener.ToLowerInvariant()}.{(mechanism is null ? "" : $"{mechanism.ToLowerInvariant()}.")}{setting}";

    /// <summary>Whether it belongs to the TLS of a listener, which may change while the listener runs.</summary>
    public static bool IsOfTls(string name) => name.StartsWith(Prefix, StringComparison.Ordinal) && name.Contains(".ssl.", StringComparison.Ordinal) && SettingTable.Broker.Find(name) is not null;

    /// <returns>The setting behind the prefix, without a default of its own; null where the name is none of a listener's.</returns>
    internal static SettingDefinition? Find(string name, IReadOnlyDictionary<string, SettingDefinition> brokerSettings)
    {
        if (!name.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return null;
        }

        for (var dot = name.IndexOf('.', Prefix.Length); dot > Prefix.Length; dot = name.IndexOf('.', dot + 1))
        {
            if (brokerSettings.TryGetValue(name[(dot + 1)..], out var definition) && IsOfListeners(definition.Name))
            {
                return definition with { Name = name, Default = null };
            }
        }

        return null;
    }

    private static bool IsOfListeners(string setting) =>
        setting.StartsWith("ssl.", StringComparison.Ordinal) || setting.StartsWith("sasl.", StringComparison.Ordinal) || setting == "connections.max.reauth.ms";
}
