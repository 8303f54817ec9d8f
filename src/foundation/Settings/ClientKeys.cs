namespace Milena.Settings;

/// <summary>
/// The names of Kafka's client settings. Code that reads a client configuration builds its <see cref="KnownKeys"/> from
/// these lists.
/// </summary>
internal static class ClientKeys
{
    /// <summary>The TLS and SASL settings that Milena supports.</summary>
    public static IReadOnlyList<string> Security { get; } =
    [
        "security.protocol",
        "sasl.jaas.config",
        "sasl.mechanism",
        "sasl.mechanisms",
        "sasl.username",
        "sasl.password",
        "sasl.oauthbearer.token.endpoint.url",
        "sasl.oauthbearer.scope",
        "sasl.oauthbearer.client.credentials.client.id",
        "sasl.oauthbearer.client.credentials.client.secret",
        "ssl.ca.location",
        "ssl.cipher.suites",
        "ssl.enabled.protocols",
        "ssl.endpoint.identification.algorithm",
        "ssl.key.password",
        "ssl.keystore.certificate.chain",
        "ssl.keystore.key",
        "ssl.keystore.location",
        "ssl.keystore.password",
        "ssl.keystore.type",
        "ssl.truststore.certificates",
        "ssl.truststore.location",
        "ssl.truststore.password",
        "ssl.truststore.type",
        // Accepted for compatibility: Java needs a handler class for login flows that are built into Milena.
        "sasl.login.callback.handler.class",
    ];

    /// <summary>The schema registry authentication settings that Milena supports.</summary>
    public static IReadOnlyList<string> Registry { get; } =
        ["basic.auth.credentials.source", "basic.auth.user.info", "bearer.auth.token"];

    /// <summary>All common settings of Java clients, including those that have no effect in Milena.</summary>
    public static IReadOnlyList<string> All { get; } =
    [
        .. Security, .. Registry, "schema.registry.url", "bearer.auth.*", "config.providers", "config.providers.*",
        "acks", "allow.auto.create.topics", "auto.commit.interval.ms", "auto.offset.reset", "batch.size",
        "bootstrap.servers", "buffer.memory",
        "check.crcs", "client.dns.lookup", "client.id", "client.rack", "compression.gzip.level",
        "compression.lz4.level", "compression.type",
        "compression.zstd.level", "connections.max.idle.ms", "default.api.timeout.ms", "delivery.timeout.ms",
        "enable.auto.commit",
        "enable.idempotence", "enable.metrics.push", "exclude.internal.topics", "fetch.max.bytes", "fetch.max.wait.ms",
        "fetch.min.bytes", "group.id",
        "group.instance.id", "group.protocol", "group.remote.assignor", "heartbeat.interval.ms", "interceptor.classes",
        "isolation.level",
        "key.deserializer", "key.serializer", "linger.ms", "max.block.ms", "max.in.flight.requests.per.connection",
        "max.partition.fetch.bytes",
        "max.poll.interval.ms", "max.poll.records", "max.request.size", "metadata.max.age.ms", "metadata.max.idle.ms",
        "metadata.recovery.*",
        "metric.reporters", "metrics.*", "partition.assignment.strategy", "partitioner.*", "receive.buffer.bytes",
        "reconnect.backoff.max.ms",
        "reconnect.backoff.ms", "request.timeout.ms", "retries", "retry.backoff.max.ms", "retry.backoff.ms",
        "send.buffer.bytes",
        "session.timeout.ms", "socket.connection.setup.*", "transaction.timeout.ms", "transactional.id",
        "value.deserializer", "value.serializer",
        "sasl.client.callback.handler.class", "sasl.kerberos.*", "sasl.login.*", "ssl.engine.factory.class",
        "ssl.keymanager.algorithm",
        "ssl.protocol", "ssl.provider", "ssl.secure.random.implementation", "ssl.trustmanager.algorithm",
    ];

    /// <summary>Prepends a prefix to each name.</summary>
    public static IEnumerable<string> WithPrefix(string prefix, IEnumerable<string> names) =>
        names.Select(name => prefix + name);
}
