using Milena.Settings;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>The recognized setting names: those of ksqlDB, Kafka Streams and the Kafka clients.</summary>
internal static class KnownSettings
{
    public const string DenyList = "ksql.properties.overrides.denylist";
    public const string ColumnCache = "ksql.query.pull.cache.max.bytes";
    public const string StateMemory = "ksql.state.memory.bytes";
    public const string AcceptedFork = "ksql.queries.file.accepted.fork";
    public const string AcceptedTopics = "ksql.queries.file.accepted.topics";

    private static readonly string[] Prefixes = ["ksql.", "consumer.", "producer.", "topic."];

    private static readonly HashSet<string> StreamsSettings = new(StringComparer.OrdinalIgnoreCase)
    {
        "acceptable.recovery.lag", "acks", "allow.auto.create.topics", "application.server", "auto.commit.interval.ms",
        "auto.offset.reset",
        "batch.size", "buffer.memory", "buffered.records.per.partition", "cache.max.bytes.buffering", "check.crcs",
        "client.dns.lookup", "client.id",
        "client.rack", "commit.interval.ms", "compression.type", "connections.max.idle.ms",
        "default.deserialization.exception.handler",
        "default.production.exception.handler", "default.timestamp.extractor", "delivery.timeout.ms",
        "deserialization.exception.handler",
        "enable.auto.commit", "enable.idempotence", "enable.metrics.push", "fetch.max.bytes", "fetch.max.wait.ms",
        "fetch.min.bytes",
        "group.instance.id", "heartbeat.interval.ms", "isolation.level", "linger.ms", "max.block.ms",
        "max.in.flight.requests.per.connection",
        "max.partition.fetch.bytes", "max.poll.interval.ms", "max.poll.records", "max.request.size",
        "max.task.idle.ms", "max.warmup.replicas",
        "metadata.max.age.ms", "metric.reporters", "metrics.num.samples", "metrics.recording.level",
        "metrics.sample.window.ms",
        "num.standby.replicas", "num.stream.threads", "partition.assignment.strategy", "poll.ms",
        "probing.rebalance.interval.ms",
        "processing.guarantee", "production.exception.handler", "receive.buffer.bytes", "reconnect.backoff.max.ms",
        "reconnect.backoff.ms",
        "repartition.purge.interval.ms", "replication.factor", "request.timeout.ms", "retries", "retry.backoff.ms",
        "rocksdb.config.setter",
        "security.protocol", "send.buffer.bytes", "session.timeout.ms", "state.cleanup.delay.ms", "state.dir",
        "statestore.cache.max.bytes",
        "task.timeout.ms", "topology.optimization", "transaction.timeout.ms",
        "windowstore.changelog.additional.retention.ms",
    };

    /// <summary>
    /// The Kafka Streams settings that have an effect, listed without the prefix <c>ksql.streams.</c>.
    /// </summary>
    private static readonly string[] EffectiveStreamsSettings =
    [
        "auto.offset.reset", "commit.interval.ms", "consumer.heartbeat.interval.ms", "heartbeat.interval.ms",
        "consumer.session.timeout.ms", "max.task.idle.ms", "session.timeout.ms",
        "num.stream.threads", "processing.guarantee", "repartition.purge.interval.ms", "replication.factor",
        "transaction.timeout.ms",
    ];

    /// <summary>The settings that affect a statement.</summary>
    private static readonly string[] StatementSettings =
    [
        .. WithAndWithoutPrefix(EffectiveStreamsSettings),
        "ksql.assert.schema.default.timeout.ms",
        "ksql.assert.topic.default.timeout.ms",
        "ksql.fail.on.deserialization.error",
        "ksql.functions.collect_list.limit",
        "ksql.functions.collect_set.limit",
        "ksql.hidden.topics",
        "ksql.output.topic.name.prefix",
        "ksql.persistence.default.format.key",
        "ksql.persistence.default.format.value",
        "ksql.persistence.wrap.single.values",
        "ksql.query.pull.limit.clause.enabled",
        "ksql.query.pull.max.bytes.held",
        "ksql.query.pull.max.rows.held",
        "ksql.query.pull.range.scan.enabled",
        "ksql.query.pull.table.scan.enabled",
        SqlSettings.SingleTask,
        "ksql.timestamp.after.max.ms",
        "ksql.timestamp.throw.on.invalid",
    ];

    /// <summary>The settings that can be set only in the server's configuration.</summary>
    private static readonly string[] ServerOnlySettings =
    [
        "ksql.advertised.listener",
        "ksql.connect.request.timeout.ms",
        "ksql.connect.url",
        "ksql.extension.dir",
        "ksql.internal.topic.replicas",
        "ksql.logging.processing.rows.include",
        "ksql.logging.processing.stream.auto.create",
        "ksql.logging.processing.stream.name",
        "ksql.logging.processing.topic.auto.create",
        "ksql.logging.processing.topic.name",
        "ksql.logging.processing.topic.partitions",
        "ksql.logging.processing.topic.replication.factor",
        "ksql.max.push.queries",
        DenyList,
        "ksql.queries.file",
        AcceptedFork,
        AcceptedTopics,
        "ksql.query.retry.backoff.initial.ms",
        "ksql.query.retry.backoff.max.ms",
        "ksql.server.command.response.timeout.ms",
        "ksql.service.id",
        "ksql.streams.state.dir",
        "ksql.udfs.enabled",
        ColumnCache,
        StateMemory,
    ];

    /// <summary>Validates the names in a node's configuration.</summary>
    public static KnownKeys Server { get; } = new([.. StatementSettings, .. ServerOnlySettings])
    {
        WithoutEffect = new(
            [.. WithAndWithoutPrefix(StreamsSettings), "bootstrap.servers", "listeners", "ksql.schema.registry.url"]),
    };

    /// <summary>Validates the names in SET and in a request's properties.</summary>
    public static KnownKeys Session { get; } = new(StatementSettings, ignoreCase: true)
    {
        WithoutEffect = new([.. WithAndWithoutPrefix(StreamsSettings), .. ServerOnlySettings], ignoreCase: true),
    };

    /// <summary>Whether a name is accepted, with or without an effect.</summary>
    public static bool Has(string name) =>
        StreamsSettings.Contains(name)
        || Array.Exists(Prefixes, prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns the warning for a setting name in ALTER SYSTEM; null if there is none.</summary>
    public static string? CheckSystem(string name) => name == DenyList ? null : Session.Check(name);

    private static IEnumerable<string> WithAndWithoutPrefix(IEnumerable<string> names) =>
        names.Concat(ClientKeys.WithPrefix("ksql.streams.", names));
}
