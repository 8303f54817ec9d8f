namespace Milena.Sql.PullQueries;

/// <summary>What the records of a topic make of a table: the last one of each key, in the order of the keys' bytes.</summary>
internal sealed class TableRecords
{
    private readonly SortedDictionary<byte[], StoredRecord> _entries = new(Comparer<byte[]>.Create((one, other) => one.AsSpan().SequenceCompareTo(other)));

    public int Count => _entries.Count;

    /// <summary>The entries there are, without those that were deleted.</summary>
    public IEnumerable<StoredRecord> All => _entries.Values;

    /// <summary>The entries whose keys begin with these bytes: that of a key, or all of its windows.</summary>
    public IEnumerable<StoredRecord> Find(byte[] key) => _entries.Where(entry => entry.Key.AsSpan().StartsWith(key)).Select(entry => entry.Value);

    /// <summary>Takes the next record. One without a key belongs to no entry.</summary>
    public void Add(in StoredRecord record)
    {
        if (record.Key is null)
        {
            return;
        }

        if (record.Value is null)
        {
            _entries.Remove(record.Key);
        }
        else
        {
            _entries[record.Key] = record;
        }
    }
}
