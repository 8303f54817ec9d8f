using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Tracks how far a partition has been replayed to the source, and which producers write the next batches. This state
/// can be rebuilt from the source's log.
/// </summary>
/// <param name="settled">An offset up to which both logs are known to agree, with no transaction open.</param>
internal sealed class SourceTail(long settled)
{
    /// <summary>The base of the synthetic producer ids for non-transactional (plain) batches.</summary>
    private const long FirstPlainProducer = FailbackReplay.FirstProducerId;

    private readonly Dictionary<long, OpenTransaction> _openTransactions = [];

    /// <summary>
    /// The first offset of the current run of replayed non-transactional batches; null if the last batch was of
    /// another kind.
    /// </summary>
    private long? _runStart;

    /// <summary>The first offset that is not known to be on the source.</summary>
    public long NextOffset { get; private set; } = settled;

    /// <summary>The last value of <see cref="NextOffset"/> at which no transaction was open.</summary>
    public long VerifiedOffset { get; private set; } = settled;

    public bool HasOpenTransaction => _openTransactions.Count > 0;

    /// <summary>
    /// The producer of a batch without a transaction at <see cref="NextOffset"/>. Its id and sequence follow from the
    /// offset, so the source stores the batch once, however many supervisors send it.
    /// </summary>
    public Writer PlainWriter =>
        new(Slot: null, FirstPlainProducer + (_runStart ?? NextOffset), Epoch: 0, ComputeSequence(
            NextOffset, _runStart ?? NextOffset));

    /// <summary>
    /// Whether a source batch is a replayed non-transactional batch that was stored at its intended offset.
    /// </summary>
    public static bool IsPlainReplay(in RecordBatchHeader batch) =>
        !batch.IsTransactional && batch.ProducerId >= FirstPlainProducer
            && batch.BaseSequence == ComputeSequence(batch.BaseOffset, batch.ProducerId - FirstPlainProducer);

    /// <summary>
    /// The producer that replays the open transaction of one of our applications; null if none is open.
    /// </summary>
    public Writer? FindOpenWriter(long ownProducer) =>
        _openTransactions.Values.FirstOrDefault(open => open.OwnProducer == ownProducer)?.Writer;

    /// <summary>The lowest slot for an outcome that has no open transaction.</summary>
    public Slot FindFreeSlot(bool commits) =>
        Enumerable.Range(0, _openTransactions.Count + 1)
            .Select(number => new Slot(Slot.GetOutcome(commits), number))
            .First(slot => _openTransactions.Values.All(open => open.Writer.Slot != slot));

    /// <summary>
    /// The producer that takes an application's next batch or marker; null if it needs a new transaction.
    /// </summary>
    /// <remarks>
    /// If all replayed records of an open transaction were removed locally, its local producer is unknown, and its
    /// remaining batches look like a new transaction. So the next local transaction with the same outcome adopts the
    /// orphan; at the latest, the original transaction does. The outcome is correct whichever marker ends it.
    /// </remarks>
    public Writer? FindWriterToContinue(long ownProducer, bool commits)
    {
        if (FindOpenWriter(ownProducer) is { } writer)
        {
            return writer;
        }

        var orphans = _openTransactions.Values.Where(
            open => open.OwnProducer is null && open.Writer.Slot?.Outcome == Slot.GetOutcome(commits));
        return orphans.MinBy(open => open.FirstOffset)?.Writer;
    }

    /// <summary>The transaction that a producer on the source has open; null if none.</summary>
    public OpenTransaction? FindOpenTransaction(long sourceProducer) =>
        _openTransactions.GetValueOrDefault(sourceProducer);

    public IEnumerable<OpenTransaction> OpenTransactions => _openTransactions.Values;

    /// <summary>
    /// Resumes after the source batch that ends at <see cref="NextOffset"/>, which an earlier supervisor may have
    /// written.
    /// </summary>
    public void BeginAfter(in RecordBatchHeader batch) =>
        _runStart = IsPlainReplay(batch) ? batch.ProducerId - FirstPlainProducer : null;

    /// <summary>Advances past the next batch of the source's log, which is known to be part of the replay.</summary>
    /// <param name="slot">The transactional id of a transactional batch, if known.</param>
    /// <param name="ownProducer">The producer id of the same records in the local log, if known.</param>
    public void Add(in RecordBatchHeader batch, Slot? slot = null, long? ownProducer = null)
    {
        AddUnverified(batch, slot, ownProducer);
        MarkVerified();
    }

    /// <summary>Accepts all batches so far as part of the replay.</summary>
    public void MarkVerified()
    {
        if (!HasOpenTransaction)
        {
            VerifiedOffset = NextOffset;
        }
    }

    /// <summary>
    /// Like <see cref="Add"/>, but leaves the batch unverified. Only later batches show whether another writer wrote
    /// it.
    /// </summary>
    public void AddUnverified(in RecordBatchHeader batch, Slot? slot = null, long? ownProducer = null)
    {
        if (batch.IsControl)
        {
            _openTransactions.Remove(batch.ProducerId);
        }
        else if (batch.IsTransactional)
        {
            var before = FindOpenTransaction(batch.ProducerId);
            var writer = new Writer(
                slot, batch.ProducerId, batch.ProducerEpoch, RecordBatchHeader.AddSequence(batch.LastSequence, 1));
            _openTransactions[batch.ProducerId] = new OpenTransaction(
                writer, before?.FirstOffset ?? batch.BaseOffset, ownProducer ?? before?.OwnProducer);
        }

        BeginAfter(batch);
        NextOffset = batch.NextOffset;
    }

    private static int ComputeSequence(long offset, long runStart) => (int)((offset - runStart) & int.MaxValue);

    /// <param name="OwnProducer">
    /// The transaction's producer id in the local log; null if all its replayed records were removed locally.
    /// </param>
    public sealed record OpenTransaction(Writer Writer, long FirstOffset, long? OwnProducer);
}
