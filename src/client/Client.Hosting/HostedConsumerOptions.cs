namespace Milena.Client.Hosting;

/// <summary>How a hosted consumer reads, and what it does with records whose processing fails.</summary>
public sealed record HostedConsumerOptions
{
    /// <summary>Null for the only client among the services.</summary>
    public object? ClientKey { get; init; }

    /// <summary>
    /// What was processed is committed every <see cref="ConsumerOptions.AutoCommitInterval"/>, when partitions are revoked, and when the host stops.
    /// </summary>
    public ConsumerOptions Consumer { get; init; } = new();

    /// <summary>The wait before a record is processed again, which doubles with each failure.</summary>
    /// <remarks>Its partition waits with it, so that the order is kept. Others continue.</remarks>
    public TimeSpan RetryBackoff { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The longest of these waits.</summary>
    public TimeSpan RetryBackoffMax { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Where a record goes that has failed <see cref="MaxAttempts"/> times, with its key, value and headers, and the reason in more headers. Null: it
    /// is tried until it succeeds.
    /// </summary>
    public string? DeadLetterTopic { get; init; }

    /// <summary>How often a record is processed before it goes to <see cref="DeadLetterTopic"/>.</summary>
    public int MaxAttempts { get; init; } = 5;
}
