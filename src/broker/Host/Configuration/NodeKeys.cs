using Milena.Host.Modules;

namespace Milena.Host.Configuration;

/// <summary>
/// The keys of Milena-specific settings. Settings that also exist in Kafka keep Kafka's names, in the <c>kafka</c>
/// block.
/// </summary>
public static class NodeKeys
{
    public const string NodeId = "milena.node-id";

    /// <summary>The id that a cluster gets when it is bootstrapped.</summary>
    public const string ClusterId = "milena.cluster-id";

    public const string Data = "milena.data";
    public const string Listen = "milena.listen";
    public const string ClusterListen = "milena.cluster-listen";
    public const string Join = "milena.join";
    public const string QuorumListen = "milena.quorum-listen";
    public const string MetricsListen = "milena.metrics-listen";

    /// <summary>
    /// The settings of a Kafka client, with which a node without the broker role reaches its cluster.
    /// </summary>
    public static SettingSection Client { get; } = new("milena.client");

    public const string BootstrapServers = "milena.client.bootstrap.servers";

    /// <summary>A file with <see cref="Client"/> settings, written without their prefix.</summary>
    public const string ClientConfig = "milena.client-config";

    /// <summary>The first user of a cluster that has no users, as with <c>kafka-storage format</c>.</summary>
    public const string AddScram = "milena.add-scram";

    /// <summary>The feature levels of a new cluster, as with <c>kafka-storage format</c>.</summary>
    public const string ReleaseVersion = "milena.release-version";

    public const string Features = "milena.features";
    public const string Roles = "milena.roles";
    public const string MaxInFlightBytes = "milena.network.max-in-flight-bytes";
    public const string MaxInFlightBytesPerConnection = "milena.network.max-in-flight-bytes-per-connection";
    public const string MaxInFlightRequests = "milena.network.max-in-flight-requests";
    public const string PortableSockets = "milena.network.portable-sockets";
    public const string GatherMs = "milena.replication.gather-ms";
    public const string CachedBytes = "milena.replication.cached-bytes";
    public const string ServiceMemory = Platform.ServiceMemory.Setting;

    /// <summary>Whether a broker runs its services in a child process.</summary>
    public const string ChildProcess = "milena.services.child-process";

    /// <summary>Can be changed at run time, and is therefore stored with the Kafka broker settings.</summary>
    public const string DiskReserve = Platform.DiskReserve.Setting;
    public const string AcceptableLoss = Settings.TopicSettingRules.AcceptableLoss;

    /// <summary>Where closed segments of topics with <c>remote.storage.enable</c> are copied to.</summary>
    public const string TierUrl = "milena.tier.url";

    public const string LogLevel = "milena.log-level";
    public const string Loggers = "milena.loggers";
    public const string LogFormat = "milena.log-format";
    public const string AllowOpenListeners = "milena.allow-open-listeners";

    /// <summary>Whether all clients of a node without a broker may have the permissions of the node's login.</summary>
    public const string AllowSharedLogin = "milena.allow-shared-login";

    /// <summary>The user whose permissions apply to work that has no owner.</summary>
    public const string DefaultOwner = "milena.default-owner";

    /// <summary>Takes only <c>true</c>, which files from <c>milena secure init</c> have.</summary>
    public const string StrictSecurity = "milena.security.strict";

    public const string ClusterTls = "milena.cluster-tls";

    /// <summary>Whether a secured node also talks to nodes that do not log in, while a cluster changes.</summary>
    public const string ClusterLogin = "milena.cluster-login";

    /// <summary>The DNS name that a certificate needs to count as a node's.</summary>
    public const string ClusterTlsName = "milena.cluster-tls-name";

    /// <summary>The listener whose certificates and logins apply to clients over Akka remoting with TLS.</summary>
    public const string RemotingListener = "milena.remoting-listener";

    /// <summary>How clients of the HTTP services log in.</summary>
    public const string HttpAuthentication = "milena.http.authentication";

    public const string HttpTls = "milena.http.tls";
    public const string HttpAllowedHosts = Http.HttpSecurity.AllowedHostsSetting;

    /// <summary>The topic for audit events. Without it, nothing is audited.</summary>
    public const string AuditTopic = "milena.audit.topic";

    /// <summary>The events that are audited besides rejections.</summary>
    public const string AuditEvents = "milena.audit.events";

    public static IReadOnlyList<string> All { get; } =
    [
        AddScram, ReleaseVersion, Features, ClusterId, ServiceMemory, ChildProcess,
        NodeId, Data, Listen, ClusterListen, Join, QuorumListen, MetricsListen, Roles, BootstrapServers, ClientConfig,
        PortableSockets,
        MaxInFlightBytes, MaxInFlightBytesPerConnection, MaxInFlightRequests, GatherMs, CachedBytes, DiskReserve,
        AcceptableLoss,
        ClusterLogin, ClusterTlsName, RemotingListener,
        TierUrl, .. TierSettings.Keys,
        LogLevel, LogFormat, Loggers, AllowOpenListeners, ClusterTls, HttpAuthentication, HttpTls, HttpAllowedHosts,
        AuditTopic, AuditEvents, StrictSecurity, DefaultOwner, AllowSharedLogin,
        .. DurabilitySettings.Keys,
    ];
}

/// <summary>
/// Thrown when the configuration cannot be used. The one-line message tells the user what to do, and is shown without
/// a stack trace.
/// </summary>
public sealed class StartupException : Exception
{
    public StartupException(string message)
        : base(message)
    {
    }

    internal StartupException(string message, Exception? cause)
        : base(message, cause)
    {
    }
}
