using Milena.Coordinators.Runtime;
using Milena.Model;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// The state of one transactional id: its producer and its latest transaction. Logic that needs a clock or sends
/// responses belongs to the request handlers.
/// </summary>
/// <remarks>
/// Invariants: a transaction has partitions only while it is open or its markers are being written; the epoch never
/// decreases while the producer id stays the same.
/// </remarks>
internal sealed class Transaction(string id)
{
    public const long NoProducerId = -1;
    public const short NoEpoch = -1;

    /// <summary>The highest epoch given to a client. The next epoch is reserved for ending a transaction.</summary>
    public const short LastEpochForClients = short.MaxValue - 1;

    public string Id { get; } = id;

    public long ProducerId { get; set; } = NoProducerId;

    public short Epoch { get; set; } = NoEpoch;

    /// <summary>
    /// The producer id of <see cref="LastEpoch"/>, to recognise a request that is repeated because its response was
    /// lost. <see cref="NoProducerId"/> if a new producer has just taken over the transactional id.
    /// </summary>
    public long PreviousProducerId { get; set; } = NoProducerId;

    /// <summary>
    /// The producer id that the client uses after this transaction, because the epochs of the current id are exhausted.
    /// </summary>
    public long NextProducerId { get; set; } = NoProducerId;

    /// <summary>
    /// The previous epoch, if the same client held it; otherwise <see cref="NoEpoch"/>. A client that missed a response
    /// may retry with the previous epoch to obtain the current one (KIP-360).
    /// </summary>
    /// <remarks>
    /// The log records have no field for this value. It is derived from stored fields, so that it survives a change of
    /// coordinator. When the end of a transaction raises the epoch, the same client gets the new epoch. Fencing raises
    /// the epoch by two, so no client ever held the epoch in between.
    /// </remarks>
    public short LastEpoch
    {
        get
        {
            if (Epoch <= 0)
            {
                var hasRolledOver = Epoch == 0 && PreviousProducerId != NoProducerId;
                return hasRolledOver ? LastEpochForClients : NoEpoch;
            }

            var isEndingOrEnded = Status is not (TransactionStatus.Empty or TransactionStatus.Ongoing);
            var clientCanContinue = Epoch <= LastEpochForClients || NextProducerId != NoProducerId;
            var wasBumpedAtEnd = BumpsEpochs && isEndingOrEnded && clientCanContinue;
            if (wasBumpedAtEnd || PreviousProducerId == ProducerId)
            {
                return (short)(Epoch - 1);
            }

            return NoEpoch;
        }
    }

    public int TimeoutMs { get; set; }

    public TransactionStatus Status { get; set; }

    /// <summary>The partitions that the transaction has written to, or is about to write to.</summary>
    public HashSet<TopicPartition> Partitions { get; } = [];

    /// <summary>An upper bound for the size of <see cref="Partitions"/> in a log record.</summary>
    public long PartitionBytes { get; set; }

    /// <summary>
    /// When the transaction began, in Unix milliseconds; -1 if the producer has not started a transaction yet.
    /// </summary>
    public long StartMs { get; set; } = -1;

    /// <summary>The monotonic time at which an ongoing transaction times out. It is not stored.</summary>
    public DateTimeOffset Deadline { get; set; }

    public long UpdateMs { get; set; }

    /// <summary>
    /// The client's transaction protocol version: 2 if each transaction has its own epoch (KIP-890), otherwise 0.
    /// </summary>
    public short Version { get; set; }

    /// <summary>Requests that wait until the transaction's markers are written.</summary>
    public List<CoordinatorRequest> WaitingRequests { get; } = [];

    public bool BumpsEpochs => Version >= TransactionRecords.FirstVersionWithEpochBump;

    public bool IsEnding => Status is TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort;

    /// <summary>Whether the epochs of this producer id are exhausted.</summary>
    public bool IsEpochExhausted => Epoch >= LastEpochForClients;

    public bool IsNextProducerId(long producerId) => NextProducerId != NoProducerId && NextProducerId == producerId;

    public void ClearPartitions()
    {
        Partitions.Clear();
        PartitionBytes = 0;
    }
}
