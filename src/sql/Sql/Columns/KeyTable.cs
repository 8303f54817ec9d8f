using System.Runtime.CompilerServices;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>
/// A hash table that assigns ids to the distinct values of one key column, from 0 in order of appearance.
/// </summary>
/// <remarks>
/// An entry is a value together with a parent: the id of the same row in the previous key column's table. So a chain
/// of tables assigns ids to composite keys.
/// <see cref="Find"/> is thread-safe while nothing is added.
/// </remarks>
internal sealed class KeyTable(Run.Holding memory)
{
    private const int EntryBytes = 16;
    private const long NotLookedUp = -1, Absent = -2;

    /// <summary>A random hash seed, so that producers cannot craft keys that collide.</summary>
    private static readonly long Seed = Random.Shared.NextInt64();

    private readonly Dictionary<object, int> _codesByObject =
        new(EqualityComparer<object>.Create(Values.AreEqual, Values.HashOf));
    private Entry[] _entries = new Entry[2];
    private Layout? _layout;

    public int Count { get; private set; }

    /// <summary>Whether a column is encoded compatibly with the values that the table already contains.</summary>
    public bool Accepts(ColumnVector values)
    {
        if (_layout is not { } layout || layout == values.Layout)
        {
            return true;
        }

        return layout.IsInteger && values.Layout.IsInteger;
    }

    /// <summary>Grows the table so that it can hold <paramref name="count"/> keys in total.</summary>
    public void EnsureCapacity(int count)
    {
        // The load factor stays below 2/3.
        if (count < _entries.Length * 2L / 3)
        {
            return;
        }

        var old = _entries;
        var length = (int)Math.Min(Math.Max(2L * old.Length, (count * 3L / 2) + 8), Array.MaxLength);
        memory.Grow((long)EntryBytes * (length - old.Length));
        _entries = new Entry[length];
        foreach (var entry in old)
        {
            if (entry.Number > 0)
            {
                FindSlot(_entries, entry.Parent, entry.Code) = entry;
            }
        }
    }

    /// <summary>Gets or assigns the id of each row's key. Null gets an id like any other value.</summary>
    /// <param name="ids">On entry the parent of each row; on return its id.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Add(ColumnVector values, ColumnBatch batch, long[] ids)
    {
        _layout = values.Layout;
        var codes = ToStableCodes(values, batch, addsMissing: true);
        for (var row = 0; row < batch.Count; row++)
        {
            ref var entry = ref FindSlot(_entries, (int)ids[row], codes[row]);
            if (entry.Number > 0)
            {
                ids[row] = entry.Number - 1;
                continue;
            }

            entry = new Entry(codes[row], (int)ids[row], Count + 1);
            ids[row] = Count;
            Count++;
            EnsureCapacity(Count);
        }
    }

    /// <param name="ids">On entry the parent of each row; on return its id, or -1 for null or an unknown key.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Find(ColumnVector values, ColumnBatch batch, long[] ids)
    {
        var codes = ToStableCodes(values, batch, addsMissing: false);
        for (var row = 0; row < batch.Count; row++)
        {
            if (ids[row] < 0 || codes[row] == Layout.Null)
            {
                ids[row] = -1;
            }
            else
            {
                ids[row] = FindSlot(_entries, (int)ids[row], codes[row]).Number - 1;
            }
        }
    }

    /// <returns>The key's entry, or the empty slot in which to insert the key.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ref Entry FindSlot(Entry[] entries, int parent, long code)
    {
        // Two multiplications by large odd constants mix the bits of the code and the parent.
        var hash = ((ulong)(code ^ Seed) * 0x9E37_79B9_7F4A_7C15) + (ulong)parent;
        hash = (hash ^ (hash >> 32)) * 0xD6E8_FEB8_6659_FD93;
        // Multiply and shift map the hash to a slot without a division. Collisions are resolved by linear probing.
        var slot = (int)(((hash >> 32) * (ulong)entries.Length) >> 32);
        while (entries[slot].Number > 0 && (entries[slot].Code != code || entries[slot].Parent != parent))
        {
            slot = slot + 1 == entries.Length ? 0 : slot + 1;
        }

        return ref entries[slot];
    }

    /// <summary>Replaces indexes into the dictionary of a batch with codes that are the same in all batches.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private long[] ToStableCodes(ColumnVector values, ColumnBatch batch, bool addsMissing)
    {
        if (values.Dictionary is not { } dictionary)
        {
            return values.Codes;
        }

        var codes = batch.Rent();
        var codesByIndex = batch.Scratch.Rent(dictionary.Length);
        codesByIndex.AsSpan(0, dictionary.Length).Fill(NotLookedUp);
        for (var row = 0; row < batch.Count; row++)
        {
            var index = values.Codes[row];
            if (index != Layout.Null && codesByIndex[index] == NotLookedUp)
            {
                codesByIndex[index] = GetObjectCode(dictionary[index], addsMissing);
            }

            codes[row] = index == Layout.Null ? index : codesByIndex[index];
        }

        return codes;
    }

    private long GetObjectCode(object value, bool addsMissing)
    {
        if (_codesByObject.TryGetValue(value, out var code))
        {
            return code;
        }

        if (!addsMissing)
        {
            return Absent;
        }

        // Reserve memory only for the entry. The value is accounted for by the group or row that contains it.
        memory.Grow(Sizes.Entry);
        _codesByObject.Add(value, _codesByObject.Count);
        return _codesByObject.Count - 1;
    }

    /// <param name="Number">The key's id plus 1; 0 in an empty entry.</param>
    private readonly record struct Entry(long Code, int Parent, int Number);
}
