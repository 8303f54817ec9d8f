using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Milena.Storage;

/// <summary>
/// The newest offset of each key in a range of the log, in a fixed amount of memory outside the managed heap.
/// </summary>
/// <remarks>
/// A key is identified by its 128-bit hash, as in Kafka, so that 24 bytes hold a key of any length. The hash has a
/// random seed, so that no client can prepare two keys that collide.
/// </remarks>
internal sealed unsafe class OffsetMap : IDisposable
{
    public const int EntryBytes = 24;

    private readonly long _slotCount;
    private readonly long _capacity;
    private readonly long _seed;
    private Entry* _entries;

    /// <param name="memoryBytes">The memory limit of the map.</param>
    /// <param name="loadFactor">How full the map may get: lookups in a fuller one take longer.</param>
    /// <param name="maxKeys">An upper bound on the number of keys. The map is made no larger than they need.</param>
    public OffsetMap(long memoryBytes, double loadFactor, long maxKeys, long seed)
    {
        var maxSlots = memoryBytes / EntryBytes;
        var neededSlots = (long)(maxKeys / loadFactor) + 2;
        _slotCount = Math.Max(2, Math.Min(maxSlots, neededSlots));

        // One slot always stays empty, so that every search ends.
        _capacity = Math.Clamp((long)(_slotCount * loadFactor), 1, _slotCount - 1);
        _seed = seed;
        _entries = (Entry*)NativeMemory.AllocZeroed((nuint)_slotCount, EntryBytes);
    }

    ~OffsetMap() => NativeMemory.Free(_entries);

    public long Count { get; private set; }

    /// <summary>Everything up to this offset is in the map; -1 when it holds nothing yet.</summary>
    public long LatestOffset { get; set; } = -1;

    /// <summary>Stores a key's offset, which must be above all offsets stored before.</summary>
    /// <returns>False when the map is full and the key is not in it.</returns>
    public bool TryPut(ReadOnlySpan<byte> key, long offset)
    {
        var entry = FindSlot(key, out var hashHigh, out var hashLow);
        if (entry->OffsetPlusOne == 0)
        {
            if (Count == _capacity)
            {
                return false;
            }

            entry->HashHigh = hashHigh;
            entry->HashLow = hashLow;
            Count++;
        }
        entry->OffsetPlusOne = offset + 1;
        return true;
    }

    /// <returns>-1 when the key is not in the map.</returns>
    public long GetOffset(ReadOnlySpan<byte> key) => FindSlot(key, out _, out _)->OffsetPlusOne - 1;

    public void Dispose()
    {
        NativeMemory.Free(_entries);
        _entries = null;
        GC.SuppressFinalize(this);
    }

    /// <summary>Finds the key's entry by linear probing, or else the empty slot where it belongs.</summary>
    private Entry* FindSlot(ReadOnlySpan<byte> key, out ulong hashHigh, out ulong hashLow)
    {
        ObjectDisposedException.ThrowIf(_entries is null, this);
        var hash = XxHash128.HashToUInt128(key, _seed);
        hashHigh = (ulong)(hash >> 64);
        hashLow = (ulong)hash;

        // The high half of the product maps the hash to a slot without a division.
        var slot = (long)Math.BigMul(hashHigh, (ulong)_slotCount, out _);
        while (_entries[slot].OffsetPlusOne > 0)
        {
            if (_entries[slot].HashHigh == hashHigh && _entries[slot].HashLow == hashLow)
            {
                break;
            }

            slot++;
            if (slot == _slotCount)
            {
                slot = 0;
            }
        }

        return _entries + slot;
    }

    // An entry of all zeros is an empty slot.
    private struct Entry
    {
        public ulong HashHigh;
        public ulong HashLow;
        public long OffsetPlusOne;
    }
}
