using System.Runtime.InteropServices;

namespace Milena.Streams;

/// <param name="Value">Null if the entry was removed.</param>
/// <param name="IsWritten">Whether this value is already on the disk.</param>
internal readonly record struct CachedValue<T>(T? Value, bool IsWritten)
    where T : class;

/// <summary>
/// Entries in memory. Small values are packed in their disk format, and the others stay objects. Not thread-safe.
/// </summary>
internal sealed class Generation<T, TFormat>
    where T : class
    where TFormat : IDiskFormat<T>
{
    /// <summary>The tag of a packed entry whose value is already on the disk. Other entries have the tag 0.</summary>
    private const int WrittenTag = 1;

    private readonly PackedEntries _small = new();
    private readonly Dictionary<byte[], (CachedValue<T> Cached, long Bytes)>.AlternateLookup<ReadOnlySpan<byte>> _large =
        new Dictionary<byte[], (CachedValue<T> Cached, long Bytes)>(ByteKeys.Instance)
            .GetAlternateLookup<ReadOnlySpan<byte>>();
    private long _largeBytes;

    /// <summary>Includes the entries without a value.</summary>
    public int Count => _small.Count + _large.Dictionary.Count;

    public long Bytes => _small.Bytes + _largeBytes;

    public bool TryGet(ReadOnlySpan<byte> key, out CachedValue<T> cached)
    {
        if (_small.TryGet(key, out var packed))
        {
            cached = ReadPackedValue(packed);
            return true;
        }

        var isFound = _large.TryGetValue(key, out var large);
        cached = large.Cached;
        return isFound;
    }

    public bool Contains(ReadOnlySpan<byte> key) => _small.TryGet(key, out _) || _large.ContainsKey(key);

    /// <param name="value">Null records a removal.</param>
    public void Put(ReadOnlySpan<byte> key, T? value, bool isWritten = false)
    {
        var size = value is null ? 0 : TFormat.SizeOf(value);
        if (size <= PackedEntries.SmallValueBytes)
        {
            var serialized = value is null ? null : TFormat.Write(value);
            var entry = _small.Put(key, serialized);
            entry.Tag = isWritten ? WrittenTag : 0;
            RemoveLarge(key);
            return;
        }

        ref var large = ref CollectionsMarshal.GetValueRefOrAddDefault(_large, key, out _);
        var bytes = (long)size + key.Length + StateMemory.EntryBytes;
        _largeBytes += bytes - large.Bytes;
        large = (new CachedValue<T>(value, isWritten), bytes);
        _small.Remove(key);
    }

    /// <summary>Puts a value in its disk format, which should be small.</summary>
    public void PutPacked(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var entry = _small.Reserve(key, value.Length);
        value.CopyTo(entry.Value);
        entry.Tag = 0;
        RemoveLarge(key);
    }

    /// <summary>Forgets a key, without recording a removal.</summary>
    public void Remove(ReadOnlySpan<byte> key)
    {
        _small.Remove(key);
        RemoveLarge(key);
    }

    /// <summary>The entries between two keys, both included, in no particular order.</summary>
    public IEnumerable<KeyValuePair<byte[], T?>> GetUnsortedRange(byte[]? from, byte[]? to)
    {
        var small = _small.All
            .Where(entry => ByteOrder.IsWithin(entry.Key, from, to))
            .Select(entry => KeyValuePair.Create(entry.Key.ToArray(), ReadPackedValue(entry).Value));
        var large = _large.Dictionary
            .Where(entry => ByteOrder.IsWithin(entry.Key, from, to))
            .Select(entry => KeyValuePair.Create(entry.Key, entry.Value.Cached.Value));
        return small.Concat(large);
    }

    /// <summary>The number of entries with a value, without those that a newer generation replaces.</summary>
    public long CountValues(Generation<T, TFormat>? newer)
    {
        var smallCount = _small.All.LongCount(entry => entry.HasValue && !IsReplaced(entry.Key, newer));
        var largeCount = _large.Dictionary.Keys.LongCount(key => !IsReplaced(key, newer));
        return smallCount + largeCount;
    }

    /// <summary>
    /// The changes that the disk lacks and that a newer generation does not replace, as sorted runs with distinct keys.
    /// </summary>
    public IEnumerable<IReadOnlyCollection<KeyValuePair<byte[], byte[]?>>> GetUnwrittenChanges(
        Generation<T, TFormat>? newer, bool withRemovals)
    {
        bool NeedsWrite(PackedEntry entry)
        {
            var isWanted = entry.HasValue || withRemovals;
            return isWanted && entry.Tag != WrittenTag && !IsReplaced(entry.Key, newer);
        }

        yield return _small.Sort(NeedsWrite);

        var large = _large.Dictionary
            .Where(entry => !entry.Value.Cached.IsWritten && !IsReplaced(entry.Key, newer))
            .Select(entry => KeyValuePair.Create(entry.Key, entry.Value.Cached.Value!))
            .ToList();
        large.Sort(static (first, second) => ByteOrder.Instance.Compare(first.Key, second.Key));
        yield return new Serialized(large);
    }

    /// <inheritdoc cref="PackedEntries.Clear"/>
    public void Clear(bool willRefill = false)
    {
        _small.Clear(willRefill);
        _large.Dictionary.Clear();
        _large.Dictionary.TrimExcess();
        _largeBytes = 0;
    }

    private static bool IsReplaced(ReadOnlySpan<byte> key, Generation<T, TFormat>? newer) =>
        newer is not null && newer.Contains(key);

    private static CachedValue<T> ReadPackedValue(PackedEntry entry)
    {
        var value = entry.HasValue ? TFormat.Read(entry.Value.ToArray()) : null;
        return new(value, IsWritten: entry.Tag == WrittenTag);
    }

    private void RemoveLarge(ReadOnlySpan<byte> key)
    {
        if (_largeBytes > 0 && _large.Remove(key, out _, out var large))
        {
            _largeBytes -= large.Bytes;
        }
    }

    /// <summary>Serializes one value at a time, because memory is full when a generation is written.</summary>
    private sealed class Serialized(List<KeyValuePair<byte[], T>> entries)
        : IReadOnlyCollection<KeyValuePair<byte[], byte[]?>>
    {
        public int Count => entries.Count;

        public IEnumerator<KeyValuePair<byte[], byte[]?>> GetEnumerator() =>
            entries.Select(entry => new KeyValuePair<byte[], byte[]?>(entry.Key, TFormat.Write(entry.Value)))
                .GetEnumerator();

        System.Collections.IEnumerator System.Collections.IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
