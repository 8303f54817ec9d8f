using System.Runtime.InteropServices;

namespace Milena.Streams;

/// <summary>A changelog record without its key.</summary>
/// <param name="Value">Null for a tombstone.</param>
internal readonly record struct LoggedChange(
    ReadOnlyMemory<byte>? Value, long TimestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers);

/// <summary>Buffers the last change of each key. Returned bytes are valid until the buffer is modified.</summary>
/// <remarks>
/// Each key has a rank: 1 for the first key that was changed, 2 for the second, and so on. The rank is stored as the
/// tag of the key's packed entry. A small change is stored in that entry, as its timestamp followed by its value. For
/// other changes, the entry has no value, and the change is in <see cref="_unpacked"/>.
/// </remarks>
internal sealed class ChangeBuffer
{
    private const int MaxPackedBytes = 16 << 10;

    private readonly PackedEntries _entries = new();

    /// <summary>Tombstones, changes with headers, and large values, by their entries' tags.</summary>
    private readonly Dictionary<int, LoggedChange> _unpacked = [];
    private long _unpackedBytes;
    private int _lastRank;

    public int Count => _entries.Count;

    /// <summary>The bytes of the keys and values.</summary>
    public long Bytes
    {
        get
        {
            var entryOverhead = (long)Count * StateMemory.EntryBytes;
            var packedTimestampBytes = (long)(Count - _unpacked.Count) * sizeof(long);
            return _entries.Bytes + _unpackedBytes - entryOverhead - packedTimestampBytes;
        }
    }

    /// <summary>Returns a key's change with bytes that outlive later modifications; null if it has none.</summary>
    public LoggedChange? CopyChange(ReadOnlySpan<byte> key)
    {
        if (!_entries.TryGet(key, out var entry))
        {
            return null;
        }

        var change = ReadChange(entry);
        return entry.HasValue ? CopyValue(change) : change;
    }

    /// <param name="isKept">
    /// Whether the value's bytes stay unchanged after the call, so that the buffer can share them with the store.
    /// </param>
    public void Put(ReadOnlySpan<byte> key, in LoggedChange change, bool isKept)
    {
        var maxPackedBytes = isKept ? PackedEntries.SmallValueBytes : MaxPackedBytes;
        if (change.Value is { } value && value.Length <= maxPackedBytes && change.Headers.Count == 0)
        {
            var packed = ReserveEntry(key, sizeof(long) + value.Length).Value;
            MemoryMarshal.Write(packed, change.TimestampMs);
            value.Span.CopyTo(packed[sizeof(long)..]);
            return;
        }

        // Allocate before reserving the entry. A task may still commit after running out of memory, so a failed
        // allocation must not leave an entry without its change.
        var owned = isKept ? change : CopyValue(change);
        if (_unpacked.Count == _unpacked.Capacity)
        {
            _unpacked.EnsureCapacity((2 * _unpacked.Count) + 1);
        }

        _unpacked.Add(ReserveEntry(key, PackedEntry.NoValue).Tag, owned);
        _unpackedBytes += owned.Value?.Length ?? 0;
    }

    public void Remove(ReadOnlySpan<byte> key)
    {
        if (_entries.TryGet(key, out var entry))
        {
            var rank = entry.Tag;
            _entries.Remove(key);
            RemoveUnpacked(rank);
        }
    }

    /// <summary>The changes in the order of each key's first change.</summary>
    public IEnumerable<(ReadOnlyMemory<byte> Key, LoggedChange Change)> EnumerateInOrder()
    {
        var entries = IsInOrder() ? _entries.All : _entries.All.OrderBy(entry => entry.Tag);
        foreach (var entry in entries)
        {
            yield return (entry.KeyMemory, ReadChange(entry));
        }
    }

    public void Clear()
    {
        _entries.Clear(willRefill: true);
        _unpacked.Clear();
        _unpackedBytes = 0;
        _lastRank = 0;
    }

    private static LoggedChange CopyValue(in LoggedChange change) =>
        change.Value is { } value ? change with { Value = value.ToArray() } : change;

    /// <summary>
    /// Whether the entries are still stored in rank order. An entry moves only when its size changes, so counts and
    /// join records usually need no sorting.
    /// </summary>
    private bool IsInOrder()
    {
        var expectedRank = 1;
        foreach (var entry in _entries.All)
        {
            if (entry.Tag != expectedRank)
            {
                return false;
            }

            expectedRank++;
        }

        return true;
    }

    private LoggedChange ReadChange(PackedEntry entry)
    {
        if (!entry.HasValue)
        {
            return _unpacked[entry.Tag];
        }

        var timestampMs = MemoryMarshal.Read<long>(entry.Value);
        return new(entry.ValueMemory[sizeof(long)..], timestampMs, []);
    }

    private PackedEntry ReserveEntry(ReadOnlySpan<byte> key, int valueLength)
    {
        var entry = _entries.Reserve(key, valueLength);
        if (entry.Tag == 0)
        {
            _lastRank++;
            entry.Tag = _lastRank;
        }
        else
        {
            RemoveUnpacked(entry.Tag);
        }

        return entry;
    }

    private void RemoveUnpacked(int rank)
    {
        if (_unpacked.Count > 0 && _unpacked.Remove(rank, out var change))
        {
            _unpackedBytes -= change.Value?.Length ?? 0;
        }
    }
}
