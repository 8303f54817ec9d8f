using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Incrementally computes one result for each group of a relation. All tasks share one instance.</summary>
/// <typeparam name="T">The rows.</typeparam>
/// <typeparam name="TState">The small state of a group, which is stored whole at each commit.</typeparam>
/// <typeparam name="TResult">The result of a group.</typeparam>
public abstract class RelationAggregator<T, TState, TResult>
{
    /// <summary>The format of the state.</summary>
    public abstract ISerde<TState> States { get; }

    /// <summary>The state of a group without rows.</summary>
    /// <param name="first">The group's first row, for reading its key. <see cref="Add"/> gets it next.</param>
    public abstract TState Create(T first);

    /// <summary>Adds or removes copies of a row.</summary>
    /// <param name="count">Negative for copies that are removed.</param>
    /// <param name="values">The large state of the group.</param>
    /// <returns>The new state. It may be the same instance, modified in place.</returns>
    public abstract TState Add(TState state, T row, long count, GroupValues values);

    /// <summary>
    /// Computes the result of a non-empty group. Equal states must give equal results. A result must not share mutable
    /// objects with the state.
    /// </summary>
    public abstract TResult Result(TState state, GroupValues values);
}

/// <summary>
/// The large state of one group: multisets of values, identified by numbers from 0. A change reads and writes only the
/// affected part of a multiset.
/// </summary>
public sealed class GroupValues
{
    private readonly RelationStore _store;
    private readonly byte[] _prefix;
    private readonly bool _isAppendOnly;
    private Dictionary<int, (object Values, Action Save)>? _sortedMultisets;

    internal GroupValues(RelationStore store, byte[] prefix, bool isAppendOnly)
    {
        _store = store;
        _prefix = prefix;
        _isAppendOnly = isAppendOnly;
    }

    /// <summary>
    /// Adds or removes copies of a value in a multiset that only counts them. Values are equal if their bytes are.
    /// </summary>
    /// <returns>Whether the first copy was added, or the last one removed.</returns>
    /// <exception cref="StreamsException">There are fewer copies than are removed.</exception>
    public bool AddDistinct<TValue>(int multiset, TValue value, ISerde<TValue> format, long count)
    {
        Span<bool> isAffected = [true];
        AddDistinct(multiset, value, format, count, isAffected);
        return isAffected[0];
    }

    /// <summary>Changes several counting multisets that share one entry for each value.</summary>
    /// <param name="isAffected">
    /// A flag for each multiset: whether it gets the copies. On return, whether it has gained or lost the value.
    /// </param>
    internal void AddDistinct<TValue>(
        int multisets, TValue value, ISerde<TValue> format, long count, Span<bool> isAffected)
    {
        var key = _store.KeyBuffer;
        var bytes = _store.ValueBuffer;
        bytes.ResetWrittenCount();
        format.Write(value, bytes);
        key.ResetWrittenCount();
        key.Write(_prefix);
        StateBytes.WriteNumber(key, multisets);
        RelationStore.WriteKeyPart(key, bytes.WrittenSpan);
        AddCounts(key.WrittenSpan, count, isAffected);
    }

    /// <summary>A sorted multiset.</summary>
    public SortedValues<TValue> Sorted<TValue>(int multiset, ISerde<TValue> format, IComparer<TValue> order)
    {
        _sortedMultisets ??= [];
        if (!_sortedMultisets.TryGetValue(multiset, out var sorted))
        {
            var tree = new RowTree<TValue>(
                _store, _prefix, multiset, new SerdeBytes<TValue>(format, _store.Name, isKey: false), order);
            sorted = (new SortedValues<TValue>(tree), tree.Save);
            _sortedMultisets[multiset] = sorted;
        }

        return (SortedValues<TValue>)sorted.Values;
    }

    internal void Save()
    {
        if (_sortedMultisets is null)
        {
            return;
        }

        foreach (var (_, save) in _sortedMultisets.Values)
        {
            save();
        }
    }

    /// <summary>An entry is one count for each multiset. It is removed when all are zero.</summary>
    private void AddCounts(ReadOnlySpan<byte> key, long count, Span<bool> isAffected)
    {
        var isStored = _store.TryRead(key, out var stored);
        var entry = _store.ValueBuffer;
        entry.ResetWrittenCount();
        var hasCopies = false;
        for (var i = 0; i < isAffected.Length; i++)
        {
            var oldCount = isStored ? StateBytes.ReadNumber(ref stored) : 0;
            var newCount = isAffected[i] ? oldCount + count : oldCount;
            if (newCount < 0)
            {
                throw RelationStore.CreateMissingRowError();
            }

            isAffected[i] = (oldCount > 0) != (newCount > 0);
            hasCopies |= newCount > 0;
            StateBytes.WriteNumber(entry, newCount);
        }

        // Without removals, only the presence of a value matters, so a further copy needs no write.
        var needsWrite = !_isAppendOnly || isAffected.Contains(true);
        if (!hasCopies)
        {
            _store.Remove(key);
        }
        else if (needsWrite)
        {
            _store.Write(key, entry.WrittenSpan);
        }
    }
}

/// <summary>A sorted multiset of <see cref="GroupValues"/>.</summary>
public sealed class SortedValues<T>
{
    private readonly RowTree<T> _tree;

    internal SortedValues(RowTree<T> tree) => _tree = tree;

    /// <summary>The values with their numbers of copies, the lowest first. They are read as they are needed.</summary>
    public IEnumerable<RowChange<T>> Ascending => _tree.ScanFrom().Select(DecodeRow);

    /// <summary>As <see cref="Ascending"/>, the highest first.</summary>
    public IEnumerable<RowChange<T>> Descending => _tree.ScanBackBefore().Select(DecodeRow);

    /// <summary>Adds or removes copies of a value.</summary>
    /// <exception cref="StreamsException">There are fewer copies than are removed.</exception>
    public void Add(T value, long count) => _tree.Add(value, count);

    private RowChange<T> DecodeRow(StoredRow<T> stored) => new(_tree.GetRow(stored), stored.Count);
}
