namespace Milena.Streams;

/// <summary>A map that is kept sorted by key bytes, for stores that scan from the first key or by prefix.</summary>
internal abstract class SortedMap : ByteMap
{
    /// <summary>
    /// Enumerates the entries lazily, in order. Only the writer may call this, and it must not write during the
    /// enumeration.
    /// </summary>
    public abstract IEnumerable<KeyValuePair<byte[], byte[]>> EnumerateUnlocked();
}

/// <summary>A sorted map in memory.</summary>
internal sealed class OrderedMap : SortedMap
{
    private readonly SortedSet<Entry> _entries =
        new(Comparer<Entry>.Create(static (left, right) => left.Key.AsSpan().SequenceCompareTo(right.Key)));
    private readonly Lock _lock = new();

    /// <summary>Null if memory is not reserved.</summary>
    public StoreSize? Size { get; init; }

    public override long Count => _entries.Count;

    public override byte[]? Get(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            return _entries.TryGetValue(new Entry(key.ToArray()), out var found) ? found.Value : null;
        }
    }

    public override void Put(ReadOnlySpan<byte> key, byte[] value)
    {
        lock (_lock)
        {
            var entry = new Entry(key.ToArray());
            if (_entries.TryGetValue(entry, out var found))
            {
                Size?.Add(value.Length - found.Value.Length);
                entry = found;
            }
            else
            {
                Size?.Add(StoreSize.EstimateEntryBytes(key, value));
                _entries.Add(entry);
            }

            entry.Value = value;
        }
    }

    public override void Remove(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            Size?.Add(-StoreSize.EstimateEntryBytes(key, Get(key)));
            _entries.Remove(new Entry(key.ToArray()));
        }
    }

    public override IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from = null, byte[]? to = null)
    {
        lock (_lock)
        {
            if (_entries.Min is not { } min || _entries.Max is not { } max)
            {
                return [];
            }

            var first = from is null ? min : new Entry(from);
            var last = to is null ? max : new Entry(to);
            if (first.Key.AsSpan().SequenceCompareTo(last.Key) > 0)
            {
                return [];
            }

            return [.. _entries.GetViewBetween(first, last).Select(ToPair)];
        }
    }

    public override IEnumerable<KeyValuePair<byte[], byte[]>> EnumerateUnlocked() => _entries.Select(ToPair);

    public override void Close()
    {
        lock (_lock)
        {
            Size?.Set(0);
            _entries.Clear();
        }
    }

    private static KeyValuePair<byte[], byte[]> ToPair(Entry entry) => new(entry.Key, entry.Value);

    private sealed class Entry(byte[] key)
    {
        public byte[] Key => key;

        public byte[] Value { get; set; } = [];
    }
}
