using Milena.Model;
using Milena.Security.Auditing;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <param name="Events">The events that are audited besides denials and failed logins.</param>
public sealed record AuditSettings(string Topic, AuditedKinds Events)
{
    /// <returns>Null if auditing is off.</returns>
    /// <exception cref="StartupException">A setting has an invalid value.</exception>
    internal static AuditSettings? Read(IReadOnlyDictionary<string, string> settings)
    {
        var events = AuditedKinds.None;
        foreach (var name in SettingDefinition.SplitList(
            settings.GetValueOrDefault(NodeKeys.AuditEvents, "management")))
        {
            events |= ParseEventKind(name);
        }

        if (settings.GetValueOrDefault(NodeKeys.AuditTopic) is not { Length: > 0 } topic)
        {
            return null;
        }

        if (!TopicNames.TryValidate(topic, out var reason))
        {
            throw new StartupException($"'{topic}' is no value for {NodeKeys.AuditTopic}: {reason}");
        }

        if (TopicNames.IsInternal(topic))
        {
            throw new StartupException(
                $"'{topic}' is no value for {NodeKeys.AuditTopic}: the cluster needs that topic itself.");
        }

        return new AuditSettings(topic, events);
    }

    private static AuditedKinds ParseEventKind(string name) => name switch
    {
        "none" => AuditedKinds.None,
        "management" => AuditedKinds.Management,
        "produce" => AuditedKinds.Produce,
        "consume" => AuditedKinds.Consume,
        _ => throw new StartupException(
            $"'{name}' is no value for {NodeKeys.AuditEvents}: it takes management, produce and consume, with commas in between, or none."),
    };
}
