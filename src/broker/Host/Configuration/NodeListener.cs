using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>The Kafka listener from whose settings the Akka and quorum ports take their credentials.</summary>
/// <param name="Name">Null if the node has no inter-broker listener.</param>
/// <param name="Mechanism">The SASL mechanism of the node's login; null for a listener without SASL.</param>
internal sealed record NodeListener(StaticSettings Kafka, string? Name, bool HasTls, string? Mechanism)
{
    private const string JaasConfig = "sasl.jaas.config";

    /// <summary>The setting with a login that is only for the ports between nodes.</summary>
    public static string OwnLoginSetting { get; } = ListenerSettings.NameOf(BrokerEndPoint.ClusterListener, JaasConfig);

    /// <returns>Null unless the first of <c>controller.listener.names</c> has TLS or SASL.</returns>
    public static NodeListener? FindProtectedController(StaticSettings kafka)
    {
        if (SettingDefinition.SplitList(kafka.FindSet("controller.listener.names") ?? "") is not [var first, ..])
        {
            return null;
        }

        var name = first.ToUpperInvariant();
        var protocol = Listener.ParseProtocolMap(kafka.GetString("listener.security.protocol.map"))
            .GetValueOrDefault(name, name);
        var hasTls = protocol is "SSL" or "SASL_SSL";
        var hasSasl = protocol is "SASL_PLAINTEXT" or "SASL_SSL";
        var mechanism = hasSasl ? kafka.GetString("sasl.mechanism.controller.protocol") : null;
        return hasTls || hasSasl ? new NodeListener(kafka, name, hasTls, mechanism) : null;
    }

    public static NodeListener OfBrokers(NodeConfiguration configuration)
    {
        var kafka = configuration.Kafka;
        var listener = BrokerSecurity.FindInterBrokerListener(configuration);
        var mechanism = listener is { HasSasl: true } ? kafka.GetString("sasl.mechanism.inter.broker.protocol") : null;
        return new NodeListener(kafka, listener?.Name, listener is { HasTls: true }, mechanism);
    }

    /// <summary>The most specific value wins: the nodes' own, the listener's, the broker's.</summary>
    public string? FindTlsSetting(string setting) =>
        Kafka.FindSet(ListenerSettings.NameOf(BrokerEndPoint.ClusterListener, setting))
        ?? (Name is null ? null : Kafka.FindSet(ListenerSettings.NameOf(Name, setting)))
        ?? Kafka.FindSet(setting);

    /// <returns>The name of the setting that has the node's login; null if none is set for a password.</returns>
    public string? FindLoginSetting()
    {
        List<string> settings = [OwnLoginSetting];
        if (Name is not null && Mechanism is "PLAIN" or "SCRAM-SHA-256" or "SCRAM-SHA-512")
        {
            settings.Add(ListenerSettings.NameOf(Name, JaasConfig, Mechanism));
            settings.Add(ListenerSettings.NameOf(Name, JaasConfig));
            settings.Add(JaasConfig);
        }

        return settings.Find(setting => Kafka.FindSet(setting) is not null);
    }
}
