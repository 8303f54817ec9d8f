using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Platform;
using Milena.Wire;

namespace Milena.Client;

/// <summary>
/// The options of a client. Names in parentheses are the Java client's equivalent settings, with the same defaults.
/// </summary>
public sealed record ClientOptions
{
    /// <summary>What brokers call this client in their logs and quotas (<c>client.id</c>).</summary>
    public string ClientId { get; init; } = "milena-client";

    /// <summary>How long a broker may take over one request (<c>request.timeout.ms</c>).</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a call may take, including all retries (<c>default.api.timeout.ms</c>).</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The maximum age of cached metadata before it is refreshed (<c>metadata.max.age.ms</c>).</summary>
    public TimeSpan MetadataMaxAge { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The wait before the first retry; it doubles with each further retry (<c>retry.backoff.ms</c>).
    /// </summary>
    public TimeSpan RetryBackoff { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The maximum wait between retries (<c>retry.backoff.max.ms</c>).</summary>
    public TimeSpan RetryBackoffMax { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Whether brokers may create a topic when a producer or consumer first asks for it, if their settings say so
    /// (<c>allow.auto.create.topics</c>).
    /// </summary>
    public bool AllowTopicCreation { get; init; } = true;

    /// <summary>
    /// TLS and the login on connections over TCP (<c>security.protocol</c>); null for plain connections without a
    /// login.
    /// </summary>
    public SecurityOptions? Security { get; init; }

    /// <summary>
    /// The format of types that <see cref="Serdes"/> does not know, for calls that name no serde:
    /// <see cref="Serdes.Json(JsonSerializerOptions?)"/>, or schemas of a registry. Null makes such calls throw a
    /// <see cref="NotSupportedException"/>.
    /// </summary>
    public ISerdeSource? DefaultSerdes { get; init; }

    /// <summary>The options of <see cref="MilenaClient.Producer"/>.</summary>
    public ProducerOptions Producer { get; init; } = new();

    /// <summary>
    /// Where the client logs, in the categories below <c>Milena.Client</c>. By default it logs nothing.
    /// </summary>
    public ILoggerFactory Logs { get; init; } = NullLoggerFactory.Instance;

    /// <summary>The clock for timeouts, back-offs and the timestamps of records.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// The memory budget for producer and consumer buffers if a service inside a node uses this client; otherwise null.
    /// </summary>
    internal ServiceMemory? Memory { get; init; }
}
