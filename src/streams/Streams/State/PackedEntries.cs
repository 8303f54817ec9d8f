using System.Runtime.CompilerServices;

namespace Milena.Streams;

/// <summary>
/// A hash table whose entries are packed into large arrays, so that millions of them cost the garbage collector
/// nothing.
/// </summary>
/// <remarks>Not thread-safe. A change may move any entry, so its arguments must not point into the table.</remarks>
internal sealed class PackedEntries
{
    /// <summary>The largest value that is cheaper to copy at each use than to keep as an object.</summary>
    public const int SmallValueBytes = 128;

    private const int MinSlots = 16;

    private readonly EntryArena _arena = new();

    /// <summary>
    /// Uses linear probing, so that looking up a missing key costs only one CPU cache miss. A slot has the key's hash
    /// in its upper 32 bits, and the entry's position in its lower 32 bits. A free slot is 0.
    /// </summary>
    private ulong[] _slots = new ulong[MinSlots];

    public int Count { get; private set; }

    /// <summary>
    /// The estimated memory use. It includes an allowance for freed entries, for growth and for sorting.
    /// </summary>
    public long Bytes { get; private set; }

    /// <summary>In no particular order.</summary>
    public IEnumerable<PackedEntry> All => _arena.EnumeratePositions().Select(position => _arena[position]);

    public bool TryGet(ReadOnlySpan<byte> key, out PackedEntry entry)
    {
        var slot = Count == 0 ? 0 : _slots[FindSlot(HashKey(key), key)];
        entry = _arena[(uint)slot];
        return slot != 0;
    }

    /// <param name="value">Null for an entry without a value.</param>
    public PackedEntry Put(ReadOnlySpan<byte> key, byte[]? value)
    {
        var entry = Reserve(key, value?.Length ?? PackedEntry.NoValue);
        value.AsSpan().CopyTo(entry.Value);
        return entry;
    }

    /// <summary>Adds or replaces an entry, whose value the caller must then fill.</summary>
    public PackedEntry Reserve(ReadOnlySpan<byte> key, int valueLength)
    {
        CompactArena();
        if (Count > _slots.Length / 4 * 3)
        {
            Grow();
        }

        var hash = HashKey(key);
        ref var slot = ref _slots[FindSlot(hash, key)];
        if (slot == 0)
        {
            var position = _arena.Allocate(PackedEntry.SizeOf(key.Length, valueLength));
            var added = _arena[position];
            added.Initialize(key, valueLength, tag: 0);
            slot = ((ulong)hash << 32) | position;
            Count++;
            Bytes += StateMemory.EntryBytes + key.Length + Math.Max(0, valueLength);
            return added;
        }

        var old = _arena[(uint)slot];
        var growth = Math.Max(0, valueLength) - old.Value.Length;
        var entry = old;
        if (!old.TryResize(valueLength))
        {
            entry = RelocateEntry(ref slot, valueLength);
        }

        Bytes += growth;
        return entry;
    }

    public void Remove(ReadOnlySpan<byte> key)
    {
        if (Count == 0)
        {
            return;
        }

        CompactArena();
        var index = FindSlot(HashKey(key), key);
        var position = (uint)_slots[index];
        if (position != 0)
        {
            Count--;
            Bytes -= StateMemory.EntryBytes + key.Length + _arena[position].Value.Length;
            FreeSlot(index);
            _arena.Free(position);
        }
    }

    /// <summary>Sorts the matching entries by key bytes. The result is valid until the table changes.</summary>
    public SortedEntries Sort(Func<PackedEntry, bool> isWanted) => new(_arena, Count, isWanted);

    /// <summary>Removes all entries, and returns their arrays to the pool.</summary>
    /// <param name="willRefill">
    /// Whether a similar number of entries will follow, so the slots are worth keeping.
    /// </param>
    public void Clear(bool willRefill = false)
    {
        var willReuseSlots = willRefill && Count >= _slots.Length / 8;
        if (_slots.Length == MinSlots || willReuseSlots)
        {
            Array.Clear(_slots);
        }
        else
        {
            _slots = new ulong[MinSlots];
        }

        _arena.Clear();
        Count = 0;
        Bytes = 0;
    }

    private static uint HashKey(ReadOnlySpan<byte> key) => (uint)ByteKeys.Instance.GetHashCode(key);

    /// <summary>The index of the key's slot, or of the free slot that it would get.</summary>
    private int FindSlot(uint hash, ReadOnlySpan<byte> key)
    {
        var slots = _slots;
        var index = (int)hash & (slots.Length - 1);
        while (slots[index] != 0)
        {
            var slot = slots[index];
            if (slot >> 32 == hash && key.SequenceEqual(_arena[(uint)slot].Key))
            {
                break;
            }

            index = (index + 1) & (slots.Length - 1);
        }

        return index;
    }

    /// <summary>Shifts later slots back into the gap, because a probe ends at the first free slot.</summary>
    private void FreeSlot(int gap)
    {
        var mask = _slots.Length - 1;
        for (var index = (gap + 1) & mask; _slots[index] != 0; index = (index + 1) & mask)
        {
            var home = (int)(_slots[index] >> 32) & mask;
            var distanceFromHome = (index - home) & mask;
            var distanceFromGap = (index - gap) & mask;
            if (distanceFromHome >= distanceFromGap)
            {
                _slots[gap] = _slots[index];
                gap = index;
            }
        }

        _slots[gap] = 0;
    }

    /// <summary>Moves an entry's key and tag to a new position. The caller must write the value.</summary>
    private PackedEntry RelocateEntry(ref ulong slot, int valueLength)
    {
        var oldPosition = (uint)slot;
        var old = _arena[oldPosition];
        var newPosition = _arena.Allocate(PackedEntry.SizeOf(old.Key.Length, valueLength));
        _arena[newPosition].Initialize(old.Key, valueLength, old.Tag);
        slot = slot - oldPosition + newPosition;
        _arena.Free(oldPosition);
        return _arena[newPosition];
    }

    private void CompactArena()
    {
        while (_arena.HasSparse)
        {
            EvacuateSparseArray();
        }
    }

    private void EvacuateSparseArray()
    {
        foreach (var position in _arena.EnumerateSparsePositions())
        {
            var entry = _arena[position];
            var value = entry.Value;
            var valueLength = entry.HasValue ? value.Length : PackedEntry.NoValue;
            var index = FindSlot(HashKey(entry.Key), entry.Key);
            var moved = RelocateEntry(ref _slots[index], valueLength);
            value.CopyTo(moved.Value);
        }

        _arena.ReleaseSparse();
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Grow()
    {
        var slots = new ulong[2 * _slots.Length];
        foreach (var slot in _slots)
        {
            if (slot == 0)
            {
                continue;
            }

            var index = (int)(slot >> 32) & (slots.Length - 1);
            while (slots[index] != 0)
            {
                index = (index + 1) & (slots.Length - 1);
            }

            slots[index] = slot;
        }

        _slots = slots;
    }
}
