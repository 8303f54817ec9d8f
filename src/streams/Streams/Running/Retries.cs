using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Streams;

/// <summary>How far a failed attempt had come in a partition.</summary>
/// <param name="Offset">That of the last record that it took.</param>
/// <param name="WasRejected">
/// Whether the cluster has rejected a result. The record that is at fault may then be any one up to the offset.
/// </param>
internal readonly record struct FailedAttempt(long Offset, bool WasRejected)
{
    private const int RecordsPerCommit = 256;

    /// <summary>
    /// Whether to commit after a record, so that the next attempt begins nearer to the one whose result is rejected.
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
/// A record that fails may have made only some of its state changes, so usually nothing is committed. To avoid writing
/// the same results in every attempt, the next attempt commits just before the last record that the failed one took.
/// Until then, tables hold back no updates. So an update that cannot be written fails at its own record, and not at
/// that commit. With <see cref="StreamsOptions.CommitsAtFailure"/>, the first attempt already rolls back the record's
/// changes and commits. Later attempts send the record's results only when all of them are computed.
/// </remarks>
internal sealed class Retries
{
    private readonly ConcurrentDictionary<TopicPartition, FailedAttempt> _attempts = new();

    public void RecordFailure(StreamTask task, bool wasRejected)
    {
        foreach (var queue in task.Queues)
        {
            if (queue.TakenOffset is { } takenOffset)
            {
                _attempts[queue.Partition] = new FailedAttempt(takenOffset, wasRejected);
            }
            else if (queue.DoneOffset is { } doneOffset)
            {
                // Windows may close, and fail, before the task has taken a record.
                _attempts[queue.Partition] = new FailedAttempt(doneOffset - 1, wasRejected);
            }
        }
    }

    /// <returns>Null if no attempt has failed with the partition.</returns>
    public FailedAttempt? FindLastFailure(TopicPartition partition) =>
        _attempts.TryGetValue(partition, out var attempt) ? attempt : null;
}
