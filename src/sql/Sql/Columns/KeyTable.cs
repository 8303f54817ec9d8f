using System.Runtime.CompilerServices;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>Numbers the different values of one key column from 0, in the order in which they come.</summary>
/// <remarks>
/// A value counts together with a parent: its row's number in the table of the column before. So a chain of tables numbers keys of several columns.
/// <see cref="Find"/> is thread-safe while nothing is added.
/// </remarks>
internal sealed class KeyTable(Run.Holding held)
{
    private const int EntryBytes = 16;
    private const long Unknown = -1, Absent = -2;

    /// <summary>Producers choose the values, and must not be able to choose collisions.</summary>
    private static readonly long Seed = Random.Shared.NextInt64();

    private readonly Dictionary<object, int> _objects = new(EqualityComparer<object>.Create(Values.AreEqual, Values.HashOf));
    private Entry[] _entries = new Entry[2];
    private Layout? _layout;

    public int Count { get; private set; }

    /// <summary>Whether the codes of a column mean the same as those that were added.</summary>
    public bool Accepts(ColumnVector values) => _layout is not { } layout || layout == values.Layout || (layout.IsInteger && values.Layout.IsInteger);

    /// <summary>Makes space for a number of keys in all.</summary>
    public void EnsureCapacity(int count)
    {
        if (count < _entries.Length * 2L / 3)
        {
            return;
        }

        var old = _entries;
        var length = (int)Math.Min(Math.Max(2L * old.Length, (count * 3L / 2) + 8), Array.MaxLength);
        held.Grow((long)EntryBytes * (length - old.Length));
        _entries = new Entry[length];
        foreach (var entry in old)
        {
            if (entry.Number > 0)
            {
                SlotOf(_entries, entry.Parent, entry.Code) = entry;
            }
        }
    }

    /// <summary>Null is a value like any other.</summary>
    /// <param name="ids">Has the parent of each row, and gets its number.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Add(ColumnVector values, ColumnBatch batch, long[] ids)
    {
        _layout = values.Layout;
        var codes = CodesOf(values, batch, adds: true);
        for (var row = 0; row < batch.Count; row++)
        {
            ref var entry = ref SlotOf(_entries, (int)ids[row], codes[row]);
            if (entry.Number > 0)
            {
                ids[row] = entry.Number - 1;
                continue;
            }

            entry = new Entry(codes[row], (int)ids[row], Count + 1);
            ids[row] = Count++;
            EnsureCapacity(Count);
        }
    }

    /// <param name="ids">Has the parent of each row, and gets its number; -1 for null and for an unknown key.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Find(ColumnVector values, ColumnBatch batch, long[] ids)
    {
        var codes = CodesOf(values, batch, adds: false);
        for (var row = 0; row < batch.Count; row++)
        {
            ids[row] = ids[row] < 0 || codes[row] == Layout.Null ? -1 : SlotOf(_entries, (int)ids[row], codes[row]).Number - 1;
        }
    }

    /// <returns>The entry of a key, or the empty one in which it belongs.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ref Entry SlotOf(Entry[] entries, int parent, long code)
    {
        var hash = ((ulong)(code ^ Seed) * 0x9E37_79B9_7F4A_7C15) + (ulong)parent;
        hash = (hash ^ (hash >> 32)) * 0xD6E8_FEB8_6659_FD93;
        var slot = (int)(((hash >> 32) * (ulong)entries.Length) >> 32);
        while (entries[slot].Number > 0 && (entries[slot].Code != code || entries[slot].Parent != parent))
        {
            slot = slot + 1 == entries.Length ? 0 : slot + 1;
        }

        return ref entries[slot];
    }

    /// <summary>Replaces indexes into the dictionary of a batch with codes that are the same in all batches.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private long[] CodesOf(ColumnVector values, ColumnBatch batch, bool adds)
    {
        if (values.Dictionary is not { } dictionary)
        {
            return values.Codes;
        }

        var codes = batch.Rent();
        var known = batch.Scratch.Rent(dictionary.Length);
        known.AsSpan(0, dictionary.Length).Fill(Unknown);
        for (var row = 0; row < batch.Count; row++)
        {
            var index = values.Codes[row];
            if (index != Layout.Null && known[index] == Unknown)
            {
                known[index] = CodeOf(dictionary[index], adds);
            }

            codes[row] = index == Layout.Null ? index : known[index];
        }

        return codes;
    }

    private long CodeOf(object value, bool adds)
    {
        if (_objects.TryGetValue(value, out var code))
        {
            return code;
        }

        if (!adds)
        {
            return Absent;
        }

        // The value itself is counted with the group or row that has it.
        held.Grow(Sizes.Entry);
        _objects.Add(value, _objects.Count);
        return _objects.Count - 1;
    }

    /// <param name="Number">One above the key's number; 0 in an empty entry.</param>
    private readonly record struct Entry(long Code, int Parent, int Number);
}
