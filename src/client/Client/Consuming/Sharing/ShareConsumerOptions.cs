namespace Milena.Client;

/// <summary>How a share consumer acknowledges a record.</summary>
public enum Acknowledgement
{
    /// <summary>It is processed: no consumer of the group gets it again.</summary>
    Accept = 1,

    /// <summary>
    /// It was not processed, and goes to any consumer of the group once more, unless it was delivered as often as the
    /// group allows.
    /// </summary>
    Release = 2,

    /// <summary>No consumer can process it, so it is not delivered again.</summary>
    Reject = 3,
}

/// <summary>
/// How records are read in a share group. Names in parentheses are those of the Java client's settings, whose defaults
/// these are.
/// </summary>
public sealed record ShareConsumerOptions
{
    /// <summary>
    /// Whether records that were not acknowledged are accepted when the next ones are asked for
    /// (<c>share.acknowledgement.mode</c>).
    /// </summary>
    /// <remarks>
    /// Without it, each record has to be acknowledged with <see cref="ShareConsumer{TKey, TValue}.Acknowledge"/>, in
    /// any order and from any thread:
    /// several may be in progress at once.
    /// </remarks>
    public bool AcceptsByItself { get; init; } = true;

    /// <summary>
    /// About how many records are fetched at once: a batch that a producer has sent is not divided
    /// (<c>max.poll.records</c>).
    /// </summary>
    public int MaxBatchRecords { get; init; } = 500;

    /// <summary>How long a broker may wait for records (<c>fetch.max.wait.ms</c>).</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The most that one response holds, except for a first batch that is larger (<c>fetch.max.bytes</c>).
    /// </summary>
    public int MaxBytes { get; init; } = 50 << 20;

    /// <summary>This client's rack (<c>client.rack</c>).</summary>
    public string? Rack { get; init; }

    /// <summary>Whether records are checked for damage on the way (<c>check.crcs</c>).</summary>
    public bool CheckCrcs { get; init; } = true;
}
