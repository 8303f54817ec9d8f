using System.Runtime.InteropServices;
using Milena.Client;

namespace Milena.Streams;

/// <summary>A change of a <see cref="KRelation{T}"/>.</summary>
/// <param name="Row">The row.</param>
/// <param name="Count">The copies that are added; negative for copies that are removed.</param>
public readonly record struct RowChange<T>(T Row, long Count);

/// <summary>Emits one keyless record for each change.</summary>
internal sealed class ChangeRecords<T, TKey> : RelationSink<T, TKey, RowChange<T>>
{
    public override void Change(T row, long count) =>
        Forward(default, new Maybe<RowChange<T>>(new RowChange<T>(row, count)));
}

/// <summary>Combines a key's changes between two flushes into one record: the new row, or a tombstone.</summary>
/// <remarks>It needs no store, because a key's old row is removed before its new one is added.</remarks>
internal sealed class UpsertRecords<T, TKey>(Func<T, TKey> keyOf, ISerde<TKey> keys, ISerde<T> rows)
    : RelationSink<T, TKey, T>
{
    private const int MaxPendingBytes = 4 << 20;
    private const int MaxPendingBytesWithRemovals = 4 * MaxPendingBytes;
    private const int EntryOverheadBytes = 256;

    private readonly SerdeBytes<TKey> _keys = new(keys, "relation", isKey: true);
    private readonly SerdeBytes<T> _oldRows = new(rows, "relation", isKey: false);
    private readonly SerdeBytes<T> _newRows = new(rows, "relation", isKey: false);
    private readonly Dictionary<byte[], (TKey Key, Maybe<T> Old, Maybe<T> New)> _pending = new(ByteKeys.Instance);
    private long _pendingBytes;

    /// <summary>
    /// The number of keys whose row was removed and may soon be replaced. Flushing would write tombstones for these
    /// keys, so the buffer may grow larger while there are any.
    /// </summary>
    private int _removedKeyCount;

    public override bool HoldsChanges => true;

    public override void Change(T row, long count)
    {
        var key = keyOf(row);
        using var bytes = _keys.Write(key);
        var lookup = _pending.GetAlternateLookup<ReadOnlySpan<byte>>();
        ref var pending = ref CollectionsMarshal.GetValueRefOrAddDefault(lookup, bytes.Span, out var wasPending);
        if (count < 0)
        {
            _removedKeyCount++;
        }
        else if (wasPending && !pending.New.Has)
        {
            _removedKeyCount--;
        }

        var isAddition = count > 0;
        if (!wasPending)
        {
            // If a key's first change is a removal, it shows the row that the key had at the last flush.
            pending.Old = isAddition ? default : new Maybe<T>(row);
            _pendingBytes += EntryOverheadBytes + bytes.Span.Length;
        }

        pending.Key = key;
        pending.New = isAddition ? new Maybe<T>(row) : default;

        var maxBytes = _removedKeyCount == 0 ? MaxPendingBytes : MaxPendingBytesWithRemovals;
        if (_pendingBytes > maxBytes)
        {
            Flush();
        }
    }

    public override bool Flush()
    {
        if (_pending.Count == 0)
        {
            return false;
        }

        foreach (var (key, old, current) in _pending.Values)
        {
            var isInsertOrDelete = old.Has != current.Has;
            var isUpdate = old.Has && current.Has && !AreRowsEqual(old.Value, current.Value);
            if (isInsertOrDelete || isUpdate)
            {
                Forward(new Maybe<TKey>(key), current);
            }
        }

        _pending.Clear();
        _pendingBytes = 0;
        _removedKeyCount = 0;
        return true;
    }

    private bool AreRowsEqual(T old, T current)
    {
        using var oldBytes = _oldRows.Write(old);
        using var newBytes = _newRows.Write(current);
        return oldBytes.Span.SequenceEqual(newBytes.Span);
    }
}
