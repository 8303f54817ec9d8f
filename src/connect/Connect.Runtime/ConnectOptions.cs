using System.Collections.ObjectModel;
using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Connect.Api;
using Milena.Http;
using Milena.Security;

namespace Milena.Connect.Runtime;

/// <summary>The settings of a worker. The names in parentheses are Kafka's.</summary>
public sealed record ConnectOptions
{
    public const string DefaultConfigTopic = "connect-configs";
    public const string DefaultOffsetTopic = "connect-offsets";
    public const string DefaultStatusTopic = "connect-status";

    // The range that brokers accept by default.
    private static readonly TimeSpan MinSessionTimeout = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan MaxSessionTimeout = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan MinHeartbeatInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Creates the options from Kafka's worker settings, as in <c>connect-distributed.properties</c>.
    /// </summary>
    /// <exception cref="ConfigException">A timeout or interval is not a number.</exception>
    public static ConnectOptions Of(IReadOnlyDictionary<string, string?> settings)
    {
        var options = new ConnectOptions();
        // A configured converter does not inherit the settings of the default converter that it replaces.
        var mergedSettings = options.Settings.Where(setting => !HasConfiguredParent(setting.Key)).ToDictionary();
        foreach (var (key, value) in settings)
        {
            mergedSettings[key] = value;
        }

        var sessionTimeout = FindInterval(settings, "session.timeout.ms", MinSessionTimeout, MaxSessionTimeout)
            ?? options.SessionTimeout;
        var heartbeatInterval =
            FindInterval(settings, "heartbeat.interval.ms", MinHeartbeatInterval, sessionTimeout / 3);
        return options with
        {
            SessionTimeout = sessionTimeout,
            HeartbeatInterval = heartbeatInterval ?? options.HeartbeatInterval,
            Group = settings.GetValueOrDefault("group.id") ?? options.Group,
            ConfigTopic = settings.GetValueOrDefault("config.storage.topic") ?? options.ConfigTopic,
            OffsetTopic = settings.GetValueOrDefault("offset.storage.topic") ?? options.OffsetTopic,
            StatusTopic = settings.GetValueOrDefault("status.storage.topic") ?? options.StatusTopic,
            Settings = mergedSettings,
        };

        bool HasConfiguredParent(string key) =>
            settings.Keys.Any(parent => key.StartsWith($"{parent}.", StringComparison.Ordinal));
    }

    /// <summary>Clamps instead of rejecting, because the files of Kafka's worker may have a wider range.</summary>
    /// <returns>Null if the setting is missing or empty.</returns>
    private static TimeSpan? FindInterval(
        IReadOnlyDictionary<string, string?> settings, string name, TimeSpan min, TimeSpan max)
    {
        var text = settings.GetValueOrDefault(name);
        if (string.IsNullOrWhiteSpace(text))
        {
            return null;
        }

        if (!long.TryParse(text, CultureInfo.InvariantCulture, out var ms))
        {
            throw new ConfigException(name, text, "Write a whole number of milliseconds");
        }

        return TimeSpan.FromMilliseconds(Math.Clamp(ms, min.TotalMilliseconds, max.TotalMilliseconds));
    }

    /// <summary>Checks the name of a worker setting. In a node's configuration, such names have a prefix.</summary>
    /// <returns>A warning; null if the setting has an effect.</returns>
    public static string? CheckKey(string prefix, string key) => WorkerKeys.OfNode(prefix).Check(key);

    /// <summary>Creates the options of a standalone worker, as in <c>connect-standalone.properties</c>.</summary>
    /// <param name="settings">The worker settings. They may refer to secrets through <c>config.providers</c>.</param>
    /// <param name="warn">Receives a warning for each setting that has no effect.</param>
    /// <exception cref="Api.ConfigException">
    /// A setting is missing, or does not work without a group of workers.
    /// </exception>
    public static ConnectOptions OfStandalone(IReadOnlyDictionary<string, string?> settings, Action<string> warn)
    {
        WorkerKeys.Standalone.Check(settings.Keys).ToList().ForEach(warn);
        settings = new ConfigProviders(settings).Resolve(settings);
        if (ExactlyOnce.IsEnabled(settings))
        {
            throw new Api.ConfigException(
                "exactly.once.source.support=enabled needs a distributed worker: offsets in a file cannot be part of a transaction.");
        }

        if (settings.GetValueOrDefault(Runtime.OffsetFile.Setting) is not { Length: > 0 } file)
        {
            throw new Api.ConfigException($"The required setting \"{Runtime.OffsetFile.Setting}\" is missing.");
        }

        return Of(settings) with { OffsetFile = file };
    }

    /// <summary>
    /// The file with the offsets of sources (<c>offset.storage.file.filename</c>). With it the worker is standalone: it
    /// has no group and no topics, and forgets its connectors when it ends. Null for a worker of a group.
    /// </summary>
    public string? OffsetFile { get; init; }

    /// <summary>The group of workers that share connectors (<c>group.id</c>).</summary>
    public string Group { get; init; } = "connect-cluster";

    /// <summary>(<c>config.storage.topic</c>)</summary>
    public string ConfigTopic { get; init; } = DefaultConfigTopic;

    /// <summary>(<c>offset.storage.topic</c>)</summary>
    public string OffsetTopic { get; init; } = DefaultOffsetTopic;

    /// <summary>(<c>status.storage.topic</c>)</summary>
    public string StatusTopic { get; init; } = DefaultStatusTopic;

    /// <summary>How long a REST request waits while the worker starts, or for another worker.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(90);

    /// <summary>
    /// The first pause before a failed connector or task is restarted. It doubles up to <see cref="MaxRestartPause"/>.
    /// </summary>
    public TimeSpan MinRestartPause { get; init; } = TimeSpan.FromSeconds(10);

    public TimeSpan MaxRestartPause { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How often a worker checks whether secrets of its connectors have changed.</summary>
    public TimeSpan SecretCheckInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The time between two heartbeats in the group of workers. A worker learns of a rebalance with its next heartbeat.
    /// </summary>
    internal TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>A worker that sends no heartbeat for this long loses its connectors and tasks.</summary>
    internal TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a preview waits for each record. External servers may be slow to deliver the first one.
    /// </summary>
    internal TimeSpan PreviewTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Defaults for connectors, by Kafka's names: <c>key.converter</c>, <c>offset.flush.interval.ms</c>.
    /// </summary>
    public IReadOnlyDictionary<string, string?> Settings { get; init; } = new ReadOnlyDictionary<string, string?>(
        new Dictionary<string, string?>
        {
            ["key.converter"] = "org.apache.kafka.connect.json.JsonConverter",
            ["key.converter.schemas.enable"] = "false",
            ["value.converter"] = "org.apache.kafka.connect.json.JsonConverter",
            ["value.converter.schemas.enable"] = "false",
            ["header.converter"] = "org.apache.kafka.connect.storage.SimpleHeaderConverter",
        });

    /// <summary>
    /// The log level until <c>/admin/loggers</c> changes it; null for the level of the logger factory.
    /// </summary>
    public LogLevel? LogLevel { get; init; }

    /// <summary>
    /// Assemblies with plug-ins, in addition to the built-in ones. Enumerated when a request or connector first needs
    /// them.
    /// </summary>
    public IEnumerable<System.Reflection.Assembly> Plugins { get; init; } = [];

    /// <summary>
    /// Folders that hold further plug-ins, or parents of such folders (<c>plugin.path</c>). They are scanned while the
    /// worker runs, and need not exist yet.
    /// </summary>
    public IReadOnlyList<string> PluginPath { get; init; } = [];

    /// <summary>
    /// Lists plug-in packages for <c>/connector-packages</c>: the local ones and, if the argument is true, those of
    /// package feeds. Null if the host has no such list.
    /// </summary>
    public Func<bool, CancellationToken, Task<ConnectorPackages>>? FindPackages { get; init; }

    /// <summary>Restricts the files that connectors may use; null for no restriction.</summary>
    public AllowedFolders? Folders { get; init; }

    /// <summary>
    /// Returns a user's permissions. If it is set, a connector uses only the topics that its owner may use, and only
    /// readers of these topics see the texts of its status.
    /// </summary>
    public Func<Requester, HttpCaller>? GetUserPermissions { get; init; }

    /// <summary>Stands in for the owner of a connector that has none; null to let its tasks wait.</summary>
    public Requester? DefaultOwner { get; init; }

    /// <summary>
    /// Given a group ID, returns why the cluster currently cannot confirm the group's membership, or null if it can.
    /// </summary>
    public Func<string, string?> FindCoordinatorProblem { get; init; } = _ => null;

    /// <summary>Null for a worker that takes no packages from its cluster, and installs none.</summary>
    public HubOptions? Hub { get; init; }
}
