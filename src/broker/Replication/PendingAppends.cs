using Milena.Model;

namespace Milena.Replication;

/// <summary>Appends that wait until the high watermark has passed them, in log order.</summary>
internal sealed class PendingAppends
{
    private readonly Queue<(long CommittedAt, AppendOutcome Outcome, AppendCompletion Reply, long DeadlineMs)> _waiting = new();

    public int Count => _waiting.Count;

    /// <param name="committedAt">
    /// The high watermark at which the append counts as committed: its last offset + 1.
    /// </param>
    /// <param name="deadlineMs">When the sender's timeout expires.</param>
    public void Add(long committedAt, in AppendOutcome outcome, AppendCompletion reply, long deadlineMs) =>
        _waiting.Enqueue((committedAt, outcome, reply, deadlineMs));

    public void CompleteUpTo(long highWatermark)
    {
        while (_waiting.TryPeek(out var next) && next.CommittedAt <= highWatermark)
        {
            _waiting.Dequeue();
            next.Reply.Complete(next.Outcome);
        }
    }

    /// <summary>
    /// Fails the appends below <paramref name="end"/>. Their records are in the log, but may or may not be committed
    /// later.
    /// </summary>
    public void FailUpTo(long end, ErrorCode error)
    {
        while (_waiting.TryPeek(out var next) && next.CommittedAt <= end)
        {
            _waiting.Dequeue();
            next.Reply.Complete(AppendOutcome.GivenUp(error));
        }
    }

    /// <summary>Fails the appends whose timeout has expired. They may still be committed.</summary>
    /// <returns>The earliest deadline of the remaining appends; null if none remain.</returns>
    public long? Expire(long nowMs)
    {
        long? earliest = null;
        for (var remaining = _waiting.Count; remaining > 0; remaining--)
        {
            var next = _waiting.Dequeue();
            if (next.DeadlineMs <= nowMs)
            {
                next.Reply.Complete(AppendOutcome.GivenUp(ErrorCode.RequestTimedOut));
                continue;
            }

            earliest = Math.Min(earliest ?? long.MaxValue, next.DeadlineMs);
            _waiting.Enqueue(next);
        }

        return earliest;
    }

    /// <summary>
    /// Fails all appends, because the replica no longer leads or its disk failed. Their records may or may not survive.
    /// </summary>
    public void FailAll(ErrorCode error)
    {
        while (_waiting.TryDequeue(out var next))
        {
            next.Reply.Complete(AppendOutcome.GivenUp(error));
        }
    }
}
