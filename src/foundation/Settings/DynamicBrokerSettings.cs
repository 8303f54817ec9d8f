using System.Collections.Frozen;

namespace Milena.Settings;

/// <summary>
/// The broker settings that can be changed at run time: Kafka's dynamic settings, and Milena's own.
/// <see cref="SettingsWithoutEffect"/> lists those that are stored but ignored. A change of
/// <c>num.recovery.threads.per.data.dir</c> takes effect at the next start.
/// </summary>
public static class DynamicBrokerSettings
{
    /// <summary>
    /// Settings that exist only at run time, never in a configuration file: temporary throttles as in Kafka (KIP-73,
    /// KIP-113), and Milena's own.
    /// </summary>
    private static readonly FrozenDictionary<string, SettingDefinition> RunTimeOnlyByName =
        new[]
        {
            "leader.replication.throttled.rate",
            "follower.replication.throttled.rate",
            "replica.alter.log.dirs.io.max.bytes.per.second",
        }
            .Select(
                name => new SettingDefinition(
                    name, SettingType.Long, Default: "9223372036854775807", Valid: "0..", BrokerSynonyms: []))
            .Concat(OwnBrokerSettings.All)
            .ToFrozenDictionary(definition => definition.Name);

    /// <summary>The per-broker TLS and SASL settings, which apply to all listeners of that broker.</summary>
    private static readonly FrozenSet<string> SecuritySettings =
    [
        "principal.builder.class",
        "sasl.enabled.mechanisms",
        "sasl.jaas.config",
        "sasl.mechanism.inter.broker.protocol",
        "sasl.kerberos.kinit.cmd",
        "sasl.kerberos.min.time.before.relogin",
        "sasl.kerberos.principal.to.local.rules",
        "sasl.kerberos.service.name",
        "sasl.kerberos.ticket.renew.jitter",
        "sasl.kerberos.ticket.renew.window.factor",
        "sasl.login.refresh.buffer.seconds",
        "sasl.login.refresh.min.period.seconds",
        "sasl.login.refresh.window.factor",
        "sasl.login.refresh.window.jitter",
        "ssl.cipher.suites",
        "ssl.client.auth",
        "ssl.enabled.protocols",
        "ssl.endpoint.identification.algorithm",
        "ssl.engine.factory.class",
        "ssl.keymanager.algorithm",
        "ssl.protocol",
        "ssl.provider",
        "ssl.secure.random.implementation",
        "ssl.trustmanager.algorithm",
    ];

    private static readonly FrozenSet<string> Names = SettingTable.Topic.All
        .Where(definition => definition.BrokerSynonyms.Count > 0)
        .Select(definition => definition.BrokerSynonyms[0])
        .Concat(
        [
            "max.connections",
            "max.connections.per.ip",
            "max.connections.per.ip.overrides",
            "max.connection.creation.rate",
        ])
        .Concat(["log.cleaner.threads", "log.cleaner.dedupe.buffer.size", "log.cleaner.io.buffer.load.factor"])
        .Concat(["log.cleaner.io.buffer.size", "log.cleaner.io.max.bytes.per.second", "log.cleaner.backoff.ms"])
        .Concat([CordonedLogDirs.Setting, "milena.disk.reserve.bytes", "num.recovery.threads.per.data.dir"])
        .Concat(["remote.log.manager.copy.max.bytes.per.second", "remote.log.manager.fetch.max.bytes.per.second"])
        .Concat(
        [
            "remote.fetch.max.wait.ms",
            "remote.list.offsets.request.timeout.ms",
            "remote.log.index.file.cache.total.size.bytes",
        ])
        .Concat(
        [
            "follower.fetch.last.tiered.offset.enable",
            "producer.id.expiration.ms",
            "transaction.partition.verification.enable",
        ])
        .Concat(
        [
            "group.coordinator.cached.buffer.max.bytes",
            "share.coordinator.cached.buffer.max.bytes",
            "config.providers",
            "metric.reporters",
        ])
        .Concat(
        [
            "group.consumer.assignment.interval.ms",
            "group.share.assignment.interval.ms",
            "group.streams.assignment.interval.ms",
        ])
        .Concat(BrokerSettingRules.ThreadCounts)
        .Concat(SecuritySettings)
        .Concat(ListenerSettings.Defining)
        .Concat(RunTimeOnlyByName.Keys)
        .ToFrozenSet();

    /// <summary>The settings that no configuration file may have.</summary>
    public static IEnumerable<SettingDefinition> RunTimeOnly => RunTimeOnlyByName.Values;

    public static bool Contains(string name) => Names.Contains(name) || HasListenerPrefix(name);

    /// <summary>
    /// Whether the setting is one of a key store or a trust store. At run time, these can be set only with a listener's
    /// prefix.
    /// </summary>
    public static bool NeedsListenerPrefix(string name) =>
        name == "ssl.key.password" || name.StartsWith("ssl.keystore.", StringComparison.Ordinal)
        || name.StartsWith("ssl.truststore.", StringComparison.Ordinal);

    /// <summary>Whether the setting applies to one broker only, and cannot be set for all.</summary>
    public static bool IsOfOneBroker(string name)
    {
        if (name is CordonedLogDirs.Setting or OwnBrokerSettings.Decommission)
        {
            return true;
        }

        var configuresListener = HasListenerPrefix(name) && !ListenerSettings.IsLimit(name);
        return configuresListener || SecuritySettings.Contains(name) || ListenerSettings.Defining.Contains(name);
    }

    /// <summary>
    /// Whether the setting has one value for the whole cluster, and cannot be set for a single broker.
    /// </summary>
    public static bool IsOfAllBrokers(string name) =>
        name is OwnBrokerSettings.BalancerEnable or OwnBrokerSettings.PartitionsInFlight
        or OwnBrokerSettings.Voters
        or OwnBrokerSettings.SettleMs or OwnBrokerSettings.LeaderReturnMs;

    /// <summary>
    /// Finds any broker setting, whether it belongs in the configuration file or exists only at run time.
    /// </summary>
    public static SettingDefinition? Find(string name) =>
        SettingTable.Broker.Find(name) ?? RunTimeOnlyByName.GetValueOrDefault(name);

    /// <summary>Whether the setting is reported only when it is set.</summary>
    public static bool IsTemporary(string name) => RunTimeOnlyByName.ContainsKey(name) || HasListenerPrefix(name);

    private static bool HasListenerPrefix(string name) => ListenerSettings.WithoutPrefix(name) is not null;
}
