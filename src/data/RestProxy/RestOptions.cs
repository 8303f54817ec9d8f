namespace Milena.RestProxy;

/// <summary>The options of a proxy. Confluent's names for them are in parentheses.</summary>
public sealed record RestOptions
{
    public const int DefaultInstanceTimeoutMs = 300_000;
    public const int DefaultReadTimeoutMs = 1000;
    public const int DefaultMaxReadBytes = 64 << 20;

    /// <summary>How long a request waits while the proxy or its cluster starts.</summary>
    public TimeSpan StartTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long a record waits for the brokers to auto-create its topic. Without this limit it would wait a minute if
    /// they do not.
    /// </summary>
    public TimeSpan CreationTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a consumer instance may be idle before it is closed (<c>consumer.instance.timeout.ms</c>).
    /// </summary>
    public TimeSpan InstanceTimeout { get; init; } = TimeSpan.FromMilliseconds(DefaultInstanceTimeoutMs);

    /// <summary>
    /// The most consumer instances at a time. Each has its own connections, and buffers a few MiB of records.
    /// </summary>
    public int MaxInstances { get; init; } = 200;

    /// <summary>
    /// How long a read waits for records, unless the consumer instance was created with its own timeout
    /// (<c>consumer.request.timeout.ms</c>).
    /// </summary>
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromMilliseconds(DefaultReadTimeoutMs);

    /// <summary>
    /// The most bytes of keys and values in one response. A larger first record is still returned
    /// (<c>consumer.request.max.bytes</c>).
    /// </summary>
    public long MaxReadBytes { get; init; } = DefaultMaxReadBytes;

    /// <summary>
    /// The rate limit; null for none. Requests beyond it get status 429 (<c>rate.limit.permits.per.sec</c>).
    /// </summary>
    public int? RequestsPerSecond { get; init; }

    /// <summary>
    /// The address of this particular proxy, to which clients must return for their consumer instance
    /// (<c>advertised.listeners</c>). Null for the address that the client called.
    /// </summary>
    public Uri? AdvertisedUrl { get; init; }

    public TimeProvider Time { get; init; } = TimeProvider.System;
}
