namespace Milena.Client;

/// <summary>How a share consumer acknowledges a record.</summary>
public enum Acknowledgement
{
    /// <summary>The record was processed, and is not delivered again.</summary>
    Accept = 1,

    /// <summary>
    /// The record was not processed. It is redelivered to any consumer of the group, up to the group's delivery limit.
    /// </summary>
    Release = 2,

    /// <summary>No consumer can process it, so it is not delivered again.</summary>
    Reject = 3,
}

/// <summary>
/// The options of a share consumer. Names in parentheses are the Java client's equivalent settings, with the same
/// defaults.
/// </summary>
public sealed record ShareConsumerOptions
{
    private readonly TimeSpan? _maxProcessingTime;

    /// <summary>
    /// Whether records that were not acknowledged are accepted when the next ones are asked for
    /// (<c>share.acknowledgement.mode</c>).
    /// </summary>
    /// <remarks>
    /// If false, each record must be acknowledged with <see cref="ShareConsumer{TKey, TValue}.Acknowledge"/>. That can
    /// be done in any order and from any thread, so several records can be processed concurrently.
    /// </remarks>
    public bool AcceptsByItself { get; init; } = true;

    /// <summary>
    /// How long the consumer renews the lock of a record that the application has not acknowledged. Afterwards the lock
    /// expires, and the record is delivered again. Zero turns renewals off, and
    /// <see cref="Timeout.InfiniteTimeSpan"/> sets no limit.
    /// </summary>
    /// <remarks>
    /// The default is one hour. Unless this option is set, the limit is five minutes once the application has read
    /// again, because a forgotten record then looks like a concurrent job.
    /// </remarks>
    public TimeSpan MaxProcessingTime
    {
        get => _maxProcessingTime ?? TimeSpan.FromHours(1);
        init => _maxProcessingTime = value;
    }

    /// <summary>
    /// The maximum number of records in a batch, and to ask a broker for (<c>max.poll.records</c>). A consumer that
    /// reads single records asks for no more than it finishes in about a second.
    /// </summary>
    public int MaxBatchRecords { get; init; } = 500;

    /// <summary>How long a broker may wait for records (<c>fetch.max.wait.ms</c>).</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The maximum size of a fetch response. The first batch may exceed it (<c>fetch.max.bytes</c>).
    /// </summary>
    public int MaxBytes { get; init; } = 50 << 20;

    /// <summary>This client's rack (<c>client.rack</c>).</summary>
    public string? Rack { get; init; }

    /// <summary>Whether to verify the CRC of each fetched batch (<c>check.crcs</c>).</summary>
    public bool CheckCrcs { get; init; } = true;

    internal bool HasMaxProcessingTime => _maxProcessingTime is not null;
}
