using System.Collections.Frozen;

namespace Milena.Settings;

/// <summary>
/// Broker settings that are accepted because Kafka has them, although the features that they control do not exist here
/// yet.
/// </summary>
/// <remarks>The list is an embedded resource. <c>SettingEffectTests</c> verifies it against the source code.</remarks>
public static class SettingsWithoutEffect
{
    private static readonly FrozenSet<string> Names = EmbeddedTable.Read("WithoutEffect.table").ToFrozenSet();

    /// <param name="name">A broker setting, with or without a listener's prefix.</param>
    public static bool Contains(string name) =>
        Names.Contains(ListenerSettings.WithoutPrefix(name) ?? name) || ListenerSettings.IsLimit(name);

    public static IEnumerable<string> All => Names;

    /// <returns>
    /// A warning for the user, or null if the setting takes effect when it is in a node's configuration.
    /// </returns>
    public static string? Explain(string name) => Contains(name) ? "No effect in this version of Milena." : null;

    /// <returns>A warning for the user, or null if the setting takes effect when it is changed at run time.</returns>
    public static string? ExplainAtRunTime(string name, bool isOfOneBroker)
    {
        if (Explain(name) is { } explanation)
        {
            return explanation;
        }

        var setting = ListenerSettings.WithoutPrefix(name) ?? name;
        var isReadAtStart = setting.StartsWith("sasl.", StringComparison.Ordinal)
            || setting is "connections.max.reauth.ms" or "config.providers" or "ssl.endpoint.identification.algorithm";
        if (isReadAtStart)
        {
            return "No effect when set at run time: put it in the node's configuration and restart the node.";
        }

        if (isOfOneBroker && name == "unclean.leader.election.enable")
        {
            return "No effect for one broker: set it for all brokers, or for a topic.";
        }

        return null;
    }
}
