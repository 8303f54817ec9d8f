namespace Milena.Coordinators.Transactions;

/// <summary>The state of a transactional id. The log stores the numbers; clients and tools see the names.</summary>
/// <remarks>
/// Kafka has two more: Dead (6) is never written, and PrepareEpochFence (7) exists only in its coordinator's memory.
/// </remarks>
public enum TransactionStatus : sbyte
{
    /// <summary>The producer has its epoch, and has written nothing yet.</summary>
    Empty = 0,
    Ongoing = 1,

    /// <summary>The transaction is committed, but its markers are not all written yet.</summary>
    PrepareCommit = 2,
    PrepareAbort = 3,
    CompleteCommit = 4,
    CompleteAbort = 5,
}
