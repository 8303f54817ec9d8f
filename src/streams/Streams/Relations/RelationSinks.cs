using System.Runtime.InteropServices;
using Milena.Client;

namespace Milena.Streams;

/// <summary>A change of a <see cref="KRelation{T}"/>.</summary>
/// <param name="Row">The row.</param>
/// <param name="Count">The copies that are added; negative for copies that are removed.</param>
public readonly record struct RowChange<T>(T Row, long Count);

/// <summary>Makes a record of each change.</summary>
internal sealed class ChangeRecords<T, TKey> : RelationSink<T, TKey, RowChange<T>>
{
    public override void Change(T row, long count) => Forward(default, new Maybe<RowChange<T>>(new RowChange<T>(row, count)));
}

/// <summary>Makes one record of each key's changes between two flushes: its new row, or a tombstone.</summary>
/// <remarks>It needs no store, because a key's old row is removed before its new one is added.</remarks>
internal sealed class UpsertRecords<T, TKey>(Func<T, TKey> keyOf, ISerde<TKey> keys, ISerde<T> rows) : RelationSink<T, TKey, T>
{
    private const int MaxHeldBytes = 4 << 20;
    private const int EntryBytes = 256;

    private readonly SerdeBytes<TKey> _keys = new(keys, "relation", isKey: true);
    private readonly SerdeBytes<T> _oldRows = new(rows, "relation", isKey: false);
    private readonly SerdeBytes<T> _newRows = new(rows, "relation", isKey: false);
    private readonly Dictionary<byte[], (TKey Key, Maybe<T> Old, Maybe<T> New)> _held = new(ByteKeys.Instance);
    private long _heldBytes;

    /// <summary>The keys that have lost their row and may get another. Flushing now would write tombstones for them.</summary>
    private int _removed;

    public override bool HoldsChanges => true;

    public override void Change(T row, long count)
    {
        var key = keyOf(row);
        using var bytes = _keys.Write(key);
        ref var held = ref CollectionsMarshal.GetValueRefOrAddDefault(_held.GetAlternateLookup<ReadOnlySpan<byte>>(), bytes.Span, out var isHeld);
        _removed += count < 0 ? 1 : isHeld && !held.New.Has ? -1 : 0;
        held = (key, isHeld || count > 0 ? held.Old : new Maybe<T>(row), count > 0 ? new Maybe<T>(row) : default);
        _heldBytes += isHeld ? 0 : EntryBytes + bytes.Span.Length;
        if (_heldBytes > (_removed == 0 ? MaxHeldBytes : 4 * MaxHeldBytes))
        {
            Flush();
        }
    }

    public override bool Flush()
    {
        if (_held.Count == 0)
        {
            return false;
        }

        foreach (var (key, old, current) in _held.Values)
        {
            if (old.Has != current.Has || (old.Has && !AreEqual(old.Value, current.Value)))
            {
                Forward(new Maybe<TKey>(key), current);
            }
        }

        _held.Clear();
        _heldBytes = 0;
        _removed = 0;
        return true;
    }

    private bool AreEqual(T old, T current)
    {
        using var oldBytes = _oldRows.Write(old);
        using var newBytes = _newRows.Write(current);
        return oldBytes.Span.SequenceEqual(newBytes.Span);
    }
}
