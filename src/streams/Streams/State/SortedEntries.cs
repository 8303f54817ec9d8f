using System.Buffers.Binary;
using System.Collections;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Milena.Streams;

/// <summary>Enumerates copies of packed entries in the order of their keys' bytes.</summary>
/// <remarks>
/// Comparing whole keys would cause a CPU cache miss for each comparison. Instead, the sort skips the prefix that all
/// keys share, and sorts by the next seven bytes as one number, called a digit. Each run of keys with equal digits is
/// then sorted by the following digit. The hot loops skip tiered compilation, because a restore runs in a process that
/// has just started.
/// </remarks>
internal sealed class SortedEntries : IReadOnlyCollection<KeyValuePair<byte[], byte[]?>>
{
    /// <summary>The bytes of a key that one pass of the sort compares.</summary>
    private const int DigitBytes = sizeof(ulong) - 1;
    private const int MinRadixCount = 48;
    private const int ReadAhead = 32;

    private readonly EntryArena _arena;
    private readonly uint[] _positions;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public SortedEntries(EntryArena arena, int maxCount, Func<PackedEntry, bool> isWanted)
    {
        _arena = arena;
        _positions = GC.AllocateUninitializedArray<uint>(maxCount);
        ReadOnlySpan<byte> commonPrefix = default;
        foreach (var position in arena.EnumeratePositions())
        {
            var entry = arena[position];
            if (isWanted(entry))
            {
                commonPrefix = Count == 0 ? entry.Key : commonPrefix[..commonPrefix.CommonPrefixLength(entry.Key)];
                _positions[Count++] = position;
            }
        }

        Sort(commonPrefix.Length);
    }

    public int Count { get; }

    public IEnumerator<KeyValuePair<byte[], byte[]?>> GetEnumerator() =>
        Enumerable.Range(0, Count).Select(i => EntryAt(i).Copy()).GetEnumerator();

    /// <summary>Visits the entries in order. The arrays are reused, so the visitor must not keep them.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void ForEach(Action<byte[], byte[]?> visit)
    {
        var keys = new byte[]?[PackedEntries.SmallValueBytes + 1];
        var values = new byte[]?[PackedEntries.SmallValueBytes + 1];
        for (var i = 0; i < Count; i++)
        {
            var entry = EntryAt(i);
            var key = Lend(entry.Key, keys);
            var value = entry.HasValue ? Lend(entry.Value, values) : null;
            visit(key, value);
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Copies the bytes into a reusable array of the same length, or a new one if they are large.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static byte[] Lend(ReadOnlySpan<byte> bytes, byte[]?[] arraysByLength)
    {
        if (bytes.Length >= arraysByLength.Length)
        {
            return bytes.ToArray();
        }

        ref var array = ref arraysByLength[bytes.Length];
        array ??= new byte[bytes.Length];
        bytes.CopyTo(array);
        return array;
    }

    /// <summary>
    /// Packs the first seven bytes of a key into a number. The lowest byte holds the key's length (255 for longer
    /// keys), so that a key sorts before the longer keys that start with it.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong DigitOf(ReadOnlySpan<byte> key)
    {
        if (key.Length > DigitBytes)
        {
            return BinaryPrimitives.ReadUInt64BigEndian(key) | byte.MaxValue;
        }

        var digit = (ulong)key.Length;
        for (var i = 0; i < key.Length; i++)
        {
            digit |= (ulong)key[i] << (8 * (DigitBytes - i));
        }

        return digit;
    }

    /// <summary>
    /// An in-place radix sort that starts at the highest differing bit. Each level of recursion sorts by eight bits.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Sort(Span<ulong> digits, Span<uint> positions)
    {
        if (digits.Length < MinRadixCount)
        {
            SortByInsertion(digits, positions);
            return;
        }

        var differingBits = 0UL;
        foreach (var digit in digits)
        {
            differingBits |= digit ^ digits[0];
        }

        if (differingBits == 0)
        {
            return;
        }

        Span<int> ends = stackalloc int[byte.MaxValue + 1];
        var shift = Math.Max(0, BitOperations.Log2(differingBits) - 7);
        Distribute(digits, positions, shift, ends);
        var start = 0;
        foreach (var end in ends)
        {
            if (end - start > 1)
            {
                Sort(digits[start..end], positions[start..end]);
            }

            start = end;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void SortByInsertion(Span<ulong> digits, Span<uint> positions)
    {
        for (var i = 1; i < digits.Length; i++)
        {
            var digit = digits[i];
            var position = positions[i];
            var to = i;
            for (; to > 0 && digits[to - 1] > digit; to--)
            {
                digits[to] = digits[to - 1];
                positions[to] = positions[to - 1];
            }

            digits[to] = digit;
            positions[to] = position;
        }
    }

    /// <summary>Groups the digits by eight of their bits, and fills in where each group ends.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Distribute(Span<ulong> digits, Span<uint> positions, int shift, Span<int> ends)
    {
        Span<int> next = stackalloc int[byte.MaxValue + 1];
        foreach (var digit in digits)
        {
            ends[(byte)(digit >> shift)]++;
        }

        for (var group = 1; group < ends.Length; group++)
        {
            next[group] = ends[group - 1];
            ends[group] += next[group];
        }

        for (var group = 0; group < ends.Length; group++)
        {
            // Each swap moves one digit into its group. Sweeping through the group, instead of following the displaced
            // digit, keeps the swaps independent of each other.
            while (next[group] < ends[group])
            {
                for (var from = next[group]; from < ends[group]; from++)
                {
                    var targetGroup = (byte)(digits[from] >> shift);
                    var to = next[targetGroup]++;
                    (digits[from], digits[to]) = (digits[to], digits[from]);
                    (positions[from], positions[to]) = (positions[to], positions[from]);
                }
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Sort(int sharedBytes)
    {
        var digits = GC.AllocateUninitializedArray<ulong>(Count);
        var runs = new Stack<(int Start, int End, int Depth)>([(0, Count, sharedBytes)]);
        while (runs.TryPop(out var run))
        {
            for (var i = run.Start; i < run.End; i++)
            {
                digits[i] = DigitOf(_arena[_positions[i]].Key[run.Depth..]);
            }

            Sort(digits.AsSpan(run.Start..run.End), _positions.AsSpan(run.Start..run.End));

            // Queue each run of keys with equal digits, to be sorted by the following bytes.
            var start = run.Start;
            while (start < run.End)
            {
                var end = start + 1;
                while (end < run.End && digits[end] == digits[start])
                {
                    end++;
                }

                if (end - start > 1)
                {
                    runs.Push((start, end, run.Depth + DigitBytes));
                }

                start = end;
            }
        }
    }

    /// <summary>
    /// Returns an entry. It also prefetches the next entries in a tight loop, so that their cache misses overlap.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private PackedEntry EntryAt(int index)
    {
        if (index % ReadAhead == 0)
        {
            foreach (var position in _positions.AsSpan(index, Math.Min(ReadAhead, Count - index)))
            {
                _ = Volatile.Read(ref _arena[position].Tag);
            }
        }

        return _arena[_positions[index]];
    }
}
