using Milena.Model;

namespace Milena.Client.Hosting;

/// <summary>A record that was read and is not finished. Only the worker that has taken it may change it.</summary>
/// <param name="read">The record as it was consumed, possibly from a retry topic. Its offset gets committed.</param>
internal sealed class PendingRecord(ConsumedRecord<byte[], byte[]> read)
{
    public ConsumedRecord<byte[], byte[]> Consumed { get; } = read;

    /// <summary>
    /// The record that the handler is to see. It differs from <see cref="Consumed"/> in a retry topic.
    /// </summary>
    public ConsumedRecord<byte[], byte[]> Original { get; init; } = read;

    /// <summary>How many retry topics the record has entered.</summary>
    public int RetryTopicCount { get; init; }

    /// <summary>The delay before the next attempt, from when the record is added or returned to the backlog.</summary>
    public TimeSpan Wait { get; set; }

    /// <summary>The attempts that have failed since the record was read.</summary>
    public int FailedAttempts { get; set; }

    /// <summary>Those of <see cref="FailedAttempts"/> that failed for a reason other than a lack of memory.</summary>
    public int Faults { get; set; }

    /// <summary>Whether its next retry topic has rejected the record, which is then retried in its place.</summary>
    public bool IsRejectedByRetryTopic { get; set; }

    /// <summary>Whether the record must not share a batch, so that its failure fails no other record.</summary>
    public bool RequiresOwnBatch { get; set; }

    /// <summary>
    /// Whether the record is handled or written to another topic, so that its offset may be committed.
    /// </summary>
    public bool IsFinished { get; set; }

    public TopicPartition Partition => Consumed.TopicPartition;

    public long Bytes { get; } = (read.Key?.Length ?? 0) + (read.Value?.Length ?? 0)
        + read.Headers.Sum(header => header.Value?.Length ?? 0L);
}
