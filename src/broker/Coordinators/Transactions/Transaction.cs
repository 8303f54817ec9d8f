using Milena.Coordinators.Runtime;
using Milena.Model;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// One transactional id: its producer and its latest transaction. Holds the rules that need no clock and send no
/// response.
/// </summary>
/// <remarks>
/// Invariants: a transaction has partitions only while it is open or its markers are being written; the epoch never
/// decreases while the producer id stays the same.
/// </remarks>
internal sealed class Transaction(string id)
{
    public const long NoProducerId = -1;
    public const short NoEpoch = -1;

    /// <summary>Clients get no epoch above this one; the one above it is left for the end of a transaction.</summary>
    public const short LastEpochForClients = short.MaxValue - 1;

    public string Id { get; } = id;

    public long ProducerId { get; set; } = NoProducerId;

    public short Epoch { get; set; } = NoEpoch;

    /// <summary>
    /// The producer id of <see cref="LastEpoch"/>, to recognise a request that is repeated because its response was
    /// lost. None for a producer that has just taken over.
    /// </summary>
    public long PreviousProducerId { get; set; } = NoProducerId;

    /// <summary>
    /// The producer id that the client uses after this transaction, because the epochs of the current id are exhausted.
    /// </summary>
    public long NextProducerId { get; set; } = NoProducerId;

    /// <summary>
    /// The epoch before this one, if the same client was given both: it may ask for this one again (KIP-360).
    /// </summary>
    /// <remarks>
    /// Records have no field for it. It is derived from the other fields, so that the next coordinator knows it too.
    /// When the end of a transaction raises the epoch, the same client gets the new one. A fence raises the epoch
    /// twice, so no client had the epoch before it.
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

    /// <summary>What the names in <see cref="Partitions"/> may take in a record.</summary>
    public long PartitionBytes { get; set; }

    /// <summary>
    /// When the transaction began, UTC milliseconds since 1970; -1 where there was none since the producer came.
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
    public List<CoordinatorRequest> Waiting { get; } = [];

    public bool BumpsEpochs => Version >= TransactionRecords.BumpingVersion;

    public bool IsEnding => Status is TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort;

    /// <summary>Whether the epochs of this producer id are exhausted.</summary>
    public bool IsUsedUp => Epoch >= LastEpochForClients;

    public bool IsNextProducerId(long producerId) => NextProducerId != NoProducerId && NextProducerId == producerId;

    public void ClearPartitions()
    {
        Partitions.Clear();
        PartitionBytes = 0;
    }
}
