using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Computes a window function. Each row is stored with its values, and a flush computes those near the changed rows again.</summary>
internal sealed class WindowRows<T, TValue, TResult>(
    RowOutput<TResult> output, string store, GroupKey<T> key, ISerde<T> rows, RowWindow<T, TValue> window, Func<T, TValue, TResult> select)
    : GroupedStep<T, WindowRows<T, TValue, TResult>.Group, TResult>(output, store, key)
{
    private readonly SerdeBytes<T> _rows = new(rows, "relation", isKey: false);
    private readonly SerdeBytes<TValue> _values = new(window.Values!, "relation", isKey: false);
    private readonly ArrayBufferWriter<byte> _emitted = new();

    protected override Group Load(byte[] prefix, T first) => new(new RowTree<T>(Store, prefix, 0, _rows, window.Order) { CachesAll = true }, []);

    protected override void Apply(Group group, T row, long count)
    {
        var stored = group.Tree.Add(row, count);
        group.Changed.Add(stored);
        if (stored.Count == 0)
        {
            Emit(row, stored.Emitted, -1);
        }
    }

    protected override void Save(Group group)
    {
        group.Changed.Sort(group.Tree.Compare);
        for (var next = 0; next < group.Changed.Count;)
        {
            next = Recompute(group.Tree, group.Changed, next);
        }

        if (window.TimeMs is { } timeMs
            && group.Tree.From().TakeWhile(row => timeMs(group.Tree.RowOf(row)) < WatermarkMs).LastOrDefault() is { } last)
        {
            // Later changes sort behind that row, so they reach no further back than it does.
            var (needed, _, previous) = ReachBack(group.Tree, last);
            group.Tree.Before(previous ?? needed.FirstOrDefault() ?? last).ToList().ForEach(group.Tree.Remove);
        }

        group.Tree.Save();
    }

    /// <summary>Computes the values around one changed row, and around the following ones as far as their surroundings touch.</summary>
    /// <returns>The index of the first changed row that is left.</returns>
    private int Recompute(RowTree<T> tree, List<StoredRow<T>> changed, int next)
    {
        var (slice, first, previous) = ReachBack(tree, changed[next]);
        var end = slice.Count;
        var lastChanged = changed[next];
        var distance = 1L;
        using var later = tree.From(changed[next]).GetEnumerator();
        var hasMore = later.MoveNext();
        for (; hasMore; hasMore = later.MoveNext())
        {
            var row = later.Current;
            var isChanged = false;
            for (; next < changed.Count && tree.Compare(changed[next], row) is <= 0 and var sign; next++)
            {
                lastChanged = changed[next];
                distance = 1;
                isChanged = sign == 0;
            }

            if (!isChanged && !window.IsCumulative && window.Preceding?.Invoke(tree.RowOf(row), tree.RowOf(lastChanged), distance) != true)
            {
                break;
            }

            distance += isChanged ? 0 : row.Count;
            slice.Add(row);
            end++;
        }

        next = hasMore ? next : changed.Count;
        distance = 1;
        while (hasMore && end > first && Reaches(window.Following, tree, slice[end - 1], later.Current, distance))
        {
            distance += later.Current.Count;
            slice.Add(later.Current);
            hasMore = later.MoveNext();
        }

        if (end > first)
        {
            Update(tree, slice, first..end, previous);
        }

        return next;
    }

    /// <summary>Finds the rows before a changed one that it affects, and before them those that their values need.</summary>
    /// <returns>Both in order, the index of the first affected row, and for a cumulative window the row before all of them.</returns>
    private (List<StoredRow<T>> Slice, int First, StoredRow<T>? Previous) ReachBack(RowTree<T> tree, StoredRow<T> changed)
    {
        var slice = new List<StoredRow<T>>();
        using var earlier = tree.Before(changed).GetEnumerator();
        var hasMore = earlier.MoveNext();
        for (var distance = 1L; hasMore && Reaches(window.Following, tree, earlier.Current, changed, distance); hasMore = earlier.MoveNext())
        {
            distance += earlier.Current.Count;
            slice.Add(earlier.Current);
        }

        var affected = slice.Count;
        var first = slice.Count == 0 ? changed : slice[^1];
        for (var distance = 1L; hasMore && Reaches(window.Preceding, tree, first, earlier.Current, distance); hasMore = earlier.MoveNext())
        {
            distance += earlier.Current.Count;
            slice.Add(earlier.Current);
        }

        slice.Reverse();
        return (slice, slice.Count - affected, hasMore && window.IsCumulative ? earlier.Current : null);
    }

    private static bool Reaches(RowReach<T>? reach, RowTree<T> tree, StoredRow<T> row, StoredRow<T> other, long distance) =>
        reach?.Invoke(tree.RowOf(row), tree.RowOf(other), distance) == true;

    private void Update(RowTree<T> tree, List<StoredRow<T>> slice, Range affected, StoredRow<T>? previous)
    {
        var copies = new List<T>(slice.Count);
        foreach (var row in slice)
        {
            copies.AddRange(Enumerable.Repeat(tree.RowOf(row), checked((int)row.Count)));
        }

        var values = window.Compute(copies, previous is null ? default : ValuesOf(previous.Emitted)[^1]);
        var copy = (int)slice[..affected.Start].Sum(row => row.Count);
        foreach (var row in slice[affected])
        {
            _emitted.ResetWrittenCount();
            for (var i = 0; i < row.Count; i++)
            {
                using var bytes = _values.Write(values[copy + i]);
                StateBytes.WriteBytes(_emitted, bytes.Span);
            }

            if (!_emitted.WrittenSpan.SequenceEqual(row.Emitted))
            {
                Emit(tree.RowOf(row), row.Emitted, -1);
                row.Emitted = _emitted.WrittenSpan.ToArray();
                tree.Touch(row);
                for (var i = 0; i < row.Count; i++)
                {
                    Output.Change(select(tree.RowOf(row), values[copy + i]), 1);
                }
            }

            copy += (int)row.Count;
        }
    }

    private void Emit(T row, byte[] emitted, long count)
    {
        foreach (var value in ValuesOf(emitted))
        {
            Output.Change(select(row, value), count);
        }
    }

    private List<TValue> ValuesOf(ReadOnlySpan<byte> emitted)
    {
        var values = new List<TValue>();
        while (!emitted.IsEmpty)
        {
            values.Add(_values.Read(StateBytes.ReadBytes(ref emitted)));
        }

        return values;
    }

    /// <param name="Changed">The rows that were added or removed since the last flush.</param>
    internal sealed record Group(RowTree<T> Tree, List<StoredRow<T>> Changed);
}
