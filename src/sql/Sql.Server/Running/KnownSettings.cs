namespace Milena.Sql.Server.Running;

/// <summary>The names that settings may have: ksqlDB's own, and those of Kafka Streams and its clients.</summary>
internal static class KnownSettings
{
    private static readonly string[] Prefixes = ["ksql.", "consumer.", "producer.", "topic."];

    private static readonly HashSet<string> OfStreams = new(StringComparer.OrdinalIgnoreCase)
    {
        "acceptable.recovery.lag", "acks", "allow.auto.create.topics", "application.server", "auto.commit.interval.ms", "auto.offset.reset",
        "batch.size", "buffer.memory", "buffered.records.per.partition", "cache.max.bytes.buffering", "check.crcs", "client.dns.lookup", "client.id",
        "client.rack", "commit.interval.ms", "compression.type", "connections.max.idle.ms", "default.deserialization.exception.handler",
        "default.production.exception.handler", "default.timestamp.extractor", "delivery.timeout.ms", "deserialization.exception.handler",
        "enable.auto.commit", "enable.idempotence", "enable.metrics.push", "fetch.max.bytes", "fetch.max.wait.ms", "fetch.min.bytes",
        "group.instance.id", "heartbeat.interval.ms", "isolation.level", "linger.ms", "max.block.ms", "max.in.flight.requests.per.connection",
        "max.partition.fetch.bytes", "max.poll.interval.ms", "max.poll.records", "max.request.size", "max.task.idle.ms", "max.warmup.replicas",
        "metadata.max.age.ms", "metric.reporters", "metrics.num.samples", "metrics.recording.level", "metrics.sample.window.ms",
        "num.standby.replicas", "num.stream.threads", "partition.assignment.strategy", "poll.ms", "probing.rebalance.interval.ms",
        "processing.guarantee", "production.exception.handler", "receive.buffer.bytes", "reconnect.backoff.max.ms", "reconnect.backoff.ms",
        "repartition.purge.interval.ms", "replication.factor", "request.timeout.ms", "retries", "retry.backoff.ms", "rocksdb.config.setter",
        "security.protocol", "send.buffer.bytes", "session.timeout.ms", "state.cleanup.delay.ms", "state.dir", "statestore.cache.max.bytes",
        "task.timeout.ms", "topology.optimization", "transaction.timeout.ms", "windowstore.changelog.additional.retention.ms",
    };

    public static bool Has(string name) =>
        OfStreams.Contains(name) || Array.Exists(Prefixes, prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
}
