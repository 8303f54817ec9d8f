namespace Milena.Replication;

/// <summary>The events that a replica actor persists. They do not include records, the ISR or the assignment.</summary>
public closed record ReplicaFact
{
    /// <summary>The first offset that was, or will be, written in a leader epoch (KIP-101).</summary>
    public sealed record EpochStarted(int Epoch, long StartOffset) : ReplicaFact;

    /// <summary>The records below the offset are deleted, by a user's request or by retention.</summary>
    /// <param name="IsDone">
    /// The log start has already moved, and only has to be made durable. The offset must not be applied again: by the
    /// time the fact is written, the follower may have truncated its log and started again.
    /// </param>
    public sealed record LogStartMoved(long Offset, bool IsDone = false) : ReplicaFact;
}
