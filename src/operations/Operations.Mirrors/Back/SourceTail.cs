using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// How far one partition has flowed back, and which producers write next. All of it can be read again from the source's
/// log.
/// </summary>
/// <param name="settled">An offset up to which both logs are known to agree, with no transaction open.</param>
internal sealed class SourceTail(long settled)
{
    /// <summary>Producer ids from here on are never given out by a cluster, which counts up from 0.</summary>
    private const long FirstPlainProducer = 1L << 62;

    private readonly Dictionary<long, OpenTransaction> _openTransactions = [];

    /// <summary>
    /// Where the run of batches without transactions began that ends at <see cref="Next"/>; null if another batch ends
    /// there.
    /// </summary>
    private long? _runStart;

    /// <summary>The first offset that is not known to be on the source.</summary>
    public long Next { get; private set; } = settled;

    /// <summary>The last value of <see cref="Next"/> at which no transaction was open.</summary>
    public long Settled { get; private set; } = settled;

    public bool HasOpenTransaction => _openTransactions.Count > 0;

    /// <summary>
    /// The producer of a batch without a transaction at <see cref="Next"/>. Its id and sequence follow from the offset,
    /// so the source stores the batch once, however many supervisors send it.
    /// </summary>
    public Writer PlainWriter =>
        new(null, FirstPlainProducer + (_runStart ?? Next), 0, ComputeSequence(Next, _runStart ?? Next));

    /// <summary>
    /// Whether a batch on the source is one without a transaction that was replayed, at the offset that it was meant
    /// for.
    /// </summary>
    public static bool IsPlainReplay(in RecordBatchHeader batch) =>
        !batch.IsTransactional && batch.ProducerId >= FirstPlainProducer
            && batch.BaseSequence == ComputeSequence(batch.BaseOffset, batch.ProducerId - FirstPlainProducer);

    /// <summary>
    /// The producer that replays the open transaction of one of our applications; null if none is open.
    /// </summary>
    public Writer? WriterOf(long ownProducer) =>
        _openTransactions.Values.FirstOrDefault(open => open.OwnProducer == ownProducer)?.Writer;

    /// <summary>The lowest slot for an outcome that has no open transaction.</summary>
    public Slot FreeSlot(bool commits) =>
        Enumerable.Range(0, _openTransactions.Count + 1).Select(number => new Slot(commits, number))
            .First(slot => _openTransactions.Values.All(open => open.Writer.Slot != slot));

    /// <summary>
    /// The producer that takes an application's next batch or marker; null if it needs a new transaction.
    /// </summary>
    /// <remarks>
    /// An open transaction whose records are all gone here cannot be distinguished from one that begins now. So the
    /// next transaction with the same outcome continues it, which is its own at the latest. Each record gets its
    /// outcome, whichever marker ends it.
    /// </remarks>
    public Writer? WriterFor(long ownProducer, bool commits)
    {
        if (WriterOf(ownProducer) is { } writer)
        {
            return writer;
        }

        var orphans = _openTransactions.Values.Where(
            open => open.OwnProducer is null && open.Writer.Slot?.Commits == commits);
        return orphans.MinBy(open => open.FirstOffset)?.Writer;
    }

    /// <summary>The transaction that a producer on the source has open; null if none.</summary>
    public OpenTransaction? OpenBy(long sourceProducer) => _openTransactions.GetValueOrDefault(sourceProducer);

    /// <summary>An open transaction that is not one of the replay, or whose outcome is not known.</summary>
    public OpenTransaction? FindStray() =>
        _openTransactions.Values.FirstOrDefault(
            open => open is { Writer.Slot: null } or { Writer.Slot.Commits: null, OwnProducer: null });

    /// <summary>
    /// Takes the source's batch that ends at <see cref="Next"/>, which an earlier supervisor may have written.
    /// </summary>
    public void BeginAfter(in RecordBatchHeader batch) =>
        _runStart = IsPlainReplay(batch) ? batch.ProducerId - FirstPlainProducer : null;

    /// <summary>Takes the next batch of the source's log.</summary>
    /// <param name="slot">
    /// Of a batch in a transaction, if known. So is <paramref name="ownProducer"/>, the producer of the same records
    /// here.
    /// </param>
    public void Add(in RecordBatchHeader batch, Slot? slot = null, long? ownProducer = null)
    {
        Pass(batch, slot, ownProducer);
        Settle();
    }

    /// <summary>Accepts all batches so far as part of the replay.</summary>
    public void Settle()
    {
        if (!HasOpenTransaction)
        {
            Settled = Next;
        }
    }

    /// <summary>
    /// As <see cref="Add"/>, for a batch that may be another writer's: only what follows it shows that.
    /// </summary>
    public void Pass(in RecordBatchHeader batch, Slot? slot = null, long? ownProducer = null)
    {
        if (batch.IsControl)
        {
            _openTransactions.Remove(batch.ProducerId);
        }
        else if (batch.IsTransactional)
        {
            var before = OpenBy(batch.ProducerId);
            var writer = new Writer(
                slot, batch.ProducerId, batch.ProducerEpoch, RecordBatchHeader.AddSequence(batch.LastSequence, 1));
            _openTransactions[batch.ProducerId] = new OpenTransaction(
                writer, before?.FirstOffset ?? batch.BaseOffset, ownProducer ?? before?.OwnProducer);
        }

        BeginAfter(batch);
        Next = batch.NextOffset;
    }

    private static int ComputeSequence(long offset, long runStart) => (int)((offset - runStart) & int.MaxValue);

    /// <param name="OwnProducer">
    /// The producer of the transaction here; null if all its records that have flowed back are gone here.
    /// </param>
    public sealed record OpenTransaction(Writer Writer, long FirstOffset, long? OwnProducer);
}
