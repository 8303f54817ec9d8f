using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Emits one result for each non-empty group. Stores each group's row count and aggregator state.</summary>
internal sealed class AggregateRows<T, TState, TResult>(
    RowOutput<TResult> output,
    string store,
    GroupKey<T> key,
    RelationAggregator<T, TState, TResult> aggregator,
    ISerde<TResult> results,
    bool isAppendOnly)
    : GroupedStep<T, AggregateRows<T, TState, TResult>.Group, TResult>(output, store, key)
{
    /// <summary>
    /// The key suffix of a group's state. Negative, because the multisets of <see cref="GroupValues"/> use 0 and up.
    /// </summary>
    private const int StateSlot = -1;

    /// <summary>Estimates the memory of a decoded state from its stored length.</summary>
    private const long CachedBytesPerStoredByte = 4;

    private readonly SerdeBytes<TState> _states = new(aggregator.States, "relation", isKey: false);
    private readonly SerdeBytes<TResult> _oldResults = new(results, "relation", isKey: false);
    private readonly SerdeBytes<TResult> _newResults = new(results, "relation", isKey: false);

    /// <summary>The stored length of the last state that was saved. It stands for that of a new group.</summary>
    private int _recentStateLength;

    /// <summary>A cached group does not grow with its rows, and each early flush emits its result once more.</summary>
    protected override int MaxCachedBytes => 8 << 20;

    protected override Group Load(byte[] prefix, T first)
    {
        var values = new GroupValues(Store, prefix, isAppendOnly);
        if (!Store.TryRead(BuildStateKey(prefix), out var stored))
        {
            Store.CachedBytes += CachedBytesPerStoredByte * _recentStateLength;
            return new Group(prefix, values) { State = aggregator.Create(first) };
        }

        Store.CachedBytes += CachedBytesPerStoredByte * stored.Length;
        var length = stored.Length;
        var rows = StateBytes.ReadNumber(ref stored);
        var group = new Group(prefix, values) { StoredLength = length, RowCount = rows, State = _states.Read(stored) };

        // The old result counts as removed, and Save adds the next one.
        RowCopies.Current = -1;
        group.Emitted = new Maybe<TResult>(aggregator.Result(group.State, values));
        return group;
    }

    protected override void Apply(Group group, T row, long count)
    {
        if (group.RowCount + count < 0)
        {
            throw RelationStore.CreateMissingRowError();
        }

        group.RowCount += count;
        RowCopies.Current = count;
        group.State = aggregator.Add(group.State, row, count, group.Values);
    }

    protected override void Save(Group group)
    {
        RowCopies.Current = 1;
        var result = group.RowCount > 0 ? new Maybe<TResult>(aggregator.Result(group.State, group.Values)) : default;
        group.Values.Save();
        if (result.Has)
        {
            WriteStateIfChanged(group);
        }
        else if (group.StoredLength > 0)
        {
            Store.Remove(BuildStateKey(group.Prefix), group.StoredLength);
        }

        EmitIfChanged(group.Emitted, result);
    }

    private void WriteStateIfChanged(Group group)
    {
        var value = Store.ValueBuffer;
        value.ResetWrittenCount();
        // An append-only relation does not need the row count. Storing a constant avoids a write when only the count
        // has changed.
        var rowCount = isAppendOnly ? 1 : group.RowCount;
        StateBytes.WriteNumber(value, rowCount);
        _states.WriteTo(group.State, value);
        _recentStateLength = value.WrittenCount;

        var stateKey = BuildStateKey(group.Prefix);
        var isUnchanged = group.StoredLength == value.WrittenCount
            && Store.TryRead(stateKey, out var stored)
            && stored.SequenceEqual(value.WrittenSpan);
        if (!isUnchanged)
        {
            Store.Write(stateKey, value.WrittenSpan, group.StoredLength);
        }
    }

    private void EmitIfChanged(Maybe<TResult> old, Maybe<TResult> current)
    {
        if (old.Has && current.Has)
        {
            using var oldBytes = _oldResults.Write(old.Value);
            using var newBytes = _newResults.Write(current.Value);
            if (oldBytes.Span.SequenceEqual(newBytes.Span))
            {
                return;
            }
        }

        if (old.Has)
        {
            Output.Change(old.Value, -1);
        }

        if (current.Has)
        {
            Output.Change(current.Value, 1);
        }
    }

    private ReadOnlySpan<byte> BuildStateKey(byte[] prefix)
    {
        Store.KeyBuffer.ResetWrittenCount();
        Store.KeyBuffer.Write(prefix);
        StateBytes.WriteNumber(Store.KeyBuffer, StateSlot);
        return Store.KeyBuffer.WrittenSpan;
    }

    internal sealed class Group(byte[] prefix, GroupValues values)
    {
        public byte[] Prefix => prefix;

        public GroupValues Values => values;

        public required TState State { get; set; }

        public long RowCount { get; set; }

        /// <summary>The last result that was sent downstream.</summary>
        public Maybe<TResult> Emitted { get; set; }

        public int StoredLength { get; init; }
    }
}

/// <summary>Numbers the rows of each group from 1. Removing a row retracts the highest number.</summary>
/// <param name="onlyFirst">Whether to emit only the first row of each group. For append-only relations.</param>
internal sealed class NumberRows<T, TResult>(
    RowOutput<TResult> output, string store, GroupKey<T> key, Func<T, long, TResult> select, bool onlyFirst)
    : GroupedStep<T, byte[], TResult>(output, store, key)
{
    protected override byte[] Load(byte[] prefix, T first) => prefix;

    protected override void Apply(byte[] group, T row, long count)
    {
        var oldCount = Store.AddCount(group, count, countsCopies: !onlyFirst);
        var newCount = oldCount + count;
        var firstNumber = Math.Min(oldCount, newCount) + 1;
        var lastNumber = Math.Max(oldCount, newCount);
        if (onlyFirst)
        {
            lastNumber = Math.Min(lastNumber, 1);
        }

        for (var number = firstNumber; number <= lastNumber; number++)
        {
            Output.Change(select(row, number), Math.Sign(count));
        }
    }

    protected override void Save(byte[] group)
    {
        // Nothing to save: Apply writes each new count to the store.
    }
}

/// <summary>An aggregator that is built from delegates. Its state includes the group's key.</summary>
internal sealed class FunctionAggregator<TKey, T, TState, TResult>(
    Func<T, TKey> keyOf,
    ISerde<TKey> keys,
    Func<TState> initial,
    Func<TState, T, long, TState> add,
    Func<TKey, TState, TResult> result,
    ISerde<TState> states)
    : RelationAggregator<T, (TKey Key, TState State), TResult>, ISerde<(TKey Key, TState State)>
{
    public override ISerde<(TKey Key, TState State)> States => this;

    public override (TKey Key, TState State) Create(T first) => (keyOf(first), initial());

    public override (TKey Key, TState State) Add(
        (TKey Key, TState State) state, T row, long count, GroupValues values) =>
        (state.Key, add(state.State, row, count));

    public override TResult Result((TKey Key, TState State) state, GroupValues values) =>
        result(state.Key, state.State);

    public void Write((TKey Key, TState State) value, IBufferWriter<byte> destination)
    {
        var key = new ArrayBufferWriter<byte>();
        var lengthPrefixedKey = new ArrayBufferWriter<byte>();
        keys.Write(value.Key, key);
        StateBytes.WriteBytes(lengthPrefixedKey, key.WrittenSpan);
        destination.Write(lengthPrefixedKey.WrittenSpan);
        states.Write(value.State, destination);
    }

    public (TKey Key, TState State) Read(ReadOnlySpan<byte> bytes)
    {
        var key = keys.Read(StateBytes.ReadBytes(ref bytes));
        var state = states.Read(bytes);
        return (key, state);
    }
}
