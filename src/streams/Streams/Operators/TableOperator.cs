using System.Runtime.InteropServices;

namespace Milena.Streams;

/// <summary>
/// A step that emits the changes of a table with its own store. If the application holds back updates, only the last
/// one per key and commit is emitted.
/// </summary>
internal abstract class TableOperator<TKeyIn, TValueIn, TKeyOut, TValueOut>
    : Operator<TKeyIn, TValueIn, TKeyOut, Change<TValueOut>>
{
    /// <summary>
    /// The buffered change of each key; null if changes are emitted at once. Entries are never removed individually,
    /// so the dictionary enumerates them in insertion order.
    /// </summary>
    private Dictionary<Maybe<TKeyOut>, Record<TKeyOut, Change<TValueOut>>>? _pendingChanges;

    public override void Open(TaskContext context) =>
        _pendingChanges = context.HoldsUpdates ? new(SameKeys.Instance) : null;

    public sealed override bool Flush()
    {
        if (_pendingChanges is not { Count: > 0 } pendingChanges)
        {
            return false;
        }

        // A topology has no cycles, so no change comes back to this step meanwhile.
        foreach (var record in pendingChanges.Values)
        {
            Forward(record);
        }

        pendingChanges.Clear();
        return true;
    }

    protected void Emit(in Record<TKeyOut, Change<TValueOut>> record)
    {
        if (_pendingChanges is null)
        {
            Forward(record);
            return;
        }

        ref var pending =
            ref CollectionsMarshal.GetValueRefOrAddDefault(_pendingChanges, record.MaybeKey, out var isPending);
        var old = record.Value.Old;
        var key = record.MaybeKey;
        if (isPending)
        {
            // Keep the old value of the first pending change: it is the last value that downstream steps have seen.
            old = pending.Value.Old;
            if (typeof(TKeyOut) == typeof(string))
            {
                // Reuse the buffered string instance, so that the new, equal instance can be collected early.
                key = pending.MaybeKey;
            }
        }

        var change = new Change<TValueOut>(record.Value.New, old, record.Value.IsLatest);
        pending = new Record<TKeyOut, Change<TValueOut>>(
            key, new Maybe<Change<TValueOut>>(change), record.TimestampMs, record.Headers);
    }

    /// <summary>
    /// Uses the default equality of the key type. Equal keys of a type without value equality are held separately,
    /// which costs memory but changes no result.
    /// </summary>
    private sealed class SameKeys : IEqualityComparer<Maybe<TKeyOut>>
    {
        public static SameKeys Instance { get; } = new();

        public bool Equals(Maybe<TKeyOut> x, Maybe<TKeyOut> y) =>
            x.Has == y.Has && EqualityComparer<TKeyOut>.Default.Equals(x.Value, y.Value);

        public int GetHashCode(Maybe<TKeyOut> obj) =>
            obj.Has ? EqualityComparer<TKeyOut>.Default.GetHashCode(obj.Value!) : 0;
    }
}
