using System.Runtime.CompilerServices;
using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// What a partition remembers of one batch of an idempotent producer, to recognise it when it is sent again.
/// </summary>
internal readonly record struct ProducerBatch(int LastSequence, long LastOffset, int OffsetDelta, long Timestamp)
{
    public long FirstOffset => LastOffset - OffsetDelta;

    // Sequences wrap around from int.MaxValue to 0.
    public int FirstSequence => (int)(((long)LastSequence - OffsetDelta) & int.MaxValue);
}

/// <summary>One producer id on one partition: epoch, its last batches, its open transaction.</summary>
internal sealed class ProducerState(long producerId)
{
    /// <summary>A client has at most this many requests in flight, so no older batch can be sent again.</summary>
    public const int RememberedBatches = 5;

    [InlineArray(RememberedBatches)]
    private struct Window
    {
        private ProducerBatch _first;
    }

    // A ring buffer of the newest batches.
    private Window _batches;
    private int _oldestIndex;
    private int _count;

    public long ProducerId { get; } = producerId;
    public short Epoch { get; private set; } = RecordBatchHeader.None;
    public int CoordinatorEpoch { get; set; } = RecordBatchHeader.None;
    public long LastTimestamp { get; set; } = RecordBatchHeader.None;

    /// <summary>
    /// When this process last appended a batch of the producer, on a monotonic clock; null if the state was loaded from
    /// files.
    /// </summary>
    public TimeSpan? AppendedAt { get; set; }

    /// <summary>-1 when no transaction is open.</summary>
    public long TransactionFirstOffset { get; set; } = RecordBatchHeader.None;

    /// <summary>
    /// The offset of the producer's last marker that this process has seen; -1 for none. It distinguishes one
    /// transaction from the next.
    /// </summary>
    public long LastMarkerOffset { get; set; } = RecordBatchHeader.None;
    public bool InTransaction => TransactionFirstOffset != RecordBatchHeader.None;

    public ProducerBatch? LastBatch => _count == 0 ? null : _batches[(_oldestIndex + _count - 1) % RememberedBatches];

    /// <summary>Sets the producer epoch. A new epoch discards the batches of the old one.</summary>
    public void SetEpoch(short epoch)
    {
        if (epoch == Epoch)
        {
            return;
        }

        Epoch = epoch;
        _count = 0;
    }

    public void Add(in ProducerBatch batch)
    {
        if (_count == RememberedBatches)
        {
            _batches[_oldestIndex] = batch;
            _oldestIndex = (_oldestIndex + 1) % RememberedBatches;
            return;
        }
        _batches[(_oldestIndex + _count) % RememberedBatches] = batch;
        _count++;
    }

    /// <summary>Inserts earlier batches, given oldest first, before the only known batch.</summary>
    public void PrependBatches(IReadOnlyCollection<ProducerBatch> earlier)
    {
        if (LastBatch is not { } last)
        {
            return;
        }

        _count = 0;
        foreach (var batch in earlier)
        {
            Add(batch);
        }

        Add(last);
    }

    /// <summary>
    /// Adds the earlier batches that another state of this producer knows. That state may be ahead of the log.
    /// </summary>
    public void PrependBatchesFrom(ProducerState other)
    {
        if (other.Epoch != Epoch || LastBatch is not { } last)
        {
            return;
        }

        var earlierBatches = ListBatches()
            .UnionBy(other.ListBatches(), batch => batch.LastOffset)
            .Where(batch => batch.LastOffset < last.LastOffset)
            .OrderBy(batch => batch.LastOffset);
        PrependBatches([.. earlierBatches]);
    }

    public bool TryFindDuplicate(in RecordBatchHeader header, out ProducerBatch duplicate)
    {
        duplicate = default;
        if (header.ProducerEpoch != Epoch)
        {
            return false;
        }

        for (var i = 0; i < _count; i++)
        {
            duplicate = _batches[(_oldestIndex + i) % RememberedBatches];
            if (duplicate.FirstSequence == header.BaseSequence && duplicate.LastSequence == header.LastSequence)
            {
                return true;
            }
        }
        return false;
    }

    private IEnumerable<ProducerBatch> ListBatches() =>
        Enumerable.Range(_oldestIndex, _count).Select(index => _batches[index % RememberedBatches]);
}
