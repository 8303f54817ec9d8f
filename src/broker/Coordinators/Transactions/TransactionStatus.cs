namespace Milena.Coordinators.Transactions;

/// <summary>Where a transactional id stands. The numbers lie in the log; clients and tools see the names.</summary>
/// <remarks>Kafka has two more: Dead (6) is never written, and PrepareEpochFence (7) is only a thought of its coordinator.</remarks>
public enum TransactionStatus : sbyte
{
    /// <summary>The producer has its epoch, and has written nothing yet.</summary>
    Empty = 0,
    Ongoing = 1,

    /// <summary>The transaction is committed. Its partitions are still to hear of it.</summary>
    PrepareCommit = 2,
    PrepareAbort = 3,
    CompleteCommit = 4,
    CompleteAbort = 5,
}
