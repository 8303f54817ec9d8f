using System.Runtime.InteropServices;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>The records of a <see cref="TableCopy"/> while it fits in memory. Not thread-safe.</summary>
/// <param name="windowLength">The number of bytes of the window that ends each key.</param>
internal sealed class HeapRecords(int windowLength)
{
    /// <summary>The estimated memory overhead of a record or header, in addition to its data.</summary>
    private const int EntryOverheadBytes = 160;

    private readonly Dictionary<byte[], LatestRecords> _records = new(RecordKeyComparer.Instance);

    /// <summary>The keys of a windowed table, by their part before the window.</summary>
    private readonly Dictionary<byte[], SortedSet<byte[]>> _windowedKeys = new(RecordKeyComparer.Instance);

    public int Count => _records.Count;

    /// <summary>In no particular order.</summary>
    public IEnumerable<LatestRecords> All => _records.Values;

    /// <summary>The records of a key or, in a windowed table, of each of its windows in order.</summary>
    public IEnumerable<LatestRecords> Find(byte[] key)
    {
        if (windowLength == 0)
        {
            return _records.TryGetValue(key, out var latest) ? [latest] : [];
        }

        return _windowedKeys.GetValueOrDefault(key)?.Select(windowedKey => _records[windowedKey]) ?? [];
    }

    public IEnumerable<(byte[] Key, StoredRecord Record)> ListRecords() =>
        _records.SelectMany(entry => entry.Value.All, (entry, record) => (entry.Key, record));

    /// <param name="key">The normalized key.</param>
    /// <returns>The change in memory use, in bytes.</returns>
    public long Put(byte[] key, in StoredRecord record)
    {
        ref var latest = ref CollectionsMarshal.GetValueRefOrAddDefault(_records, key, out var isKnown);
        if (!isKnown)
        {
            latest = new LatestRecords(record, []);
            AddWindow(key);
            var keyBytes = ReferenceEquals(key, record.Key) ? 0 : Sizes.Entry + key.Length;
            return EstimateSize(record) + keyBytes;
        }

        var bytesBefore = EstimateSize(latest);
        latest = latest.With(record);
        return EstimateSize(latest) - bytesBefore;
    }

    /// <summary>Forgets the key's record in one partition.</summary>
    /// <returns>The change in memory use, in bytes.</returns>
    public long Remove(byte[] key, int partition)
    {
        if (!_records.TryGetValue(key, out var before))
        {
            return 0;
        }

        if (before.Where(record => record.Partition != partition) is { } remaining)
        {
            _records[key] = remaining;
            return EstimateSize(remaining) - EstimateSize(before);
        }

        _records.Remove(key);
        RemoveWindow(key);
        return -EstimateSize(before);
    }

    private static long EstimateSize(in LatestRecords latest)
    {
        var bytes = EstimateSize(latest.Winner);
        foreach (var loser in latest.Losers)
        {
            bytes += EstimateSize(loser);
        }

        return bytes;
    }

    private static long EstimateSize(in StoredRecord record)
    {
        var headerBytes = record.Headers?.Sum(
            header => EntryOverheadBytes + (2L * header.Key.Length) + (header.Value?.Length ?? 0));
        return EntryOverheadBytes + record.Key!.Length + (record.Value?.Length ?? 0) + (headerBytes ?? 0);
    }

    private void AddWindow(byte[] key)
    {
        if (windowLength > 0)
        {
            ref var keys = ref CollectionsMarshal.GetValueRefOrAddDefault(_windowedKeys, key[..^windowLength], out _);
            keys ??= new SortedSet<byte[]>(RecordKeyComparer.Instance);
            keys.Add(key);
        }
    }

    private void RemoveWindow(byte[] key)
    {
        if (windowLength == 0)
        {
            return;
        }

        var plainKey = key[..^windowLength];
        var keys = _windowedKeys[plainKey];
        keys.Remove(key);
        if (keys.Count == 0)
        {
            _windowedKeys.Remove(plainKey);
        }
    }
}
