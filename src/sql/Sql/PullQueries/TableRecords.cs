using Milena.Sql.Execution;
using Milena.Sql.Views;

namespace Milena.Sql.PullQueries;

/// <summary>Materializes a table from its topic: the latest record of each key, ordered by key bytes.</summary>
internal sealed class TableRecords(Source table)
{
    private static readonly Comparer<byte[]> ByteOrder =
        Comparer<byte[]>.Create((left, right) => left.AsSpan().SequenceCompareTo(right));

    private readonly SortedDictionary<byte[], StoredRecord> _entries = new(ByteOrder);
    private readonly Func<byte[], byte[]> _normalizeKey = TableKeys.CreateNormalizer(table);

    public int Count => _entries.Count;

    /// <summary>The current entries, without the deleted ones.</summary>
    public IEnumerable<StoredRecord> All => _entries.Values.OrderBy(record => record.Key!, ByteOrder);

    /// <summary>
    /// Finds the entries with this key prefix, which for a windowed table includes all windows of the key.
    /// </summary>
    public IEnumerable<StoredRecord> Find(byte[] key)
    {
        var prefix = _normalizeKey(key);
        return _entries.Where(entry => entry.Key.AsSpan().StartsWith(prefix)).Select(entry => entry.Value);
    }

    /// <summary>Applies the next record. A record without a key is ignored.</summary>
    public void Add(in StoredRecord record)
    {
        if (record.Key is null)
        {
            return;
        }

        if (record.Value is null)
        {
            _entries.Remove(_normalizeKey(record.Key));
        }
        else
        {
            _entries[_normalizeKey(record.Key)] = record;
        }
    }
}
