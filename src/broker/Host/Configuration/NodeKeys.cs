namespace Milena.Host.Configuration;

/// <summary>The settings that are Milena's own. Everything that Kafka has a name for stands under <c>kafka</c> with that name.</summary>
public static class NodeKeys
{
    public const string NodeId = "milena.node-id";

    /// <summary>The id that a cluster gets when it is founded.</summary>
    public const string ClusterId = "milena.cluster-id";

    public const string Data = "milena.data";
    public const string Listen = "milena.listen";
    public const string ClusterListen = "milena.cluster-listen";
    public const string Join = "milena.join";
    public const string QuorumListen = "milena.quorum-listen";
    public const string MetricsListen = "milena.metrics-listen";
    public const string RegistryListen = "milena.registry.listen";
    public const string RegistrySearchesContexts = "milena.registry.search-contexts";
    public const string RestListen = "milena.rest.listen";
    public const string ConnectListen = "milena.connect.listen";
    public const string SqlListen = "milena.sql.listen";
    public const string PostgresListen = "milena.postgres.listen";
    public const string PostgresPlainPasswords = "milena.postgres.plain-passwords";
    public const string ConsoleListen = "milena.console.listen";
    public const string ConsoleReadOnly = "milena.console.read-only";
    public const string ConsoleMaskTags = "milena.console.mask.tags";
    public const string ConsoleMaskFields = "milena.console.mask.fields";
    public const string ConsoleMaskExcept = "milena.console.mask.except";
    public const string ConsoleClusters = "milena.console.clusters";
    public const string PluginPath = "milena.connect.plugin-path";

    /// <summary>Kafka Connect's name for the setting above.</summary>
    public const string KafkasPluginPath = "plugin.path";

    /// <summary>With it, a node takes plug-ins from its cluster.</summary>
    public const string HubKey = "milena.connect.hub.secret.key";

    public const string HubFeeds = "milena.connect.hub.feeds";
    public const string HubInstallers = "milena.connect.hub.installers";

    /// <summary>The first user of a cluster that has no users, as with <c>kafka-storage format</c>.</summary>
    public const string AddScram = "milena.add-scram";

    /// <summary>The feature levels of a new cluster, as with <c>kafka-storage format</c>.</summary>
    public const string ReleaseVersion = "milena.release-version";

    public const string Features = "milena.features";
    public const string Roles = "milena.roles";
    public const string MaxInFlightBytes = "milena.network.max-in-flight-bytes";
    public const string MaxInFlightBytesPerConnection = "milena.network.max-in-flight-bytes-per-connection";
    public const string MaxInFlightRequests = "milena.network.max-in-flight-requests";
    public const string GatherMs = "milena.replication.gather-ms";
    public const string CachedBytes = "milena.replication.cached-bytes";

    /// <summary>Can also be set while the node runs, so that it counts among the broker's settings.</summary>
    public const string DiskReserve = Model.DiskReserve.Setting;

    /// <summary>Where closed segments of topics with <c>remote.storage.enable</c> are copied to.</summary>
    public const string TierUrl = "milena.tier.url";

    public const string LogLevel = "milena.log-level";
    public const string Loggers = "milena.loggers";
    public const string LogFormat = "milena.log-format";
    public const string AllowOpenListeners = "milena.allow-open-listeners";
    public const string ClusterTls = "milena.cluster-tls";

    /// <summary>How clients of the HTTP services log in.</summary>
    public const string HttpAuthentication = "milena.http.authentication";

    public const string HttpTls = "milena.http.tls";

    /// <summary>The topic for audit events. Without it, nothing is audited.</summary>
    public const string AuditTopic = "milena.audit.topic";

    /// <summary>The events that are audited besides refusals.</summary>
    public const string AuditEvents = "milena.audit.events";

    /// <summary>Any of these four settings switches alerts on.</summary>
    public const string AlertsWebhook = "milena.alerts.webhook.url";

    public const string AlertsIntervalMs = "milena.alerts.interval-ms";
    public const string AlertsHoldMs = "milena.alerts.hold-ms";
    public const string AlertsLag = "milena.alerts.lag";
    public const string AlertsLagMs = "milena.alerts.lag-ms";

    public static IReadOnlyList<string> All { get; } =
    [
        AddScram, ReleaseVersion, Features,
        NodeId, Data, Listen, ClusterListen, Join, QuorumListen, MetricsListen, RegistryListen, RestListen, ConnectListen, SqlListen, ConsoleListen,
        RegistrySearchesContexts, ConsoleReadOnly, ConsoleClusters, PluginPath, Roles,
        MaxInFlightBytes, MaxInFlightBytesPerConnection, MaxInFlightRequests, GatherMs, CachedBytes, DiskReserve, TierUrl, .. TierSettings.Keys,
        LogLevel, LogFormat, AllowOpenListeners, ClusterTls, HttpAuthentication, HttpTls,
        ClusterId, Loggers, PostgresListen, PostgresPlainPasswords,
        .. DurabilitySettings.Keys,
        ConsoleMaskTags, ConsoleMaskFields, ConsoleMaskExcept,
        HubKey, HubFeeds, HubInstallers,
        AuditTopic, AuditEvents, AlertsWebhook, AlertsIntervalMs, AlertsHoldMs, AlertsLag, AlertsLagMs,
    ];

    /// <summary>
    /// The setting that a variable of the process names: <c>MILENA_REGISTRY_LISTEN</c> is <c>milena.registry.listen</c>. Null where it names none.
    /// </summary>
    public static string? OfVariable(string variable) =>
        variable.StartsWith("MILENA_", StringComparison.Ordinal)
            ? All.FirstOrDefault(key => key.Replace('.', '_').Replace('-', '_').ToUpperInvariant() == variable)
            : null;
}

/// <summary>The configuration cannot be used. The message is one line that says what to do; no stack trace helps the user.</summary>
public sealed class StartupException(string message) : Exception(message);
