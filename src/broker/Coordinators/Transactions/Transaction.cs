using Milena.Coordinators.Runtime;
using Milena.Model;

namespace Milena.Coordinators.Transactions;

/// <summary>One transactional id: its producer, and its latest transaction. Knows the rules that need no clock and answer nobody.</summary>
/// <remarks>
/// Invariants: partitions are only in an open transaction, or in one whose partitions are still to hear of its end; the epoch never descends
/// while the producer id stays.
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

    /// <summary>The producer id of <see cref="LastEpoch"/>, to recognise a request that is repeated because its answer was lost. None for a producer that has just taken over.</summary>
    public long PreviousProducerId { get; set; } = NoProducerId;

    /// <summary>The producer id that the client goes on with when the transaction has ended, because the epochs of this one are used up.</summary>
    public long NextProducerId { get; set; } = NoProducerId;

    /// <summary>The epoch before this one, if the same client was given both: it may ask for this one again (KIP-360).</summary>
    /// <remarks>
    /// Records have no field for it. It follows from the others, so that the next coordinator knows it too. The end of a transaction that raises the epoch does so for its own client; a fence
    /// raises the epoch twice, so that no client was given the one before it.
    /// </remarks>
    public short LastEpoch
    {
        get
        {
            if (Epoch <= 0)
            {
                return Epoch == 0 && PreviousProducerId != NoProducerId ? LastEpochForClients : NoEpoch;
            }

            var isOfEnd = BumpsEpochs && Status is not (TransactionStatus.Empty or TransactionStatus.Ongoing) && (Epoch <= LastEpochForClients || NextProducerId != NoProducerId);
            return isOfEnd || PreviousProducerId == ProducerId ? (short)(Epoch - 1) : NoEpoch;
        }
    }

    public int TimeoutMs { get; set; }

    public TransactionStatus Status { get; set; }

    /// <summary>Where the transaction has written, or is about to.</summary>
    public HashSet<TopicPartition> Partitions { get; } = [];

    /// <summary>What the names in <see cref="Partitions"/> may take in a record.</summary>
    public long PartitionBytes { get; set; }

    /// <summary>When the transaction began, UTC milliseconds since 1970; -1 where there was none since the producer came.</summary>
    public long StartMs { get; set; } = -1;

    public long UpdateMs { get; set; }

    /// <summary>The flow that the client speaks: 2 where each transaction has an epoch of its own (KIP-890), else 0.</summary>
    public short Version { get; set; }

    /// <summary>Requests that wait until the partitions have heard of the transaction's end.</summary>
    public List<CoordinatorRequest> Waiting { get; } = [];

    public bool BumpsEpochs => Version >= TransactionRecords.BumpingVersion;

    public bool IsEnding => Status is TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort;

    public bool IsUsedUp => Epoch >= LastEpochForClients;

    public void Clear()
    {
        Partitions.Clear();
        PartitionBytes = 0;
    }
}
