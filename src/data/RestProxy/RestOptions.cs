namespace Milena.RestProxy;

/// <summary>How a proxy works. Names in parentheses are those of Confluent's settings.</summary>
public sealed record RestOptions
{
    /// <summary>How long a request waits while the proxy or its cluster starts.</summary>
    public TimeSpan StartTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a record waits for a topic that the brokers create by themselves. Those that do not would let it wait for a minute.</summary>
    public TimeSpan CreationTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>After so long without a request a consumer instance ends (<c>consumer.instance.timeout.ms</c>).</summary>
    public TimeSpan InstanceTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>The most consumer instances at a time. Each has connections of its own, and keeps some MiB of records at hand.</summary>
    public int MaxInstances { get; init; } = 200;

    /// <summary>How long an instance waits for records, where it was not created with a time of its own (<c>consumer.request.timeout.ms</c>).</summary>
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Bytes of keys and values that one answer holds at most, but for a first record that is larger (<c>consumer.request.max.bytes</c>).</summary>
    public long MaxReadBytes { get; init; } = 64 << 20;

    /// <summary>Further requests within a second are answered with status 429 (<c>rate.limit.permits.per.sec</c>). Null for no limit.</summary>
    public int? RequestsPerSecond { get; init; }

    /// <summary>Where clients reach this very proxy, for those that it sends back to their consumer instance (<c>advertised.listeners</c>). Null for the address that a client has called.</summary>
    public Uri? AdvertisedUrl { get; init; }

    public TimeProvider Time { get; init; } = TimeProvider.System;
}
