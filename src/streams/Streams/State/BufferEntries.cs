namespace Milena.Streams;

/// <summary>Entries by key, which are removed in time order. For the thread of one task.</summary>
internal abstract class BufferEntries
{
    public abstract long Count { get; }

    /// <summary>The sum of the sizes that were passed to <see cref="Put"/>.</summary>
    public abstract long SizeBytes { get; }

    public abstract byte[]? Get(ReadOnlySpan<byte> key);

    /// <summary>
    /// The next entry to be removed: the one with the earliest time. Ties are broken by the key's bytes.
    /// </summary>
    public abstract (long TimeMs, byte[] Key, byte[] Value)? First { get; }

    /// <summary>The time of <see cref="First"/>.</summary>
    public virtual long? FirstTimeMs => First?.TimeMs;

    /// <summary>
    /// Stores the value without copying it. An existing entry gets the new value, but keeps its time.
    /// </summary>
    /// <returns>The time of the entry.</returns>
    public abstract long Put(ReadOnlySpan<byte> key, long timeMs, byte[] value, int sizeBytes);

    public abstract void Remove(ReadOnlySpan<byte> key);

    /// <inheritdoc cref="IPersistentStore.Save"/>
    public abstract void Save(StateWriter writer);

    /// <inheritdoc cref="IPersistentStore.Load"/>
    public virtual void Load(StateReader reader)
    {
        for (var remaining = reader.ReadInt32(); remaining > 0; remaining--)
        {
            var key = reader.ReadBytes();
            var timeMs = reader.ReadInt64();
            var value = reader.ReadBytes()!;
            var sizeBytes = reader.ReadInt32();
            Put(key, timeMs, value, sizeBytes);
        }
    }

    public abstract void Close();
}

/// <summary>A buffer in memory.</summary>
internal sealed class MemoryBuffer : BufferEntries
{
    private readonly Dictionary<byte[], Entry> _byKey = new(ByteKeys.Instance);
    private readonly SortedSet<Entry> _byTime = new(Comparer<Entry>.Create(CompareByTimeThenKey));

    private readonly Lock _lock = new();
    private long _sizeBytes;

    public override long Count => _byKey.Count;

    public override long SizeBytes => _sizeBytes;

    /// <summary>All entries, by time and then by key. Nothing may be written during the enumeration.</summary>
    public IEnumerable<(byte[] Key, long TimeMs, byte[] Value, int SizeBytes)> All =>
        _byTime.Select(entry => (entry.Key, entry.TimeMs, entry.Value, entry.SizeBytes));

    public override (long TimeMs, byte[] Key, byte[] Value)? First
    {
        get
        {
            lock (_lock)
            {
                return _byTime.Min is { } first ? (first.TimeMs, first.Key, first.Value) : null;
            }
        }
    }

    public override byte[]? Get(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            return FindEntry(key)?.Value;
        }
    }

    public override long Put(ReadOnlySpan<byte> key, long timeMs, byte[] value, int sizeBytes)
    {
        lock (_lock)
        {
            var entry = FindEntry(key);
            if (entry is null)
            {
                entry = new Entry(key.ToArray(), timeMs);
                _byKey.Add(entry.Key, entry);
                _byTime.Add(entry);
            }

            _sizeBytes += sizeBytes - entry.SizeBytes;
            entry.Value = value;
            entry.SizeBytes = sizeBytes;
            return entry.TimeMs;
        }
    }

    public override void Remove(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            if (FindEntry(key) is { } entry)
            {
                _sizeBytes -= entry.SizeBytes;
                _byKey.Remove(entry.Key);
                _byTime.Remove(entry);
            }
        }
    }

    public override void Save(StateWriter writer)
    {
        writer.Write(_byKey.Count);
        foreach (var (key, timeMs, value, sizeBytes) in All)
        {
            writer.WriteBytes(key);
            writer.Write(timeMs);
            writer.WriteBytes(value);
            writer.Write(sizeBytes);
        }
    }

    public override void Close()
    {
        lock (_lock)
        {
            _byKey.Clear();
            _byTime.Clear();
            _sizeBytes = 0;
        }
    }

    private static int CompareByTimeThenKey(Entry left, Entry right)
    {
        if (left.TimeMs != right.TimeMs)
        {
            return left.TimeMs.CompareTo(right.TimeMs);
        }

        return left.Key.AsSpan().SequenceCompareTo(right.Key);
    }

    private Entry? FindEntry(ReadOnlySpan<byte> key) =>
        _byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out var entry) ? entry : null;

    private sealed class Entry(byte[] key, long timeMs)
    {
        public byte[] Key => key;

        public long TimeMs => timeMs;

        public byte[] Value { get; set; } = [];

        public int SizeBytes { get; set; }
    }
}
