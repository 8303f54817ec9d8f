using Milena.Settings;

namespace Milena.Connect.Runtime;

/// <summary>The keys of a worker's settings.</summary>
/// <remarks>
/// The keys of its converters are checked with each connector, because only then are plug-ins loaded.
/// </remarks>
internal static class WorkerKeys
{
    private static readonly string[] ClientPrefixes =
        ["", ClientSettings.WorkerProducerPrefix, ClientSettings.WorkerConsumerPrefix, "admin."];

    private static readonly string[] StoragePrefixes = ["config.storage.", "offset.storage.", "status.storage."];

    private static readonly string[] CommonKeys =
    [
        ConnectorSettings.KeyConverter,
        ConnectorSettings.ValueConverter,
        ConnectorSettings.HeaderConverter,
        $"{ConnectorSettings.KeyConverter}.*",
        $"{ConnectorSettings.ValueConverter}.*",
        $"{ConnectorSettings.HeaderConverter}.*",
        "config.providers",
        "config.providers.*.class",
        "config.providers.*.param.allowed.paths",
        "config.providers.*.param.allowlist.pattern",
        "connector.client.config.override.allowlist",
        "connector.client.config.override.policy",
        "exactly.once.source.support",
        "offset.flush.interval.ms",
        "task.shutdown.graceful.timeout.ms",
        "topic.creation.enable",
        .. ClientKeys.WithPrefix(ClientSettings.WorkerProducerPrefix, ClientSettings.ProducerKeys),
        .. ClientKeys.WithPrefix(ClientSettings.WorkerConsumerPrefix, ClientSettings.ConsumerKeys),
    ];

    private static readonly string[] DistributedKeys =
    [
        "group.id", "heartbeat.interval.ms", "session.timeout.ms",
        .. StoragePrefixes.Select(storage => $"{storage}topic"),
    ];

    private static readonly string[] KafkaWorkerKeys =
    [
        .. DistributedKeys,
        OffsetFile.Setting,
        "listeners",
        "offset.flush.timeout.ms",
        "plugin.discovery",
        "plugin.path",
        "rest.*",
        .. StoragePrefixes.SelectMany(storage => ClientKeys.WithPrefix(storage, ["partitions", "replication.factor"])),
        .. ClientPrefixes.SelectMany(client => ClientKeys.WithPrefix(client, ClientKeys.All)),
    ];

    /// <summary>
    /// The keys of a standalone worker. They include bootstrap servers, credentials, listeners and the plug-in path,
    /// which the command that runs the worker reads from the same file.
    /// </summary>
    public static KnownKeys Standalone => new(
    [
        .. CommonKeys, OffsetFile.Setting, "listeners", "plugin.path",
        .. ClientPrefixes.SelectMany(
            client => ClientKeys.WithPrefix(client, ClientKeys.Security.Append("bootstrap.servers"))),
    ])
    {
        WithoutEffect = new(KafkaWorkerKeys),
    };

    public static KnownKeys OfNode(string prefix) =>
        new(ClientKeys.WithPrefix(prefix, [.. CommonKeys, .. DistributedKeys]))
        {
            WithoutEffect = new(ClientKeys.WithPrefix(prefix, KafkaWorkerKeys)),
        };
}
