using Milena.Model;

namespace Milena.Storage;

/// <summary>Tracks transactions while the cleaner reads a log from its start.</summary>
/// <param name="aborted">The log's aborted transactions, in any order.</param>
internal sealed class CleanerTransactions(IEnumerable<AbortedTransaction> aborted)
{
    private readonly ILookup<long, AbortedTransaction> _aborted = aborted.Distinct()
        .ToLookup(transaction => transaction.ProducerId);
    private readonly HashSet<long> _producersWithRecords = [];

    /// <summary>Whether a batch of records belongs to a transaction that was aborted.</summary>
    public bool IsAborted(in RecordBatchHeader header)
    {
        if (!header.IsTransactional)
        {
            return false;
        }

        foreach (var transaction in _aborted[header.ProducerId])
        {
            if (transaction.FirstOffset <= header.BaseOffset && header.BaseOffset < transaction.LastOffset)
            {
                return true;
            }
        }
        return false;
    }

    /// <summary>Notes that a transaction still has records, so that its marker is kept.</summary>
    public void OnRecords(in RecordBatchHeader header)
    {
        if (header.IsTransactional)
        {
            _producersWithRecords.Add(header.ProducerId);
        }
    }

    /// <summary>Notes the marker that ends a transaction.</summary>
    /// <param name="abortedTransaction">
    /// The entry for the transaction index, if the transaction was aborted and still had records; otherwise null.
    /// </param>
    /// <returns>False when the log holds no record of the transaction any more.</returns>
    public bool OnMarker(in RecordBatchHeader header, out AbortedTransaction? abortedTransaction)
    {
        abortedTransaction = null;
        if (!_producersWithRecords.Remove(header.ProducerId))
        {
            return false;
        }

        foreach (var transaction in _aborted[header.ProducerId])
        {
            if (transaction.LastOffset == header.BaseOffset)
            {
                abortedTransaction = transaction;
            }
        }
        return true;
    }
}
