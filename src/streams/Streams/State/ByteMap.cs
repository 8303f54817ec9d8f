using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;

namespace Milena.Streams;

/// <summary>A map from byte keys to byte values, for one writer and any number of readers.</summary>
internal abstract class ByteMap
{
    public abstract long Count { get; }

    /// <inheritdoc cref="IPersistentStore.Shape"/>
    public virtual string? Shape => GetType().Name;

    public abstract byte[]? Get(ReadOnlySpan<byte> key);

    /// <summary>Stores a value. The map may keep the array instead of copying it.</summary>
    public abstract void Put(ReadOnlySpan<byte> key, byte[] value);

    /// <summary>Copies a value of at most <see cref="PackedEntries.SmallValueBytes"/>.</summary>
    public virtual void PutSmall(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Put(key, value.ToArray());

    public abstract void Remove(ReadOnlySpan<byte> key);

    /// <summary>
    /// Returns a snapshot of the entries in a key range, sorted by key bytes.
    /// </summary>
    /// <param name="from">The inclusive lower bound; null for none.</param>
    /// <param name="to">The inclusive upper bound; null for none.</param>
    public abstract IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from = null, byte[]? to = null);

    /// <summary>As <see cref="Scan"/>, the last key first.</summary>
    public virtual IEnumerable<KeyValuePair<byte[], byte[]>> ScanBack(byte[]? from = null, byte[]? to = null) =>
        Scan(from, to).Reverse();

    /// <summary>The keys of <see cref="Scan"/>, in any order.</summary>
    public virtual IEnumerable<byte[]> ScanUnsortedKeys(byte[] from, byte[] to) =>
        Scan(from, to).Select(entry => entry.Key);

    /// <summary>The entries whose keys begin with some bytes, in order.</summary>
    public IEnumerable<KeyValuePair<byte[], byte[]>> ScanPrefix(byte[] prefix)
    {
        // Find the first key after all keys with the prefix. There is none if all bytes of the prefix are 0xFF.
        byte[]? upperBound = null;
        var last = prefix.AsSpan().LastIndexOfAnyExcept(byte.MaxValue);
        if (last >= 0)
        {
            upperBound = [.. prefix.AsSpan(0, last), (byte)(prefix[last] + 1)];
        }

        return Scan(prefix, upperBound).TakeWhile(entry => entry.Key.AsSpan().StartsWith(prefix));
    }

    /// <inheritdoc cref="IManagedStore.BeginRestore"/>
    public virtual void BeginRestore()
    {
    }

    /// <inheritdoc cref="IManagedStore.EndRestore"/>
    public virtual void EndRestore()
    {
    }

    /// <inheritdoc cref="IPersistentStore.Save"/>
    public virtual void Save(StateWriter writer)
    {
        var entries = Scan().ToList();
        Save(writer, entries.Count, entries);
    }

    /// <inheritdoc cref="IPersistentStore.Load"/>
    public virtual void Load(StateReader reader)
    {
        for (var remaining = reader.ReadInt32(); remaining > 0; remaining--)
        {
            var key = reader.ReadBytes();
            var value = reader.ReadBytes()!;
            Put(key, value);
        }
    }

    public abstract void Close();

    protected static void Save(StateWriter writer, int count, IEnumerable<KeyValuePair<byte[], byte[]>> entries)
    {
        writer.Write(count);
        foreach (var (key, value) in entries)
        {
            writer.WriteBytes(key);
            writer.WriteBytes(value);
        }
    }
}

/// <summary>An in-memory hash map. Lookups are fast, but each scan has to sort the entries in its range.</summary>
internal sealed class MemoryMap : ByteMap
{
    private readonly Generation<byte[], RawFormat> _entries = new();
    private readonly Lock _lock = new();

    /// <summary>Null if memory is not reserved.</summary>
    public StoreSize? Size { get; init; }

    public override long Count => _entries.Count;

    public override byte[]? Get(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            return _entries.TryGet(key, out var entry) ? entry.Value : null;
        }
    }

    public override void Put(ReadOnlySpan<byte> key, byte[] value)
    {
        lock (_lock)
        {
            Size?.Add(StoreSize.EstimateEntryBytes(key, value) - GetStoredSize(key));
            _entries.Put(key, value);
        }
    }

    public override void Remove(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            Size?.Add(-GetStoredSize(key));
            _entries.Remove(key);
        }
    }

    public override IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from = null, byte[]? to = null)
    {
        List<KeyValuePair<byte[], byte[]>> found;
        lock (_lock)
        {
            found = [.. GetUnsortedRange(from, to)];
        }

        found.Sort(static (left, right) => left.Key.AsSpan().SequenceCompareTo(right.Key));
        return found;
    }

    public override void Save(StateWriter writer) =>
        Save(writer, _entries.Count, GetUnsortedRange(from: null, to: null));

    public override void Close()
    {
        lock (_lock)
        {
            Size?.Set(0);
            _entries.Clear();
        }
    }

    private long GetStoredSize(ReadOnlySpan<byte> key) =>
        _entries.TryGet(key, out var entry) ? StoreSize.EstimateEntryBytes(key, entry.Value) : 0;

    private IEnumerable<KeyValuePair<byte[], byte[]>> GetUnsortedRange(byte[]? from, byte[]? to) =>
        _entries.GetUnsortedRange(from, to).Select(entry => KeyValuePair.Create(entry.Key, entry.Value!));
}

/// <summary>Compares keys by their bytes, as brokers do.</summary>
internal sealed class ByteKeys : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
{
    public static ByteKeys Instance { get; } = new();

    public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

    public int GetHashCode([DisallowNull] byte[] obj) => GetHashCode(obj.AsSpan());

    public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

    public int GetHashCode(ReadOnlySpan<byte> alternate) => (int)XxHash3.HashToUInt64(alternate);

    public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
}
