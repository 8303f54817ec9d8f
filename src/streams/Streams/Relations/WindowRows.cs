using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Computes a window function. Each row is stored with its emitted values. A flush recomputes the values of the rows
/// near the changed rows. A row's "frame" is the set of neighbouring rows on which its value depends.
/// </summary>
internal sealed class WindowRows<T, TValue, TResult>(
    RowOutput<TResult> output,
    string store,
    GroupKey<T> key,
    ISerde<T> rows,
    RowWindow<T, TValue> window,
    Func<T, TValue, TResult> select)
    : GroupedStep<T, WindowRows<T, TValue, TResult>.Group, TResult>(output, store, key)
{
    private readonly SerdeBytes<T> _rows = new(rows, "relation", isKey: false);
    private readonly SerdeBytes<TValue> _values = new(window.Values!, "relation", isKey: false);
    private readonly ArrayBufferWriter<byte> _valuesBuffer = new();

    protected override Group Load(byte[] prefix, T first) =>
        new(new RowTree<T>(Store, prefix, slot: 0, _rows, window.Order) { CachesAllPages = true }, Changed: []);

    protected override void Apply(Group group, T row, long count)
    {
        var stored = group.Tree.Add(row, count);
        group.Changed.Add(stored);
        if (stored.Count == 0)
        {
            EmitStoredValues(row, stored.Emitted, count: -1);
        }
    }

    protected override void Save(Group group)
    {
        group.Changed.Sort(group.Tree.Compare);
        var changeIndex = 0;
        while (changeIndex < group.Changed.Count)
        {
            changeIndex = RecomputeAffectedRange(group.Tree, group.Changed, changeIndex);
        }

        if (window.TimeMs is { } timeMs)
        {
            RemoveExpiredRows(group.Tree, timeMs);
        }

        group.Tree.Save();
    }

    /// <summary>Removes the rows that no future change can affect or need.</summary>
    private void RemoveExpiredRows(RowTree<T> tree, Func<T, long> timeMs)
    {
        var lastBeforeWatermark = tree.ScanFrom()
            .TakeWhile(row => timeMs(tree.GetRow(row)) < WatermarkMs)
            .LastOrDefault();
        if (lastBeforeWatermark is null)
        {
            return;
        }

        // Later changes sort after that row, so their frames reach no further back than its frame does.
        var (needed, _, previous) = CollectEarlierRows(tree, lastBeforeWatermark);
        var firstToKeep = previous ?? needed.FirstOrDefault() ?? lastBeforeWatermark;
        foreach (var row in tree.ScanBackBefore(firstToKeep).ToList())
        {
            tree.Remove(row);
        }
    }

    /// <summary>
    /// Recomputes the rows that one change affects. Also handles the following changes, as long as their affected
    /// ranges adjoin or overlap.
    /// </summary>
    /// <returns>The index of the first changed row that is not handled yet.</returns>
    private int RecomputeAffectedRange(RowTree<T> tree, List<StoredRow<T>> changedRows, int changeIndex)
    {
        var (slice, affectedStart, previous) = CollectEarlierRows(tree, changedRows[changeIndex]);
        var affectedEnd = slice.Count;
        var lastChanged = changedRows[changeIndex];
        var distance = 1L;
        using var laterRows = tree.ScanFrom(changedRows[changeIndex]).GetEnumerator();
        var hasMore = laterRows.MoveNext();

        // Collect the later rows that are affected: changed rows, and rows whose frame includes a changed one.
        for (; hasMore; hasMore = laterRows.MoveNext())
        {
            var row = laterRows.Current;
            var isChanged = false;
            for (; changeIndex < changedRows.Count; changeIndex++)
            {
                var comparison = tree.Compare(changedRows[changeIndex], row);
                if (comparison > 0)
                {
                    break;
                }

                lastChanged = changedRows[changeIndex];
                distance = 1;
                isChanged = comparison == 0;
            }

            var isAffected = isChanged
                || window.IsCumulative
                || IsInFrame(window.Preceding, tree, row, lastChanged, distance);
            if (!isAffected)
            {
                break;
            }

            if (!isChanged)
            {
                distance += row.Count;
            }

            slice.Add(row);
            affectedEnd++;
        }

        if (!hasMore)
        {
            changeIndex = changedRows.Count;
        }

        // Add the rows in the frame of the last affected row. They are only input to the computation.
        distance = 1;
        while (hasMore
            && affectedEnd > affectedStart
            && IsInFrame(window.Following, tree, slice[affectedEnd - 1], laterRows.Current, distance))
        {
            distance += laterRows.Current.Count;
            slice.Add(laterRows.Current);
            hasMore = laterRows.MoveNext();
        }

        if (affectedEnd > affectedStart)
        {
            ComputeAndEmitValues(tree, slice, affectedStart..affectedEnd, previous);
        }

        return changeIndex;
    }

    /// <summary>
    /// Collects the earlier rows that a changed row affects, and the still earlier rows that are in their frames.
    /// </summary>
    /// <returns>
    /// The collected rows in ascending order; the index of the first affected row; and, for a cumulative window, the
    /// row that precedes the collected rows.
    /// </returns>
    private (List<StoredRow<T>> Slice, int First, StoredRow<T>? Previous) CollectEarlierRows(
        RowTree<T> tree, StoredRow<T> changed)
    {
        var slice = new List<StoredRow<T>>();
        using var earlier = tree.ScanBackBefore(changed).GetEnumerator();
        var hasMore = earlier.MoveNext();
        var distance = 1L;
        while (hasMore && IsInFrame(window.Following, tree, earlier.Current, changed, distance))
        {
            distance += earlier.Current.Count;
            slice.Add(earlier.Current);
            hasMore = earlier.MoveNext();
        }

        var affectedCount = slice.Count;
        var firstAffected = slice.Count == 0 ? changed : slice[^1];
        distance = 1;
        while (hasMore && IsInFrame(window.Preceding, tree, firstAffected, earlier.Current, distance))
        {
            distance += earlier.Current.Count;
            slice.Add(earlier.Current);
            hasMore = earlier.MoveNext();
        }

        slice.Reverse();
        var previous = hasMore && window.IsCumulative ? earlier.Current : null;
        return (slice, slice.Count - affectedCount, previous);
    }

    private static bool IsInFrame(
        RowReach<T>? reach, RowTree<T> tree, StoredRow<T> row, StoredRow<T> other, long distance) =>
        reach?.Invoke(tree.GetRow(row), tree.GetRow(other), distance) == true;

    private void ComputeAndEmitValues(RowTree<T> tree, List<StoredRow<T>> slice, Range affected, StoredRow<T>? previous)
    {
        var copies = new List<T>(slice.Count);
        foreach (var row in slice)
        {
            copies.AddRange(Enumerable.Repeat(tree.GetRow(row), checked((int)row.Count)));
        }

        var previousValue = previous is null ? default : DecodeValues(previous.Emitted)[^1];
        var values = window.Compute(copies, previousValue);
        var valueIndex = (int)slice[..affected.Start].Sum(row => row.Count);
        foreach (var row in slice[affected])
        {
            _valuesBuffer.ResetWrittenCount();
            for (var i = 0; i < row.Count; i++)
            {
                using var bytes = _values.Write(values[valueIndex + i]);
                StateBytes.WriteBytes(_valuesBuffer, bytes.Span);
            }

            if (!_valuesBuffer.WrittenSpan.SequenceEqual(row.Emitted))
            {
                EmitStoredValues(tree.GetRow(row), row.Emitted, count: -1);
                row.Emitted = _valuesBuffer.WrittenSpan.ToArray();
                tree.MarkChanged(row);
                for (var i = 0; i < row.Count; i++)
                {
                    RowCopies.Current = 1;
                    Output.Change(select(tree.GetRow(row), values[valueIndex + i]), 1);
                }
            }

            valueIndex += (int)row.Count;
        }
    }

    private void EmitStoredValues(T row, byte[] emitted, long count)
    {
        foreach (var value in DecodeValues(emitted))
        {
            RowCopies.Current = count;
            Output.Change(select(row, value), count);
        }
    }

    private List<TValue> DecodeValues(ReadOnlySpan<byte> emitted)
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
