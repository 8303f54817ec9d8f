using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Streams;

/// <summary>The progress of a failed processing attempt in one partition.</summary>
/// <param name="Offset">The offset of the last record that the attempt started to process.</param>
/// <param name="WasRejected">
/// Whether the cluster has rejected a result. The record that is at fault may then be any one up to the offset.
/// </param>
internal readonly record struct FailedAttempt(long Offset, bool WasRejected)
{
    private const int RecordsPerCommit = 256;

    /// <summary>
    /// Whether to commit after a record, so that the next attempt starts closer to the record whose result is rejected.
    /// Commits follow every record near the failed offset, and every <see cref="RecordsPerCommit"/> records before
    /// that.
    /// </summary>
    public bool ShouldCommitAfter(long offset)
    {
        if (!WasRejected)
        {
            return false;
        }

        var distance = Offset - offset;
        return distance < RecordsPerCommit || distance % RecordsPerCommit == 0;
    }
}

/// <summary>Remembers how far a thread had come in each partition when a record made it fail.</summary>
/// <remarks>
/// <para>
/// A failed record may have made only some of its state changes, so usually nothing is committed. To avoid writing the
/// same results in every attempt, the next attempt commits just before the record at which the previous attempt failed.
/// Up to that record, tables do not buffer updates. An update that cannot be written therefore fails at the record that
/// caused it, instead of failing the commit.
/// </para>
/// <para>
/// With <see cref="StreamsOptions.CommitsAtFailure"/>, the first attempt already rolls back the failed record's changes
/// and commits. Later attempts send that record's results only after all of them are computed.
/// </para>
/// </remarks>
internal sealed class Retries
{
    private readonly ConcurrentDictionary<TopicPartition, FailedAttempt> _attempts = new();

    public void RecordFailure(StreamTask task, bool wasRejected)
    {
        foreach (var queue in task.Queues)
        {
            if (queue.LastAttemptedOffset is { } takenOffset)
            {
                _attempts[queue.Partition] = new FailedAttempt(takenOffset, wasRejected);
            }
            else if (queue.ProcessedEndOffset is { } doneOffset)
            {
                // Emitting closed windows can fail before the task has processed any record.
                _attempts[queue.Partition] = new FailedAttempt(doneOffset - 1, wasRejected);
            }
        }
    }

    /// <returns>Null if no attempt has failed with the partition.</returns>
    public FailedAttempt? FindLastFailure(TopicPartition partition) =>
        _attempts.TryGetValue(partition, out var attempt) ? attempt : null;
}
